/** What an import does with the keys that have a lease in etcd. A dump lacks their TTL, so the user decides. */
import { durationMs, formatDuration } from '../../src/base/duration.ts';
import { plural } from '../../src/base/quantity.ts';
import { UsageError } from '../usage-error.ts';
import type { Lease } from './input/item.ts';

/** A TTL counts from the time at which each key is imported, so that none expires while it waits for its turn. */
export type LeasePolicy = 'skip' | 'permanent' | { readonly ttlMs: number };

/** The outcomes of the leased keys. */
export interface LeasedCounts {
  stored: number;
  skipped: number;
  failed: number;
}

/** Parses `--leases`. @throws UsageError */
export function parseLeasePolicy(text: string): LeasePolicy {
  if (text === 'skip' || text === 'permanent') return text;
  const ttlMs = durationMs(text, 's');
  if (ttlMs !== undefined) return { ttlMs };
  throw new UsageError('Expected skip, permanent, or a TTL such as 30s, 5m or 2h.');
}

/** Why a leased key fails without a policy. */
export function leaseObjection({ id }: Lease): string {
  return (
    `the dump lacks the TTL of its lease${id === undefined ? '' : ` ${id}`}; ` +
    'choose --leases skip, --leases permanent, or a TTL such as --leases 30s'
  );
}

/** The parts of the summary line that concern leased keys. */
export function leasedSummary(counts: LeasedCounts, policy: LeasePolicy | undefined): string[] {
  const keys = (count: number) => plural(count, 'leased key');
  if (policy === undefined)
    return counts.failed > 0 ? [`${keys(counts.failed)} not stored without --leases`] : [];
  if (policy === 'skip') return [`${keys(counts.skipped)} skipped`];
  const outcome =
    policy === 'permanent' ? 'made permanent' : `given a TTL of ${formatDuration(policy.ttlMs)}`;
  return [`${keys(counts.stored)} ${outcome}`];
}
