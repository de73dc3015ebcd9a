/** A valid use of each command on collections, and small collections of each type. */
import type { Collection } from '../../src/collections/collection.js';
import { collectionFromJson } from '../../src/collections/json.js';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.js';
import type { CollectionCommand } from '../../src/ops/collections/command.js';

/** The keys are `k` and `other`. Each example finds or changes something in the collection of {@link SMALL_COLLECTIONS}. */
const LINES = `
  hset k a 5, hmset k a 5, hsetnx k z 5, hget k a, hmget k a z, hgetall k, hkeys k, hvals k, hlen k, hexists k a, hstrlen k a
  hdel k a, hincrby k a 2, hincrbyfloat k a 0.5, hrandfield k, hscan k 0
  sadd k z, srem k a, scard k, sismember k a, smismember k a z, smembers k, spop k 9, srandmember k, sscan k 0, smove k other a
  sinter k other, sinterstore other k, sunion k other, sunionstore other k, sdiff k other, sdiffstore other k, sintercard 2 k other
  zadd k 5 z, zincrby k 5 a, zrem k a, zcard k, zscore k a, zmscore k a z, zrank k a, zrevrank k a, zpopmin k, zpopmax k
  zmpop 2 other k min, zrandmember k, zscan k 0, zrange k 0 -1, zrevrange k 0 -1, zrangebyscore k 0 9, zrevrangebyscore k 9 0
  zrangebylex k - +, zrevrangebylex k + -, zrangestore other k 0 0, zcount k 0 9, zlexcount k - +, zremrangebyrank k 0 0
  zremrangebyscore k 0 1, zremrangebylex k - +, zunion 2 k other, zunionstore other 1 k, zinter 2 k other, zinterstore other 1 k
  zdiff 2 k other, zdiffstore other 1 k, zintercard 2 k other
  lpush k z, lpushx k z, lpop k, rpush k z, rpushx k z, rpop k, llen k, lindex k 0, lrange k 0 -1, lpos k b, lset k 0 z
  linsert k before b z, lrem k 0 a, ltrim k 1 1, lmove k other left right, rpoplpush k other, lmpop 2 other k left`
  .trim()
  .split(/\s*[,\n]\s*/);

export interface CollectionExample {
  readonly command: CollectionCommand;
  readonly line: string;
}

export const COLLECTION_EXAMPLES: readonly CollectionExample[] = [...COLLECTION_COMMANDS.values()].map(
  (command) => {
    const line = LINES.find((each) => each.startsWith(`${command.name} `));
    if (line === undefined) throw new Error(`${command.name} has no example`);
    return { command, line };
  },
);

export const SMALL_COLLECTIONS: readonly Collection[] = [
  collectionFromJson('hash', { a: '1', b: '2' }, false),
  collectionFromJson('set', ['a', 'b'], false),
  collectionFromJson('zset', { a: 1, b: 2 }, false),
  collectionFromJson('list', ['a', 'b'], false),
];

/** The commands that store the same collections at a key, by the group of the commands that use them. */
export function creatingLines(key: string): Record<CollectionCommand['group'], string> {
  return {
    hash: `hset ${key} a 1 b 2`,
    set: `sadd ${key} a b`,
    'sorted-set': `zadd ${key} 1 a 2 b`,
    list: `rpush ${key} a b`,
  };
}
