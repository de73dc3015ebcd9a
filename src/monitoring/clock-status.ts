/**
 * The `clock` section of the node status: whether the wall clock disagrees with the majority, and whether versions run
 * ahead.
 */

import type { NodeStatus } from '../base/node-status.js';
import type { HybridClock } from '../version/hybrid-clock.js';
import { CLOCK_LEAP_MS } from '../version/version.js';

const DAY_MS = 86_400_000;

/** @param aheadMs how far the wall clock is ahead of the majority; 0 unless it is being ignored. */
export function clockStatus(aheadMs: number, hybridClock: HybridClock): NodeStatus['clock'] {
  const versionsAheadMs = Math.round(hybridClock.aheadMs);
  return {
    aheadMs,
    versionsAheadMs,
    refused: hybridClock.refused,
    problem: problemOf(aheadMs, versionsAheadMs),
  };
}

function problemOf(aheadMs: number, versionsAheadMs: number): string {
  if (aheadMs !== 0) {
    const side = aheadMs > 0 ? 'ahead of' : 'behind';
    return `its clock is ${days(aheadMs)} ${side} the majority of members and is being ignored: correct the system time`;
  }
  if (versionsAheadMs <= CLOCK_LEAP_MS) return '';
  return `its versions are ${days(versionsAheadMs)} ahead because a clock was once wrong: restart it with an empty data directory`;
}

function days(ms: number): string {
  return `${Math.round(Math.abs(ms) / DAY_MS)} days`;
}
