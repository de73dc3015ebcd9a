/**
 * The `clock` section of the node status: whether the wall clock disagrees with the majority, and whether versions run
 * ahead.
 */
import { CLOCK_LEAP_MS } from '../../version/version.js';
import type { Body } from '../../wire/body.js';
import type { NodeParts } from '../node-parts.js';

const DAY_MS = 86_400_000;

export function clockStatus({ clock, hybridClock }: NodeParts): Body {
  const { aheadMs } = clock;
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
