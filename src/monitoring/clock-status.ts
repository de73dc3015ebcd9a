/**
 * The `clock` section of the node status: whether the node uses its own wall clock, and whether versions run ahead.
 */

import type { NodeStatus } from '../base/node-status.ts';
import type { CheckedClock } from '../membership/time/checked-clock.ts';
import type { HybridClock } from '../version/hybrid-clock.ts';
import { CLOCK_LEAP_MS } from '../version/version.ts';
import { duration } from './status-fields.ts';

const DAY_MS = 86_400_000;

export function clockStatus(clock: CheckedClock, hybridClock: HybridClock): NodeStatus['clock'] {
  const { aheadMs, doubtMs } = clock;
  const versionsAheadMs = Math.round(hybridClock.aheadMs);
  return {
    aheadMs,
    versionsAheadMs,
    refused: hybridClock.refused,
    problem: problemOf(aheadMs, doubtMs, versionsAheadMs),
  };
}

function problemOf(aheadMs: number, doubtMs: number, versionsAheadMs: number): string {
  if (aheadMs !== 0) {
    const side = aheadMs > 0 ? 'ahead of' : 'behind';
    return `its clock is ${span(aheadMs)} ${side} the majority of members and is being ignored: correct the system time`;
  }
  if (doubtMs > 0)
    return `the clocks that it hears differ by ${span(doubtMs)} without a majority, so keys can expire that much later: correct the system times`;
  if (versionsAheadMs <= CLOCK_LEAP_MS) return '';
  return `its versions are ${span(versionsAheadMs)} ahead because a clock was once wrong: restart it with an empty data directory`;
}

function span(ms: number): string {
  return Math.abs(ms) > DAY_MS ? `${Math.round(Math.abs(ms) / DAY_MS)} days` : duration(Math.abs(ms));
}
