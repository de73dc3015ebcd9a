/** SET with IFEQ or IFNE, DELEX and DELIFEQ. The replies are those of Redis 8, and of Valkey for DELIFEQ. */

import t from 'tap';
import { show } from '../../clients/resp-reply.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const cluster = await Cluster.formed();
const client = await RespClient.connect(cluster, 'a');

const SYNTAX = '-ERR syntax error';
const WRONG_TYPE = '-WRONGTYPE Operation against a key holding the wrong kind of value';
const NO_DIGESTS =
  '-ERR IFDEQ and IFDNE are not supported, because Quoral computes no XXH3 digests; compare the value with IFEQ or IFNE';

const DIALOGUE: readonly (readonly [line: string, reply: string, events?: string])[] = [
  ['SET k 1 IFEQ 1', '$-1'],
  ['DELEX k IFNE 1', ':0'],
  ['DELEX k IF 1', ':0'],
  ['SET k 1 IFNE 1', '+OK', 'new set'],
  ['SET k 2 IFNE 1', '$-1'],
  ['SET k 2 IFEQ 10 GET', '"1"'],
  ['SET k nx ifeq 1 EXAT 4000000000', '+OK', 'set expire'],
  ['SET k 3 GET IFEQ nx KEEPTTL', '"nx"', 'set'],
  ['EXPIRETIME k', ':4000000000'],
  ['SET k 4 IFEQ', SYNTAX],
  ['SET k 4 IFEQ 3 XX', SYNTAX],
  ['SET k 4 IFEQ 3 IFNE 2', SYNTAX],
  ['GETEX k IFEQ 3', SYNTAX],
  ['SET k 4 IFDNE 0123456789abcdef', NO_DIGESTS],
  ['DELEX k IFDEQ 0123456789abcdef', NO_DIGESTS],
  ['DELEX k IFEQ', "-ERR wrong number of arguments for 'delex' command"],
  ['DELEX k IF 3', '-ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE'],
  ['DELEX k IFNE 3', ':0'],
  ['DELIFEQ k 4', ':0'],
  ['DELIFEQ k 3', ':1', 'del'],
  ['SADD k m', ':1', 'new sadd'],
  ['SET k 1 IFNE 1', WRONG_TYPE],
  ['DELIFEQ k 1', WRONG_TYPE],
  ['DELEX k IFNE 1', '-ERR Key should be of string type if conditions are specified'],
  ['DELEX k', ':1', 'del'],
];
const LINES = DIALOGUE.map(([line]) => line);
const multi = async (...last: string[]) => (await client.lines('MULTI', ...LINES, ...last, 'EXEC')).at(-1)!;
const each = async (prefix: string) =>
  `[${(await client.lines(...LINES.map((line) => prefix + line))).join(', ')}]`;

t.test('replies and events are the same alone, in MULTI and in scripts', async (t) => {
  const listener = await RespClient.connect(cluster, 'b');
  await listener.lines('CONFIG SET notify-keyspace-events KAn', 'SUBSCRIBE __keyspace@0__:k');
  for (const [name, run] of Object.entries({
    alone: () => each(''),
    'MULTI on one key': multi,
    'MULTI on two keys': async () => (await multi('SET other 1')).replace(', +OK]', ']'),
    scripts: () => each('EVAL return(redis.pcall(unpack(ARGV))) 1 k '),
  })) {
    const before = listener.replies.length;
    t.equal(await run(), `[${DIALOGUE.map(([, reply]) => reply).join(', ')}]`, name);
    await cluster.run(50);
    t.strictSame(
      listener.replies.slice(before).map((message) => /"(\w+)"]$/.exec(message)?.[1]),
      DIALOGUE.flatMap(([, , events]) => events?.split(' ') ?? []),
      name,
    );
  }
  t.matchStrict(await client.lines('QUORAL SET k 1 IFNE 1 W 1'), [/always use a majority/]);
});

t.test('of concurrent writes through all nodes that expect the same value, one takes effect', async (t) => {
  const clients: RespClient[] = [];
  for (const name of cluster.names) clients.push(await RespClient.connect(cluster, name));
  const race = async (lineOf: (i: number) => string) =>
    (await cluster.until(Promise.all(clients.map((one, i) => one.ask(...lineOf(i).split(' ')))))).map(
      (reply) => show(reply!),
    );
  for (let round = 0; round < 5; round++) {
    await client.lines('SET lock free');
    const replies = await race((i) => `SET lock ${i} IFEQ free`);
    const winner = replies.indexOf('+OK');
    t.strictSame(replies.sort(), ['$-1', '$-1', '+OK']);
    t.strictSame((await race(() => `DELEX lock IFEQ ${winner}`)).sort(), [':0', ':0', ':1']);
  }
});
