/**
 * Waits at startup until the hybrid clock can issue versions, based on the majority's time if the peers are reachable.
 */

import type { CheckedClock } from '../../membership/time/checked-clock.ts';
import type { HybridClock } from '../../version/hybrid-clock.ts';
import { CLOCK_LEAP_MS } from '../../version/version.ts';

/** The polling interval. The node does not serve until the clock is ready. */
const CHECK_MS = 5;
/** How long to wait for the peers' clocks before trusting the local one. Short, because the peers may be down. */
const AGREEMENT_MS_MAX = 1000;

/** @param pause resolves to false if the node was stopped meanwhile. */
export async function clockReady(
  clock: CheckedClock,
  hybridClock: HybridClock,
  pause: (milliseconds: number) => Promise<boolean>,
): Promise<void> {
  const untilMs = clock.monotonicMs() + AGREEMENT_MS_MAX;
  do {
    clock.check();
    hybridClock.tick();
    const isWaiting = hybridClock.aheadMs < -CLOCK_LEAP_MS && clock.monotonicMs() < untilMs;
    if (hybridClock.ready && !isWaiting) return;
  } while (await pause(CHECK_MS));
}
