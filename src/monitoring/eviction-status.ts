/** Describes the `eviction` field of a node's status. */
import type { ReportedStatus } from '../base/node-status.ts';
import { plural } from '../base/quantity.ts';
import { bytes, duration, isNumber, numberOf } from './status-fields.ts';

/** A node counts as evicting for this long after an eviction. */
const RECENT_MS = 10_000;

/** The state alone does not tell: a node stays `evicting` while it is near a limit, even if no write makes it evict. */
export function isEvicting({ eviction = {} }: ReportedStatus): boolean {
  const { state, outlook, sinceEvictionMs } = eviction;
  if ((state !== 'evicting' && state !== 'behind') || outlook === 'exhausted') return false;
  return isNumber(sinceEvictionMs) && sinceEvictionMs < RECENT_MS;
}

/** Undefined without a declared cache. */
export function evictionLine(status: ReportedStatus): string | undefined {
  const { state = 'off', resource, evicted, sinceEvictionMs, slowsWrites } = status.eviction ?? {};
  if (state === 'off') return undefined;
  const activity = state === 'evicting' && !isEvicting(status) ? 'idle near' : `${state} at`;
  const summary = resource ? `${activity} the ${resource} limit` : state;
  const last = numberOf(sinceEvictionMs) >= RECENT_MS ? `, the last ${duration(sinceEvictionMs)} ago` : '';
  const slowed = slowsWrites === true ? '; limiting the rate of cache writes' : '';
  return `${summary}, ${plural(numberOf(evicted), 'key')} evicted${last}${slowed}`;
}

/** A line for each pattern of the cache, with its size and fill. */
export function cacheLines({ eviction }: ReportedStatus): string[] {
  const { patterns = [], sizes = [] } = eviction ?? {};
  return patterns.map((name) => {
    const size = sizes.find(({ pattern }) => pattern === name);
    if (size === undefined) return `${name} has no size, and grows until memory or disk is short`;
    const { usedBytes, limitBytes, isMeasuring } = size;
    if (isMeasuring === true) return `${name} may use ${bytes(limitBytes)}; measuring its fill`;
    const percent = Math.round((100 * numberOf(usedBytes)) / Math.max(1, numberOf(limitBytes)));
    return `${name} uses ${bytes(usedBytes)} of ${bytes(limitBytes)} (${percent} %)`;
  });
}
