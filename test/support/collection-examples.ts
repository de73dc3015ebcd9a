/** A valid use of each command on collections, and small collections of each type. */

import type { Collection } from '../../src/collections/collection.ts';
import { collectionFromJson } from '../../src/collections/json.ts';
import { StreamEditor } from '../../src/collections/stream/editor.ts';
import { idOf } from '../../src/collections/stream/id.ts';
import { COLLECTION_COMMANDS } from '../../src/ops/collections/all.ts';
import type { CollectionCommand } from '../../src/ops/collections/command.ts';

/** The keys are `k` and `other`. Each example finds or changes something in the collection of {@link SMALL_COLLECTIONS}. */
const LINES = `
  hset k a 5, hmset k a 5, hsetnx k z 5, hget k a, hmget k a z, hgetall k, hkeys k, hvals k, hlen k, hexists k a, hstrlen k a
  hdel k a, hincrby k a 2, hincrbyfloat k a 0.5, hrandfield k, hscan k 0
  hexpire k 9999 fields 1 a, hpexpire k 9999999 fields 1 a, hexpireat k 4000000000 fields 1 a, hpexpireat k 4000000000000 fields 1 a
  httl k fields 1 a, hpttl k fields 1 a, hexpiretime k fields 1 a, hpexpiretime k fields 1 a, hpersist k fields 1 a
  hgetex k exat 4000000000 fields 1 a, hsetex k exat 4000000000 fields 1 a 5, hgetdel k fields 1 a
  sadd k z, srem k a, scard k, sismember k a, smismember k a z, smembers k, spop k 9, srandmember k, sscan k 0, smove k other a
  sinter k other, sinterstore other k, sunion k other, sunionstore other k, sdiff k other, sdiffstore other k, sintercard 2 k other
  zadd k 5 z, zincrby k 5 a, zrem k a, zcard k, zscore k a, zmscore k a z, zrank k a, zrevrank k a, zpopmin k, zpopmax k
  zmpop 2 other k min, zrandmember k, zscan k 0, zrange k 0 -1, zrevrange k 0 -1, zrangebyscore k 0 9, zrevrangebyscore k 9 0
  zrangebylex k - +, zrevrangebylex k + -, zrangestore other k 0 0, zcount k 0 9, zlexcount k - +, zremrangebyrank k 0 0
  zremrangebyscore k 0 1, zremrangebylex k - +, zunion 2 k other, zunionstore other 1 k, zinter 2 k other, zinterstore other 1 k
  zdiff 2 k other, zdiffstore other 1 k, zintercard 2 k other
  blpop other k 0.001, brpop k 0.001, blmpop 0.001 2 other k left, blmove k other left right 0.001, brpoplpush k other 0.001
  bzpopmin other k 0.001, bzpopmax k 0.001, bzmpop 0.001 2 other k min
  lpush k z, lpushx k z, lpop k, rpush k z, rpushx k z, rpop k, llen k, lindex k 0, lrange k 0 -1, lpos k b, lset k 0 z
  linsert k before b z, lrem k 0 a, ltrim k 1 1, lmove k other left right, rpoplpush k other, lmpop 2 other k left
  xadd k 9-1 f v, xtrim k maxlen 0, xdel k 1-1, xlen k, xrange k - +, xrevrange k + -, xsetid k 9-1, xread streams k other 0 0
  xreadgroup group g c streams k >, xack k g 1-1, xpending k g, xclaim k g d 0 1-1, xautoclaim k g d 0 0
  xgroup create k h 0, xgroup setid k g 0, xgroup destroy k g, xgroup createconsumer k g d, xgroup delconsumer k g c
  geoadd k 13 38 z, geodist k a b, geohash k a z, geopos k a z, geosearch k frommember a byradius 200 km
  geosearchstore other k frommember a bybox 400 400 km, georadius_ro k 0 0 15000 km, georadiusbymember_ro k a 200 km
  xinfo stream k, xinfo groups k, xinfo consumers k g`
  .trim()
  .split(/\s*[,\n]\s*/);

export interface CollectionExample {
  readonly command: CollectionCommand;
  readonly line: string;
  /** Those after the command and its subcommand. */
  readonly args: readonly string[];
}

export const COLLECTION_EXAMPLES: readonly CollectionExample[] = [...COLLECTION_COMMANDS.values()].map(
  (command) => {
    const line = LINES.find((each) => each.startsWith(`${command.name.replace('|', ' ')} `));
    if (line === undefined) throw new Error(`${command.name} has no example`);
    return { command, line, args: line.slice(command.name.length + 1).split(' ') };
  },
);

/** Those that the differential tests can send to Redis 7.0. */
export const REDIS_7_EXAMPLES = COLLECTION_EXAMPLES.filter(({ command }) => command.since <= '7.0.0');

export const SMALL_COLLECTIONS: readonly Collection[] = [
  collectionFromJson('hash', { a: '1', b: '2' }, false),
  collectionFromJson('set', ['a', 'b'], false),
  collectionFromJson('zset', { a: 1, b: 2 }, false),
  collectionFromJson('list', ['a', 'b'], false),
  smallStream(),
];

function smallStream(): Collection {
  const [stream, id] = [new StreamEditor(), idOf(1n, 1n)];
  for (const each of [id, idOf(2n, 1n)]) stream.append({ id: each, fields: ['a', '1'] });
  const group = stream.createGroup('g', { lastId: id, entriesRead: 1 });
  group.touchConsumer('c', 0);
  group.putPending([{ group: 'g', id, consumer: 'c', deliveredMs: 0, deliveries: 1 }]);
  return stream.seal()!;
}

/** The commands that store similar collections at a key, by the group of the commands that use them. */
export function creatingLines(key: string): Record<CollectionCommand['group'], string> {
  return {
    hash: `hset ${key} a 1 b 2`,
    set: `sadd ${key} a b`,
    'sorted-set': `zadd ${key} 1 a 2 b`,
    geo: `geoadd ${key} 13 38 a 14 37 b`,
    list: `rpush ${key} a b`,
    stream: `xgroup create ${key} g 0 mkstream`,
  };
}
