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
