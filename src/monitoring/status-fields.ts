/** Formats status fields. The node may run another release, so a missing field is shown as `-`. */
import { formatDuration } from '../base/duration.ts';
import type { ReportedStatus } from '../base/node-status.ts';
import { formatBytes, formatCount } from '../base/quantity.ts';

/** The placeholder for a missing field. */
export const UNKNOWN = '-';

/** A node's status, or the reason why it could not be fetched. */
export interface NodeReport {
  readonly name: string;
  readonly address: string;
  readonly status?: ReportedStatus;
  readonly problem?: string;
}

const NAMES = new Intl.Collator('en', { numeric: true });

/** Sorts in natural order: n2 before n10. */
export function byName<T extends { readonly name?: string | undefined }>(items: readonly T[]): T[] {
  return [...items].sort((a, b) => compareNames(text(a.name), text(b.name)));
}

/** The comparator of {@link byName}. */
export function compareNames(a: string, b: string): number {
  return NAMES.compare(a, b);
}

export function text(value: string | number | null | undefined): string {
  if (typeof value === 'number') return String(value);
  return typeof value === 'string' && value !== '' ? value : UNKNOWN;
}

export function count(value: number | null | undefined): string {
  return isNumber(value) ? formatCount(value) : UNKNOWN;
}

export function bytes(value: number | null | undefined): string {
  return isNumber(value) ? formatBytes(value) : UNKNOWN;
}

export function duration(value: number | null | undefined): string {
  return isNumber(value) ? formatDuration(value) : UNKNOWN;
}

/** Returns 0 for anything but a finite number. */
export function numberOf(value: unknown): number {
  return isNumber(value) ? value : 0;
}

export function isNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value);
}

/** The latest time to which a continuous backup can restore. A member that was down knows an older one, and a node of 0.8.0 none. */
export function lastMomentOf(reports: readonly NodeReport[]): number | undefined {
  const times = reports.map(({ status }) => status?.backups?.lastMomentAtMs).filter(isNumber);
  return times.length === 0 ? undefined : Math.max(...times);
}

/** Such as `0.9.0`. Undefined if the status has no version. */
export function releaseOf({ software }: ReportedStatus): string | undefined {
  return software?.replace(/^.*\//, '');
}
