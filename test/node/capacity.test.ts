/** Nodes on the log engine that hold as many keys as their memory limit allows. */
import t from 'tap';
import { kvcli } from '../cli/virtual-kvcli.ts';
import { setCapacity } from '../support/capacity.ts';
import { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const GRACE_MS = 4000;
const numbered = (count: number) => Array.from({ length: count }, (_, i) => `key${i}`);

async function limited(nodes: readonly string[], capacity: number) {
  const options = { replicas: nodes.length, tombstoneGraceMs: GRACE_MS };
  const cluster = await Cluster.formed({ nodes, options });
  const redis = await RespClient.connect(cluster, 'a');
  const limitTo = (keys: number) => {
    for (const name of nodes) setCapacity(cluster, name, keys);
    return cluster.run(1000);
  };
  await limitTo(capacity);
  const memory = (name = 'a') => cluster.machine(name).node!.status().memory!;
  return { cluster, redis, limitTo, memory };
}

t.test('the same number of keys fits, whatever their names and TTLs', async (t) => {
  for (const [keyBytes, ttl] of [
    [5, ''],
    [1000, ' EX 1000'],
  ] as const) {
    const { cluster, redis, memory } = await limited(['a'], 40);
    const replies = [];
    for (const key of numbered(45))
      replies.push(...(await redis.lines(`SET ${key.padEnd(keyBytes, 'k')} v${ttl}`)));
    t.hasStrict(memory(), { keys: 40, capacityKeys: 40, state: 'full' });
    t.matchStrict(replies.at(-1), /^-OOM node a is out of memory/);
    t.matchStrict(
      (await kvcli(cluster, 'a', 'status')).text,
      /out of memory \(40 of 40 keys, .*capacity +40 of 40 keys\n/s,
    );
  }
});

t.test('a tombstone counts until it is collected', async (t) => {
  const { cluster, redis } = await limited(['a'], 40);
  await redis.lines(...numbered(40).map((key) => `SET ${key} v`));
  t.matchStrict(await redis.lines('SET key0 w', 'DEL key1 key2 key3', 'SET new v'), ['+OK', ':3', /^-OOM/]);
  await cluster.run(3 * GRACE_MS);
  t.equal(await redis.run('SET', 'new', 'v'), '+OK');
});

t.test('a cluster with more keys than its capacity serves them, and replaces a disk', async (t) => {
  const { cluster, redis, limitTo, memory } = await limited(['a', 'b', 'c'], 1000);
  await redis.lines(...numbered(60).map((key) => `SET ${key} v`));
  await redis.run('HSET', 'large', ...numbered(100).flatMap((field) => [field, 'v'.repeat(1000)]));
  await limitTo(30);
  const replies = await redis.lines('SET new v', 'GET key0', 'SET key0 w', 'DEL key1');
  t.matchStrict(replies, [/^-OOM/, '"v"', '+OK', ':1']);
  cluster.crash('c');
  cluster.loseDisk('c');
  await cluster.until(cluster.start('c'));
  await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
  t.strictSame(
    numbered(60).filter((key) => key !== 'key1' && cluster.stored('c', key) === undefined),
    [],
  );
  t.hasStrict(memory('c'), { state: 'full', keys: memory('a').keys }, 'with the pages of the collection');
});
