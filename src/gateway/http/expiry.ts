/** Parses expiries, given as a TTL or as an absolute time. */
import { durationMs } from '../../base/duration.ts';
import { definite } from '../../base/errors.ts';
import { EXPIRY_MS_MAX, TIMESTAMP_MS_MIN } from '../../base/limits.ts';
import { type ClusterClock, ttlStartMs } from '../../ports/clock.ts';

/** Parses seconds, or a duration such as `10m`; undefined if invalid. */
export function parseTtlMs(text: string): number | undefined {
  return durationMs(text, 's');
}

/** Parses milliseconds since 1970; undefined if invalid or if the number looks like seconds. */
export function parseTimestampMs(text: string): number | undefined {
  const timestamp = /^\d{1,16}$/.test(text) ? Number(text) : 0;
  return timestamp >= TIMESTAMP_MS_MIN && timestamp <= EXPIRY_MS_MAX ? timestamp : undefined;
}

/**
 * Converts a TTL or an absolute time to an expiry in ms since 1970; 0 for no expiry.
 * @throws KvError `BAD_REQUEST` if it is too far in the future.
 */
export function expiryMsOf(clock: ClusterClock, ttlMs: number, expiresAtMs: number): number {
  const expiryMs = ttlMs === 0 ? expiresAtMs : ttlStartMs(clock) + ttlMs;
  if (expiryMs <= EXPIRY_MS_MAX) return expiryMs;
  throw definite(
    'BAD_REQUEST',
    `the expiry is too far in the future; the maximum is ${EXPIRY_MS_MAX} ms since 1970`,
  );
}
