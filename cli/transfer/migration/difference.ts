/** Compares the state of a key in the source with its state in the target. */

import { formatDuration } from '../../../src/base/duration.ts';
import { EXPIRY_MS_MAX } from '../../../src/base/limits.ts';
import { plural } from '../../../src/base/quantity.ts';
import { KeyProblem } from './findings.ts';
import type { Summary } from './summary.ts';
import { goneAtMs, isSameContents } from './timed-fields.ts';

/** The cluster stores a later expiry as the latest that a record can hold. The day in between allows for any difference of the clocks. */
export const CAPPED_FROM_MS = EXPIRY_MS_MAX - 24 * 3_600_000;

export interface Comparison {
  readonly sourceName: string;
  readonly targetName: string;
  /** On the clock of the `endsAtMs` fields. */
  readonly nowMs: number;
  readonly toleranceMs: number;
  /** {@link CAPPED_FROM_MS} on the same clock. */
  readonly cappedFromMs: number;
  /** A field with a deadline up to this may be gone from either side. */
  readonly lapsedUntilMs: number;
}

/** Undefined if the two match. A key that is about to expire on one side may be gone from the other already. */
export function differenceOf(
  source: Summary | undefined,
  copy: Summary | undefined,
  { sourceName, targetName, nowMs, toleranceMs, cappedFromMs, lapsedUntilMs }: Comparison,
): KeyProblem | undefined {
  if (source === undefined || copy === undefined) {
    const only = source ?? copy;
    if (only === undefined || goneAtMs(only) - nowMs <= toleranceMs) return undefined;
    return source === undefined
      ? new KeyProblem('extra', `only in ${targetName}`)
      : new KeyProblem('missing', `missing from ${targetName}`);
  }
  const both = (show: (side: Summary) => string) =>
    `${show(source)} in ${sourceName}, ${show(copy)} in ${targetName}`;
  if (source.type !== copy.type) return new KeyProblem('other-type', both(typeText));
  if (!isSameContents(source, copy, lapsedUntilMs))
    return (source.untimedDigest ?? source.digest) === (copy.untimedDigest ?? copy.digest)
      ? new KeyProblem('other-ttl', `the TTLs of fields differ: ${both(fieldTtlsText)}`)
      : new KeyProblem('other-value', `the contents differ: ${both(sizeText)}`);
  if (isSameExpiry(source, copy, { toleranceMs, cappedFromMs })) return undefined;
  return new KeyProblem(
    'other-ttl',
    both(({ endsAtMs }) => ttlText(endsAtMs - nowMs)),
  );
}

export function isSameExpiry(
  a: Pick<Summary, 'endsAtMs'>,
  b: Pick<Summary, 'endsAtMs'>,
  { toleranceMs, cappedFromMs }: Pick<Comparison, 'toleranceMs' | 'cappedFromMs'>,
): boolean {
  if (!Number.isFinite(a.endsAtMs) || !Number.isFinite(b.endsAtMs)) return a.endsAtMs === b.endsAtMs;
  return Math.abs(Math.min(a.endsAtMs, cappedFromMs) - Math.min(b.endsAtMs, cappedFromMs)) <= toleranceMs;
}

function typeText({ type }: Summary): string {
  return type === undefined ? 'a value of a module, or beyond the limits' : `a ${type}`;
}

function sizeText({ type, size }: Summary): string {
  return plural(size, type === 'string' ? 'byte' : 'element');
}

function fieldTtlsText({ timed }: Summary): string {
  return plural((timed?.rows.length ?? 0) / 2, 'TTL');
}

function ttlText(ttlMs: number): string {
  return Number.isFinite(ttlMs) ? `a TTL of ${formatDuration(Math.max(0, ttlMs))}` : 'no TTL';
}
