/** Parses the times of `--since` and `--at`. */
import type { Clock } from '../../src/ports/clock.ts';
import { parseDurationMs } from '../text/duration.ts';
import { UsageError } from '../usage-error.ts';
import { parseDate } from './expiry.ts';
import { MalformedLine } from './malformed-line.ts';

export type GivenTime = { readonly agoMs: number } | { readonly atMs: number };

const WITHOUT_ZONE = /^[\d-]+[T ][\d:.,]+$/i;
const FORMS = "a period such as 30m, a local time such as '2027-01-04 09:00', or 2027-01-04T09:00:00Z";

/** Takes a period before now, or a date. A time without a zone is local, as in ISO 8601. @throws UsageError */
export function parseTime(given: string): GivenTime {
  const text = given.trim();
  try {
    if (!/^\d{4}-/.test(text)) return { agoMs: parseDurationMs(text, 's', 'The period') };
    if (!WITHOUT_ZONE.test(text)) return { atMs: parseDate(text, 'The time') };
    const asUtc = new Date(parseDate(`${text}Z`, 'The time')).toISOString();
    return { atMs: Date.parse(asUtc.slice(0, -1)) };
  } catch (error) {
    if (!(error instanceof MalformedLine || error instanceof UsageError)) throw error;
    throw new UsageError(`The time must be ${FORMS}.`);
  }
}

export function timeMsOf(given: GivenTime, clock: Clock): number {
  return Math.max(0, Math.round('atMs' in given ? given.atMs : clock.wallMs() - given.agoMs));
}
