/** Parses duration options such as `90`, `10s`, `5m` and `1.5h`. */
import { durationMs } from '../../src/base/duration.ts';
import { UsageError } from '../usage-error.ts';

/**
 * Returns milliseconds, at least 1. `bareUnit` applies to a number without a unit; `what` names the option in the
 * error.
 * @throws UsageError
 */
export function parseDurationMs(text: string, bareUnit: 'ms' | 's', what: string): number {
  const milliseconds = durationMs(text, bareUnit);
  if (milliseconds !== undefined) return milliseconds;
  const bare = bareUnit === 's' ? 'seconds' : 'milliseconds';
  throw new UsageError(
    `${what} must be a positive number of ${bare}, or have a unit (500ms, 10s, 5m, 2h, 1d)`,
  );
}

/** `14` or `6m` may mean days or months. Read as seconds or minutes, they would delete nearly all moments. */
export function parseKeepMs(text: string): number {
  if (/^\s*[\d.]+\s*m?\s*$/.test(text))
    throw new UsageError('The period needs the unit d, h or s, such as 14d; write months as days.');
  return parseDurationMs(text, 's', 'The period');
}
