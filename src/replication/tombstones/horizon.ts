/**
 * The horizon of tombstone GC: the version time of one grace period ago, rounded down to a step. Replicas can compute
 * their digests for such a time without reading records (`storage/trees/young-hashes.ts`), and the tombstones of one step are
 * collected together.
 */
import type { Clock } from '../../ports/clock.ts';
import type { HybridClock } from '../../version/hybrid-clock.ts';
import { COUNTER_LIMIT } from '../../version/version.ts';
import { VersionTimeHistory } from './version-time-history.ts';

/**
 * After a clock was ahead, version time stalls and may not reach the next step for hours. The horizon is then not
 * rounded. The limit exceeds the short stall that follows a crash.
 */
const STALL_MS = 30_000;

/** In version time: between an eighth and a quarter of the grace period. A power of two, so that similar periods agree. */
export function horizonStep(graceMs: number): number {
  return 2 ** Math.floor(Math.log2(Math.max(1, graceMs / 4))) * COUNTER_LIMIT;
}

export class Horizon {
  readonly #clock: Clock;
  readonly #hybridClock: HybridClock;
  readonly #graceMs: number;
  readonly #past: VersionTimeHistory;
  readonly #recentPast: VersionTimeHistory;
  #rounded = 0;
  #roundedSinceMs = 0;

  constructor(clock: Clock, hybridClock: HybridClock, graceMs: number) {
    this.#clock = clock;
    this.#hybridClock = hybridClock;
    this.#graceMs = graceMs;
    this.#past = new VersionTimeHistory(graceMs);
    this.#recentPast = new VersionTimeHistory(graceMs / 2);
  }

  onTick(nowMs: number): void {
    const time = this.#hybridClock.current();
    this.#past.sample(nowMs, time);
    this.#recentPast.sample(nowMs, time);
  }

  /** The version time up to which tombstones are old enough. */
  current(): number {
    const nowMs = this.#clock.monotonicMs();
    const exact = this.#past.timeAgo(nowMs, this.#hybridClock.current());
    const rounded = exact - (exact % horizonStep(this.#graceMs));
    if (rounded !== this.#rounded) {
      this.#rounded = rounded;
      this.#roundedSinceMs = nowMs;
    }
    return nowMs - this.#roundedSinceMs > this.#graceMs + STALL_MS ? exact : rounded;
  }

  /**
   * The version time of half a grace period ago. One half covers writes in flight and coordinators whose clocks lag; the
   * other half passes before the GC watermark reaches this time.
   */
  recentVersionTime(): number {
    return this.#recentPast.timeAgo(this.#clock.monotonicMs(), this.#hybridClock.current());
  }
}
