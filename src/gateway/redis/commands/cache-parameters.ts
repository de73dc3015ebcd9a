/** How CONFIG and INFO show the cache (`cli/docs/cache.md`). */
import { latin1 } from '../../../base/bytes.ts';
import type { KvError } from '../../../base/errors.ts';
import {
  CACHE_KEYS_SETTING,
  CacheKeys,
  TEXT_BYTES_MAX,
} from '../../../features/eviction/cache/cache-keys.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { RedisHost } from '../host.ts';

export const CACHE_KEYS = {
  name: CACHE_KEYS_SETTING,
  readsSettings: true,
  read: ({ service }: RedisHost) => service.settings.get(CACHE_KEYS_SETTING),
  change: {
    problem(value: Uint8Array) {
      // Escapes make the stored text longer, and keep an error that quotes it printable.
      const text = latin1(value);
      const stored = CacheKeys.parse(text.length > TEXT_BYTES_MAX ? text : CacheKeys.normalize(text));
      return typeof stored === 'string' ? stored : undefined;
    },
    stored: (value: Uint8Array) => CacheKeys.normalize(latin1(value)),
    /** Eviction deletes keys. A value replaces all patterns, so a user may repeat those that others have declared. */
    accessProblem(access: CallerAccess, before: string, after: string): KvError | undefined {
      for (const { database, prefix } of CacheKeys.of(after).patternsBeyond(CacheKeys.of(before))) {
        const problem = access.prefixWriteProblem(database, prefix);
        if (problem !== undefined) return problem;
      }
      return undefined;
    },
  },
};

export const MAXMEMORY = {
  name: 'maxmemory',
  read: (host: RedisHost) => String(host.memoryLimit()),
  refusal:
    "can't set immutable config; kvd --max-memory limits a node's memory, " +
    'and CONFIG SET cache-keys "1:*,size=2gb" makes database 1 a cache of that size',
};

/** Job queues warn of any policy but `noeviction`, so a cache in another database, or under a prefix, does not change it. */
export const MAXMEMORY_POLICY = {
  name: 'maxmemory-policy',
  readsSettings: true,
  read(host: RedisHost, database: number) {
    const pattern = CacheKeys.of(CACHE_KEYS.read(host)).patternOf(database);
    if (pattern === undefined) return 'noeviction';
    return pattern.isVolatile ? 'volatile-lru' : 'allkeys-lru';
  },
  refusal:
    'the policy follows from cache-keys, which names the databases or prefixes that may be evicted; ' +
    'for example, use CONFIG SET cache-keys "1:* 0:page:*"',
};
