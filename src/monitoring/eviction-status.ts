/** Describes the `eviction` field of a node's status. Releases up to 0.5.0 report no `outlook`. */
import type { ReportedStatus } from '../base/node-status.js';
import { plural } from '../base/quantity.js';
import { roomAdvice } from './room-advice.js';
import { numberOf } from './status-fields.js';

export function isEvicting({ eviction }: ReportedStatus): boolean {
  return (eviction?.state === 'evicting' || eviction?.state === 'behind') && eviction.outlook !== 'exhausted';
}

/** Undefined without a declared cache. */
export function evictionLine(status: ReportedStatus): string | undefined {
  const { state = 'off', resource, evicted, slowsWrites } = status.eviction ?? {};
  if (state === 'off') return undefined;
  const limit = resource ? ` at the ${resource} limit` : '';
  const slowed = slowsWrites === true ? '; limiting the rate of cache writes' : '';
  return `${state}${limit}, ${plural(numberOf(evicted), 'key')} evicted${slowed}`;
}

/** A full cache is normal. It needs attention only if eviction cannot hold its size. */
export function evictionWarnings(status: ReportedStatus): string[] {
  const { state, resource, outlook } = status.eviction ?? {};
  if (state === 'paused')
    return [
      'eviction is paused, because deletes free no memory until the absent replica is back, removed or excused',
    ];
  if (state !== 'behind') return [];
  const limit = `at the ${resource} limit`;
  if (outlook === 'working')
    return [`writes outrun eviction ${limit}, so cache writes are slowed: write less to the cache`];
  if (outlook !== 'exhausted')
    return [
      `eviction frees too little ${limit}: check that all members respond, and that the cache has keys`,
    ];
  const advice =
    resource === 'size'
      ? 'delete keys that cannot be evicted, or raise the size in cache-keys'
      : roomAdvice(status, resource === 'disk' ? 'disk' : 'memory', 'raise the limit');
  return [`nothing is left to evict ${limit}: ${advice}`];
}
