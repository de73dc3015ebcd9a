/** The retry policy of import and export, which outlasts the client's own retries within one timeout. */
import { KvError } from '../../src/base/errors.ts';

/** After this many consecutive failures the cluster is assumed to be down. Continuing could take hours. */
export const CONSECUTIVE_FAILURES_MAX = 1000;

const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 2000;

/** Errors that a retry cannot fix. */
const FINAL_CODES = new Set([
  'BAD_REQUEST',
  'TOO_LARGE',
  'WRONG_TYPE',
  'UNKNOWN_TYPE',
  'PERMISSION_DENIED',
  'PROTOCOL',
  'ABORTED',
  'CLOSED',
  'INTERNAL',
]);

/** Whether another attempt may succeed. */
export function isTransient(error: unknown): boolean {
  return error instanceof KvError && !FINAL_CODES.has(error.code);
}

/** The delay before attempt `attempt + 1`. Exponential, to avoid adding load to a struggling cluster. */
export function backoffMs(attempt: number): number {
  return Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** (attempt - 1));
}
