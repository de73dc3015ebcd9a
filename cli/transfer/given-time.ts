/** Parses the times of `--since` and `--at`. */
import type { Clock } from '../../src/ports/clock.ts';
import { parseDurationMs } from '../text/duration.ts';
import { UsageError } from '../usage-error.ts';
import { parseDate } from './expiry.ts';
import { MalformedLine } from './malformed-line.ts';

export type GivenTime = { readonly agoMs: number } | { readonly atMs: number };

/** Takes a period before now, or a date. @throws UsageError */
export function parseTime(text: string): GivenTime {
  if (!/^\s*\d{4}-/.test(text)) return { agoMs: parseDurationMs(text, 's', 'The period') };
  try {
    return { atMs: parseDate(text.trim(), 'The time') };
  } catch (error) {
    if (!(error instanceof MalformedLine)) throw error;
    throw new UsageError('The time must be a date with a time zone, such as 2027-01-04T09:00:00Z.');
  }
}

export function timeMsOf(given: GivenTime, clock: Clock): number {
  return Math.max(0, Math.round('atMs' in given ? given.atMs : clock.wallMs() - given.agoMs));
}
