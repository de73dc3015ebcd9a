/** The port for Redis Cluster clients: the slot map, redirections, and the commands that clients send to every master. */
import t from 'tap';
import { redisSlotOf, SlotMap } from '../../../src/service/routing/slot-map.ts';
import { RespClient } from '../../support/resp-client.ts';
import { formCluster, pipeline, sendAll, subscriber } from './pubsub-rig.ts';

const KEYS = Array.from({ length: 1200 }, (_, i) => `k:${i}`).sort();
const LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 7 end)";

// The last node has no cluster port, like one of an older release.
const cluster = await formCluster({
  nodes: ['a', 'b', 'c', 'old'],
  optionsOf: (name) => (name === 'old' ? {} : { redisClusterListen: `${name}:9400` }),
});
await cluster.run(1500);

const connect = (name: string) => RespClient.connect(cluster, `${name}:9400`);
const textsIn = (reply: string) => Array.from(reply.matchAll(/"([^"]*)"/g), (match) => match[1]!);
const nodesIn = (slots: string) => textsIn(slots).filter((text) => text.length < 40);

async function masters(names: string): Promise<RespClient[]> {
  const clients: RespClient[] = [];
  for (const name of names) clients.push(await connect(name));
  return clients;
}

async function onEach(clients: readonly RespClient[], ...words: string[]): Promise<string[]> {
  const replies: string[] = [];
  for (const client of clients) replies.push(await client.run(...words));
  return replies;
}

async function sum(clients: readonly RespClient[], ...words: string[]): Promise<number> {
  const replies = await onEach(clients, ...words);
  return replies.reduce((total, reply) => total + Number(/:(\d+)\]?$/.exec(reply)?.[1]), 0);
}

/** It passes each cursor through a double, as some clients do. */
async function scanAll(clients: readonly RespClient[], ...options: string[]): Promise<string[]> {
  const found: string[] = [];
  for (const client of clients) {
    let cursor = 0;
    do {
      const reply = await client.run('SCAN', String(cursor), ...options);
      if (reply.startsWith('-')) throw new Error(reply);
      const [next, ...keys] = textsIn(reply);
      cursor = Number(next);
      found.push(...keys);
    } while (cursor !== 0);
  }
  return found.sort();
}

/** Checks that the nodes give the same map, which has just them. */
async function checkMap(names: string): Promise<void> {
  const maps = await onEach(await masters(names), 'CLUSTER', 'SLOTS');
  t.equal(new Set(maps).size, 1, `${names} have one map`);
  t.strictSame(nodesIn(maps[0]!), [...names]);
}

for (const [key, slot] of [
  ['123456789', 0x31c3],
  ['foo', 12_182],
  ['', 0],
  ['{foo}bar', 12_182],
  ['a{foo}{bar}', 12_182],
  ['foo{}{bar}', 8363],
  ['foo{{bar}}', 4015],
] as const)
  t.equal(redisSlotOf(Buffer.from(key)), slot, `the slot of "${key}"`);

for (const count of [1, 3, 7, 100]) {
  const { shards } = new SlotMap(
    Array.from({ length: count }, (_, i) => ({ name: `n${i}`, address: 'h:1' })),
  );
  const starts = shards.map(({ redisSlots }) => redisSlots.first);
  const ends = shards.map(({ redisSlots }) => redisSlots.end);
  t.strictSame([...starts, 16_384], [0, ...ends], `${count} ranges leave no gap`);
}

