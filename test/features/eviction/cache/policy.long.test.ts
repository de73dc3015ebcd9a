/** The options of a pattern, and the choice of victims by what they free. */
import t, { type Test } from 'tap';
import { answerOf, HttpRig } from '../../../gateway/http/rig.ts';
import { CacheCluster, MIB, named } from './cache-cluster.ts';

const VALUE = 'v'.repeat(1000);
const expiring = (keys: string[], value = VALUE, seconds = 9000) =>
  keys.map((key) => ['SET', key, value, 'EX', `${seconds}`]);

async function sized(nodes: string, patterns: string): Promise<CacheCluster> {
  const cache = await CacheCluster.start([...nodes], 1024 * MIB);
  await cache.declare(patterns);
  await cache.cluster.run(6000);
  return cache;
}

/** The size of `c:`, as `kvcli du` reports it. */
async function du({ cluster }: CacheCluster): Promise<number> {
  await cluster.run(1000);
  const answer = answerOf(new HttpRig(cluster).gateway('a'), 'GET /v1/space?prefix=c:');
  return JSON.parse((await cluster.until(answer)).text).total.bytes;
}

async function isNear(t: Test, cache: CacheCluster, bytes: number, when: string): Promise<void> {
  const share = (await du(cache)) / bytes;
  t.ok(Math.abs(share - 1) < 0.07, `${when}: ${share} of the size`);
}

t.test('INFO has the size that du reports, after each kind of change', async (t) => {
  const cache = await sized('a', '0:c:*,size=1gb');
  const fields = named('f', 200).flatMap((field) => [field, VALUE]);
  const changes = {
    strings: () => cache.set([...named('c:', 20), 'd'], VALUE),
    overwrites: () => cache.set(named('c:', 5)),
    collections: () =>
      cache.send([
        ['HSET', 'c:h', ...fields],
        ['SADD', 'c:s', 'a'],
      ]),
    transaction: () =>
      cache.send([
        ['MSET', 'c:x', VALUE, 'c:y', 'v'],
        ['RENAME', 'c:h', 'c:i'],
      ]),
    ttl: () => cache.send(expiring(named('c:t', 5), VALUE, 3)),
    expiry: () => cache.cluster.run(2000),
    restart: () => cache.cluster.restart('a'),
    flush: () => cache.send([['FLUSHDB']]),
  };
  for (const [name, change] of Object.entries(changes)) {
    await change();
    await cache.cluster.run(500);
    const line = `cache_size0:pattern=0:c:*,used=${await du(cache)},limit=${2 ** 30},measuring=0`;
    t.equal(/cache_size0.*?measuring=\d/.exec((await cache.send([['INFO', 'memory']]))[0]!)?.[0], line, name);
  }
});

for (const nodes of ['abc', 'abcde'])
  t.test(`a cache on ${nodes.length} nodes stays near its size through an outage`, async (t) => {
    const cache = await sized(nodes, '0:c:*,size=200k 0:d:*');
    await cache.set(['d:old']);
    const write = async (prefix: string, steps: number) => {
      for (let i = 0; i < steps; i++) {
        await cache.set(named(prefix, 40, i * 40), VALUE);
        await cache.cluster.run(300);
      }
    };
    await write('c:a', 8);
    await isNear(t, cache, 200_000, 'all up');
    cache.cluster.crash('c');
    await cache.cluster.run(5000);
    await write('c:b', 3);
    await isNear(t, cache, 200_000, 'one down');
    await cache.cluster.restart('c');
    await cache.cluster.run(8000);
    await isNear(t, cache, 200_000, 'back');
    t.strictSame([cache.errors, await cache.missing(['d:old'])], [[], []]);
  });

t.test(
  'a volatile cache finds its victims among older keys without a TTL, beside one that has none',
  async (t) => {
    const cache = await sized('a', '0:b:*,volatile,size=64kb 0:c:*,volatile,size=200k');
    const tags = named('c:', 500).map((key) => key.padEnd(200, 'x'));
    await cache.set(['b:'], VALUE.repeat(100));
    await cache.set(tags);
    await cache.cluster.run(1000);
    await cache.send(expiring(named('c:', 30, 100), VALUE.repeat(5)));
    await isNear(t, cache, 200_000, 'full');
    t.strictSame(await cache.missing(['b:', ...tags]), []);
  },
);

t.test('TTLs on its fields neither make a hash volatile nor hide its own TTL', async (t) => {
  const cache = await sized('a', '0:c:*,volatile,size=64kb');
  const [lasting, volatile] = [named('c:', 100), named('c:v', 3)];
  const write = (key: string) => ['HSETEX', key, 'EX', '1000', 'FIELDS', '1', 'f', VALUE];
  await cache.send(lasting.map(write));
  await cache.cluster.run(1000);
  await cache.send(volatile.flatMap((key) => [write(key), ['EXPIRE', key, '9000']]));
  await cache.cluster.run(10_000);
  t.strictSame(await cache.missing([...lasting, ...volatile]), volatile);
});

for (const [limit, diskBytes, patterns] of [
  ['disk', 8 * MIB, '0:c:*'],
  ['size', 1024 * MIB, '0:c:*,size=5mb'],
] as const)
  t.test(
    `at the ${limit} limit, a large value displaces a large one, not hundreds of small ones`,
    async (t) => {
      const cache = await CacheCluster.start(['a'], diskBytes);
      await cache.declare(patterns);
      await cache.set(named('c:', 600).map((key) => key.padEnd(80, 'x')));
      for (const key of named('c:large', 80)) {
        await cache.cluster.run(250);
        await cache.set([key], VALUE.repeat(100));
      }
      const evicted = cache.total('evicted');
      t.ok(evicted > 10 && evicted < 40, `${evicted} evicted`);
      t.strictSame([cache.errors, await cache.missing(named('c:large', 30, 50))], [[], []]);
    },
  );

t.test('near the memory limit, a long key with a TTL displaces one key, like any other', async (t) => {
  const cache = await CacheCluster.start(['a']);
  await cache.set(named('c:', 800));
  await cache.keepKeys(800);
  await cache.send(expiring(named('c:'.padEnd(200, 'x'), 10)));
  await cache.cluster.run(2000);
  const evicted = cache.total('evicted');
  t.ok(evicted >= 10 && evicted < 20, `${evicted} evicted`);
});

t.test('keys with long names expire, although no name is kept in memory', async (t) => {
  const cache = await CacheCluster.start(['a']);
  const keys = named('c:'.padEnd(1010, 'x'), 200);
  await cache.send(keys.map((key) => ['SET', key, 'v', 'EX', '5']));
  await cache.cluster.run(9000);
  t.equal(cache.status().tombstones!.expired, keys.length);
});
