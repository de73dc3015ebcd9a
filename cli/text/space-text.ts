/** The parts of a space report as text, and its change since an earlier one, for `kvcli du` and the console. */
import { formatBytes, formatCount, formatShare, plural } from '../../src/base/quantity.ts';
import type { SpaceReport, SpaceRow, SpaceUsage } from '../../src/wire/requests/space.ts';

export interface Growth {
  readonly keys: number;
  readonly bytes: number;
}

/** Undefined where the earlier report does not tell. */
export type Growing<T> = T & { readonly growth?: Growth | undefined };

export interface GrowthReport extends SpaceReport {
  readonly total: Growing<SpaceUsage>;
  readonly prefixes: readonly Growing<SpaceRow>[];
}

export function withGrowth(now: SpaceReport, before: SpaceReport): GrowthReport {
  if (now.missingSlots + before.missingSlots > 0) return now;
  const growthOf = (usage: SpaceUsage, earlier: SpaceUsage | undefined): Growth | undefined => {
    if (earlier === undefined) return undefined;
    const growth = { keys: usage.keys - earlier.keys, bytes: usage.bytes - earlier.bytes };
    // Different samples differ by chance alone.
    const isSameSample = now.sampleId === before.sampleId && usage.isExact === earlier.isExact;
    return isSameSample || Math.abs(growth.bytes) >= usage.marginBytes + earlier.marginBytes
      ? growth
      : undefined;
  };
  const rows = new Map(before.prefixes.map((row) => [rowId(row), row]));
  // A prefix without a row was empty only if the rest was.
  const unlisted = before.rest.keys === 0 ? before.rest : undefined;
  return {
    ...now,
    total: { ...now.total, growth: growthOf(now.total, before.total) },
    prefixes: now.prefixes.map((row) => ({
      ...row,
      growth: growthOf(row, rows.get(rowId(row)) ?? unlisted),
    })),
  };
}

export function rowId({ db, prefix, prefixBase64 }: SpaceRow): string {
  return JSON.stringify([db, prefix, prefixBase64]);
}

export function keysText({ keys, isExact }: SpaceUsage): string {
  return `${isExact ? '' : '~'}${formatCount(keys)}`;
}

export function sizeText({ bytes, isExact }: Pick<SpaceUsage, 'bytes' | 'isExact'>): string {
  return `${isExact ? '' : '~'}${formatBytes(bytes)}`;
}

export function shareText(bytes: number, ofBytes: number): string {
  return formatShare(ofBytes === 0 ? 0 : bytes / ofBytes);
}

export function growthText(growth: Growth | undefined): string {
  if (growth === undefined) return '?';
  const { keys, bytes } = growth;
  const sign = (amount: number) => (amount < 0 ? '-' : '+');
  const size = bytes === 0 ? '0' : sign(bytes) + formatBytes(Math.abs(bytes));
  return keys === 0 ? size : `${size}, ${sign(keys)}${plural(Math.abs(keys), 'key')}`;
}

export function accuracyText({ total, measuredKeys, missingSlots }: SpaceReport): string {
  const scope = 'Sizes are for one copy of the data.';
  if (total.isExact) return `${scope} Every key was measured.`;
  if (missingSlots > 0) return `${scope} The report is incomplete.`;
  const margin = total.marginBytes === 0 ? '' : ` (total ±${formatBytes(total.marginBytes)})`;
  return `${scope} ~ marks estimates from a sample of ${plural(measuredKeys, 'key')}${margin}.`;
}
