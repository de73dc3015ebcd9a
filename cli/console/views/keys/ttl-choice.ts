/** What a write does to a key's TTL. */
import { durationMs } from '../../../../src/base/duration.ts';
import type { Parsed } from './escapes.ts';

export interface TtlChoice {
  readonly mode: 'keep' | 'none' | 'after';
  /** For the mode `after`, as the user typed it. */
  readonly duration: string;
}

/** The query parameters of a PUT. */
export type ExpiryQuery = { readonly ttl?: string; readonly expires_at?: number };

/** A PUT without these parameters removes the TTL. @param expiresAtMs of the value that the write replaces. */
export function expiryQueryOf(
  { mode, duration }: TtlChoice,
  expiresAtMs: number | undefined,
): Parsed<ExpiryQuery> {
  if (mode === 'keep' && expiresAtMs !== undefined) return { value: { expires_at: expiresAtMs } };
  if (mode !== 'after') return { value: {} };
  const { value, problem } = parseTtlMs(duration);
  return problem === undefined ? { value: { ttl: `${value}ms` } } : { problem };
}

export function parseTtlMs(duration: string): Parsed<number> {
  const ttlMs = durationMs(duration, 's');
  if (ttlMs === undefined) return { problem: 'Enter a duration such as 90s, 10m, 1h30m or 7d.' };
  return { value: ttlMs };
}
