/** How each type of value is measured and read in Redis, and converted to the form that Quoral stores. */
import type { Collection, CollectionType, ValueType } from '../../../src/collections/collection.ts';
import { HashEditor, ListEditor, SetEditor, SortedSetEditor } from '../../../src/collections/editors.ts';
import { SCORE_BYTES } from '../../../src/collections/score-key.ts';
import type { Reply } from '../../../src/wire/resp/reply-reader.ts';
import { UsageError } from '../../usage-error.ts';
import { bytesIn, type Command, stringIn } from './pipeline.ts';
import { builderOf, describeStream, rowsIn } from './stream-replies.ts';

export interface TypeCommands {
  /** Returns the bytes of a string, or the elements of a collection. */
  readonly size: string;
  readonly read: (key: string) => Command;
}

export const COMMANDS: Readonly<Record<ValueType, TypeCommands>> = {
  string: { size: 'STRLEN', read: (key) => ['GET', key] },
  hash: { size: 'HLEN', read: (key) => ['HGETALL', key] },
  set: { size: 'SCARD', read: (key) => ['SMEMBERS', key] },
  zset: { size: 'ZCARD', read: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'] },
  list: { size: 'LLEN', read: (key) => ['LRANGE', key, '0', '-1'] },
  stream: { size: 'XLEN', read: (key) => describeStream(key, 0) },
};

interface RedisTraits {
  /** The first version of Redis to which kvcli can write the type. */
  readonly versionMin: number;
  /** One kind of command builds the value, and it cannot fail because of the elements. */
  readonly isBuiltUniformly: boolean;
  /** MEMORY USAGE is a measure of its stored size in Quoral. */
  readonly isMemoryUsageReliable: boolean;
}

const PLAIN: RedisTraits = { versionMin: 0, isBuiltUniformly: true, isMemoryUsageReliable: true };

export const REDIS_TRAITS: Readonly<Record<ValueType, RedisTraits>> = {
  string: PLAIN,
  hash: PLAIN,
  set: PLAIN,
  zset: PLAIN,
  list: PLAIN,
  stream: {
    // XGROUP CREATECONSUMER and XTRIM MINID need this version.
    versionMin: 6.2,
    isBuiltUniformly: false,
    // Redis stores the field names that a stream's entries share only once, and keeps deleted entries.
    isMemoryUsageReliable: false,
  },
};

/** A list is read in pieces by index instead. */
export const SCAN_COMMANDS = { hash: 'HSCAN', set: 'SSCAN', zset: 'ZSCAN' } as const;

/** A lower bound on the stored size of these items of a reply. A sorted set stores each member and score twice. */
export function storedBytesMin(type: Exclude<CollectionType, 'stream'>, items: readonly Reply[]): number {
  switch (type) {
    case 'hash':
    case 'set':
    case 'list':
      return items.reduce((sum, item) => sum + bytesIn(item).length + 1, 0);
    case 'zset':
      return items.reduce((sum, item, i) => {
        const { length } = bytesIn(item);
        return sum + 2 * (i % 2 === 0 ? length + 1 : SCORE_BYTES);
      }, 0);
  }
}

/** Converts the items of the reply to the type's `read`. Undefined if there are none. */
export function collectionOf(type: CollectionType, items: readonly Reply[]): Collection | undefined {
  switch (type) {
    case 'stream':
      return builderOf(rowsIn(items)).complete();
    case 'hash': {
      const hash = new HashEditor(undefined, true);
      for (let i = 0; i < items.length; i += 2) hash.set(stringIn(items[i]), stringIn(items[i + 1]));
      return hash.seal();
    }
    case 'zset': {
      const sortedSet = new SortedSetEditor();
      for (let i = 0; i < items.length; i += 2) sortedSet.set(stringIn(items[i]), scoreIn(items[i + 1]));
      return sortedSet.seal();
    }
    case 'set': {
      const set = new SetEditor();
      for (const item of items) set.add(stringIn(item));
      return set.seal();
    }
    case 'list': {
      const list = new ListEditor();
      for (const item of items) list.insert(list.size, stringIn(item));
      return list.seal();
    }
  }
}

function scoreIn(reply: Reply | undefined): number {
  const score = Number(stringIn(reply).replace('inf', 'Infinity'));
  if (Number.isNaN(score)) throw new UsageError('Redis replied with a score that is not a number');
  return score;
}