await checkMap('abc');
const main = await RespClient.connect(cluster, 'a');
const [a] = (await masters('a')) as [RespClient];
for (const [client, line, reply] of [
  [a, 'HELLO', /"mode", "cluster", "role", "master"/],
  [a, 'INFO server cluster', /redis_mode:cluster.*tcp_port:9400.*cluster_enabled:1/s],
  [a, 'CLUSTER INFO', /cluster_state:ok.*cluster_size:3/s],
  [a, 'CLUSTER NODES', /[0-9a-f]{40} a:9400@0 myself,master - 0 0 \d+ connected 0-5459.*c:9400@0 master/s],
  [a, 'CLUSTER SHARDS', /"slots", \[:0, :5459\], "nodes", \[\["id", "\w{40}", "port", :9400, "ip", "a"/],
  [a, 'CLUSTER KEYSLOT foo', /^:12182$/],
  [a, 'READONLY', /^\+OK/],
  [a, 'ASKING', /^\+OK/],
  [a, 'MSET bar 1 foo 2', /^\+OK/],
  [a, 'DEL bar foo', /^:2/],
  [main, 'HELLO', /"mode", "standalone"/],
  [main, 'INFO cluster', /cluster_enabled:0/],
  [main, 'CLUSTER SLOTS', /cluster support disabled/],
  [main, 'EXISTS foo', /^:0/],
] as const)
  t.matchStrict((await client.lines(line))[0], reply, line);

t.test('a lone command for another node is redirected, and no later one overtakes it', async (t) => {
  const client = await connect('a');
  t.strictSame(await pipeline(cluster, client, ['EXISTS foo', 'EXISTS foo']), [':0', ':0']);
  t.equal((await client.lines('MULTI', 'EXISTS foo', 'EXEC'))[2], '[:0]');
  const moved = '-MOVED 12182 c:9400';
  t.equal(await client.run('SET', 'foo', '1'), moved);
  t.strictSame(await pipeline(cluster, client, ['SET foo 2', 'EXISTS bar']), [moved, ':0']);
  t.equal((await client.lines('MULTI', 'EXISTS bar', 'EXISTS foo', 'EXEC'))[3], '[:0, :0]');

  const lettuce = await connect('a');
  await lettuce.run('CLIENT', 'SETINFO', 'lib-name', 'Lettuce');
  t.strictSame(await lettuce.lines('DEL foo', 'EXISTS foo', 'EXISTS foo'), [
    ':0',
    '-MOVED 12182 a:9400',
    ':0',
  ]);
});

t.test('functions, messages and keyspace events take effect once', async (t) => {
  const all = await masters('abc');
  t.strictSame(await onEach(all, 'FUNCTION', 'LOAD', LIBRARY), Array(3).fill('"lib"'));
  t.matchStrict(await a.run('FUNCTION', 'LOAD', `${LIBRARY} `), /already exists/);
  t.matchStrict(await main.run('FUNCTION', 'LOAD', LIBRARY), /already exists/);
  t.strictSame(await onEach(all, 'FCALL', 'f', '0'), Array(3).fill(':7'));
  t.strictSame(await onEach(all, 'FUNCTION', 'DELETE', 'lib'), Array(3).fill('+OK'));

  const sharded = await subscriber(cluster, 'b:9400', 'SSUBSCRIBE foo');
  t.equal(await a.run('SPUBLISH', 'foo', 'hi'), ':1');
  t.equal(await sum(all, 'PUBSUB', 'SHARDNUMSUB', 'foo'), 1);

  await main.run('CONFIG', 'SET', 'notify-keyspace-events', 'E$');
  const listeners: RespClient[] = [];
  for (const name of 'abc')
    listeners.push(await subscriber(cluster, `${name}:9400`, 'SUBSCRIBE __keyevent@2__:set'));
  await main.lines('SELECT 2', 'SET foo 1', 'SET bar 1', 'FLUSHDB', 'SELECT 0');
  await cluster.run(100);
  t.strictSame(sharded.replies, ['["smessage", "foo", "hi"]']);
  t.strictSame(
    listeners.map(({ replies }) => replies.map((reply) => textsIn(reply)[2])),
    [['bar'], [], ['foo']],
  );
  await main.run('CONFIG', 'SET', 'notify-keyspace-events', '');
});

t.test('the shares of all masters have each key once', async (t) => {
  await main.run('MSET', ...KEYS.flatMap((key) => [key, '1']));
  await cluster.run(500);
  const all = await masters('abc');
  t.equal(await sum(all, 'DBSIZE'), KEYS.length);
  t.strictSame((await onEach(all, 'KEYS', '*')).flatMap(textsIn).sort(), KEYS);
  t.strictSame(await scanAll(all, 'COUNT', '100'), KEYS);
  t.strictSame(await scanAll(all, 'MATCH', 'k:*'), KEYS);
  t.strictSame(await scanAll([await connect('a')], 'MATCH', '*{foo}*'), []);

  const tagged = KEYS.slice(0, 1100).map((key) => `{foo}${key}`);
  await main.lines('SELECT 1');
  await main.run('MSET', ...tagged.flatMap((key) => [key, '1']));
  await main.lines('SELECT 0');
  await onEach(all, 'SELECT', '1');
  t.strictSame(
    await scanAll(all.slice(2), 'MATCH', '{foo}*', 'COUNT', '100'),
    tagged,
    'on the node of the tag',
  );
  t.strictSame(await onEach(all.slice(0, 2), 'KEYS', '{foo}*'), ['[]', '[]']);
});

t.test('a changed map fails a scan and a count, until the client has read it', async (t) => {
  const [first, second] = (await masters('ab')) as [RespClient, RespClient];
  const cursor = textsIn(await first.run('SCAN', '0'))[0]!;
  t.matchStrict(await second.run('SCAN', cursor), /another node/);
  cluster.crash('c');
  await cluster.run(1500);
  for (const line of ['DBSIZE', 'KEYS *', 'SCAN 0'])
    t.matchStrict((await first.lines(line))[0], /^-CLUSTERDOWN/);
  await checkMap('ab');
  t.matchStrict(
    await second.run('DBSIZE'),
    /^-CLUSTERDOWN/,
    'it may have asked another master before the change',
  );
  await first.run('CLUSTER', 'SLOTS');
  t.matchStrict(await first.run('SCAN', cursor), /changed during this scan/);
  t.equal(await sum([first, second], 'DBSIZE'), KEYS.length);
  t.strictSame(await scanAll([first, second], 'COUNT', '200'), KEYS);

  const other = await subscriber(cluster, 'b:9400', 'SSUBSCRIBE foo');
  const ioredis = await subscriber(cluster, 'b:9400', 'CLIENT SETNAME ioredis-cluster(ssubscriber)');
  await ioredis.run('SSUBSCRIBE', 'foo');
  await cluster.run(500);
  t.notOk(ioredis.isClosed);
  await cluster.until(cluster.start('c'));
  await cluster.run(2000);
  t.strictSame(
    [other.isClosed, ioredis.isClosed],
    [false, true],
    'ioredis must leave a channel that has moved',
  );
  t.matchStrict(await first.run('DBSIZE'), /^-CLUSTERDOWN/);
  await checkMap('abc');
});

t.test('a client with an outdated map gets no share, however often it asks or connects', async (t) => {
  const open = async (name: string, host: string, library: string) => {
    const client = await RespClient.connect(cluster, `${name}:9400`, host);
    await client.run('CLIENT', 'SETINFO', 'lib-name', library);
    return client;
  };
  const listings = async (client: RespClient) =>
    (await client.lines('DBSIZE', 'DBSIZE', 'KEYS k:1', 'SCAN 0')).map((reply) => /^-\w+|$/.exec(reply)![0]);
  cluster.crash('c');
  await cluster.run(1500);
  const old = await open('a', 'app', 'Lettuce');
  await old.run('CLUSTER', 'NODES');
  await cluster.until(cluster.start('c'));
  await cluster.run(2000);
  await (await open('a', 'other', 'Lettuce')).run('CLUSTER', 'NODES');
  await (await open('a', 'app', 'ioredis')).run('CLUSTER', 'SLOTS');
  for (const client of [old, await open('a', 'app', 'Lettuce'), await open('b', 'app', 'Lettuce')])
    t.strictSame(await listings(client), Array(4).fill('-CLUSTERDOWN'));

  await (await open('c', 'app', 'Lettuce(spring)')).run('CLUSTER', 'NODES');
  for (const client of [old, await open('b', 'app', 'Lettuce')])
    t.strictSame(await listings(client), Array(4).fill(''), 'until it reads the map from any node');
});

t.test('a flush with an outdated map leaves no share, and spares later writes', async (t) => {
  const outdated = await masters('ab');
  for (const client of outdated) sendAll(client, ['FLUSHALL']);
  await cluster.eventually(() => outdated.every(({ replies }) => replies.length > 0));
  for (const { replies } of outdated) t.strictSame(replies, ['+OK']);
  await main.run('SET', 'later', '1');
  await cluster.run(2000);
  t.equal(await main.run('KEYS', '*'), '["later"]');
});

t.test('nodes whose maps differ serve every key, but no share', async (t) => {
  cluster.cut('a', 'c');
  await cluster.run(3000);
  const client = await connect('b');
  t.matchStrict(await client.run('DBSIZE'), /^-TRYAGAIN/);
  t.equal(await client.run('EXISTS', 'foo'), ':0');
  t.strictSame(nodesIn(await (await connect('a')).run('CLUSTER', 'SLOTS')), ['a', 'b']);
  cluster.heal();
  await cluster.run(5000);
  t.matchStrict(await (await connect('a')).run('DBSIZE'), /^-CLUSTERDOWN/, 'although b kept its map');
  await checkMap('abc');
});

t.test('a node that is cut off or leaving drops out of the map', async (t) => {
  const client = await connect('c');
  await client.run('PING');
  cluster.isolate('c');
  await cluster.eventually(() => client.isClosed, 10_000);
  await cluster.run(1000);
  t.matchStrict(await (await connect('c')).run('CLUSTER', 'SLOTS'), /^-CLUSTERDOWN/);
  await checkMap('ab');
  cluster.heal();
  await cluster.run(5000);
  t.equal(await cluster.change('a', 'leave', { name: 'b' }), 'done');
  await cluster.run(500);
  await checkMap('ac');
});
