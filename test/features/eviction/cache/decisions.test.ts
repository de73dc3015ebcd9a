/** The declaration, the capacity and the sketch of eviction. */
import t from 'tap';
import { latin1Bytes } from '../../../../src/base/bytes.ts';
import { storedKey } from '../../../../src/base/databases.ts';
import { SeededRandom } from '../../../../src/base/seeded-random.ts';
import { USERS_KEY } from '../../../../src/base/system-keys.ts';
import { CacheKeys } from '../../../../src/features/eviction/cache/cache-keys.ts';
import { Capacity, type Pressure } from '../../../../src/features/eviction/cache/capacity.ts';
import { LeafSample } from '../../../../src/features/eviction/cache/leaf-sample.ts';
import { SizeSketch } from '../../../../src/features/eviction/cache/size-sketch.ts';
import { STAMP_MS, UseSketch } from '../../../../src/features/eviction/cache/use-sketch.ts';
import { KeyRef } from '../../../../src/ring/key-ref.ts';
import { Cluster } from '../../../support/cluster.ts';
import { RespClient } from '../../../support/resp-client.ts';

t.test('a declaration covers exactly its prefixes', async (t) => {
  const key = (database: number, text: string) => storedKey(database, latin1Bytes(text));
  for (const [text, stored, expected] of [
    ['', key(0, 'a'), false],
    ['0:*', key(0, 'a'), true],
    ['0:*', key(1, 'a'), false],
    ['0:*', USERS_KEY, false],
    ['0:%fe*', key(1, 'a'), false],
    ['1:* 0:page:*', key(0, 'page'), false],
    ['1:* 0:page:*', key(0, 'page:'), true],
    ['15::1:a%20%2A\xa0*', key(15, ':1:a *\xa0b'), true],
  ] as const) {
    const ref = new KeyRef();
    ref.set(stored, 0, stored.length, 0, 0);
    t.equal(CacheKeys.of(CacheKeys.normalize(text)).has(ref), expected, text);
  }
  t.strictSame(CacheKeys.of('0:ab* 0:a* 0:a*').ranges, [{ from: '\0a', to: '\0b' }]);
  for (const text of [
    '*',
    '1',
    'page:*',
    '16:*',
    '01:*',
    '0:a',
    '0:*a*',
    '0:a?*',
    '0:%2*',
    '0:a,1:*',
    '0:*,1:*',
    '0:*,',
    '0:*volatile',
    '0:*,size=0',
    '0:*,size=2',
    '0:*,size=2 gb',
    '0:*,size=1,5gb',
    '0:*,size=1gb,size=2gb',
    '0:*,size=1gb 0:*',
    '0:* 0:tags:*,volatile',
    '0:* '.repeat(65),
  ])
    t.type(CacheKeys.parse(text), 'string', text.slice(0, 20));
});

t.test('a size has the units of Redis', async (t) => {
  for (const [size, bytes] of Object.entries({
    '2gb': 2 ** 31,
    '2G': 2e9,
    '1.5MiB': 1.5 * 2 ** 20,
    70000: 70_000,
  }))
    t.equal(CacheKeys.of(`0:*,size=${size}`).sized[0]?.limitBytes, bytes, size);
});

t.test('a size sketch follows more keys than it holds', async (t) => {
  const random = new SeededRandom(1);
  const sketch = new SizeSketch();
  const keys = Array.from({ length: 40_000 }, () => ({ hashHi: random.u32(), hashLo: random.u32() }));
  for (const key of keys) sketch.set(key, 100, 0);
  for (const key of keys.slice(0, 10_000)) sketch.delete(key);
  for (const key of keys.slice(-4)) sketch.set(key, 500_000, 0);
  t.ok(sketch.stepBytes > 100 && Math.abs(sketch.bytes / 5e6 - 1) < 0.02, `${sketch.bytes}`);
});

t.test('a leaf of large recent values yields candidates only if it holds most of the cache', async (t) => {
  const sample = new LeafSample();
  const large = { usedAtMs: 1000, cost: 1000 };
  sample.add({ from: 'a', to: 'b' }, 0, Array(20).fill(large));
  for (let i = 0; i < 70; i++) sample.add({ from: `b${i}:`, to: `b${i};` }, 0, [{ usedAtMs: i, cost: 1 }]);
  sample.trim(0);
  const keys = [large, { usedAtMs: 0, cost: 1 }];
  t.strictSame(keys.map(sample.candidateTest(71)), [true, false]);
  t.strictSame(keys.map(sample.candidateTest(50_000)), [false, true]);
});

t.test('the capacity holds the size at which the pressure began, and shrinks within bounds', async (t) => {
  const rows: [Pressure, periods: number, needsCollection: boolean, canCollect: boolean, limit: number][] = [
    ['none', 1, true, true, Infinity],
    ['near', 50, true, true, 1000],
    ['over', 1, true, true, 900],
    ['over', 50, true, true, 500],
    ['short', 1, true, true, 700],
    ['short', 50, true, true, 100],
    ['short', 50, true, false, Infinity],
    ['short', 50, false, false, 1000],
  ];
  for (const row of rows) {
    const [pressure, periods, needsCollection, canCollect, limit] = row;
    const capacity = new Capacity(10);
    capacity.update({ pressure: 'near', size: 1000, sizeMin: 100, needsCollection }, true, 1);
    for (let i = 0; i < 10 * periods; i++)
      capacity.update(
        { pressure, size: Math.min(1000, capacity.limit), sizeMin: 100, needsCollection },
        canCollect,
        1,
      );
    t.equal(Math.round(capacity.limit), limit, row.join(' '));
  }
});

t.test('an overloaded sketch never makes a key look older, and is exact for most recent keys', async (t) => {
  const random = new SeededRandom(1);
  const sketch = new UseSketch(4096, 0);
  const hashes = Array.from({ length: 5000 }, () => [random.u32(), random.u32()] as const);
  for (const [i, hash] of hashes.entries()) {
    sketch.advance(i * STAMP_MS);
    sketch.note(...hash);
  }
  const errors = hashes.reverse().map((hash, age) => age - sketch.ageOf(...hash));
  t.equal(Math.min(...errors), 0);
  t.ok(errors.slice(0, 256).filter((error) => error === 0).length > 220);
});

t.test('only cache-keys declares a cache, and the policy describes the selected database', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  let redis = await RespClient.connect(cluster, 'a');
  const policy = ['CONFIG GET maxmemory-policy', 'INFO memory', 'CONFIG SET maxmemory-policy allkeys-lru'];
  const durable = [/"noeviction"/, /maxmemory_policy:noeviction/, /^-ERR .* CONFIG SET cache-keys/];
  t.matchStrict(await redis.lines(...policy), durable);
  t.equal(await redis.run('CONFIG', 'SET', 'cache-keys', ' 1:*\n0:page:*'), '+OK');
  t.matchStrict(await redis.run('CONFIG', 'SET', 'cache-keys', 'page:*'), /^-ERR .* DATABASE:PREFIX\*/);
  await cluster.restart('a');
  await cluster.run(1000);
  redis = await RespClient.connect(cluster, 'a');
  t.equal(await redis.run('CONFIG', 'GET', 'cache-keys'), '["cache-keys", "1:* 0:page:*"]');
  t.matchStrict(await redis.lines(...policy), durable);
  await redis.run('SELECT', '1');
  t.matchStrict(await redis.lines(...policy), [/"allkeys-lru"/, /maxmemory_policy:allkeys-lru/, '+OK']);
  t.matchStrict(await redis.run('CONFIG', 'SET', 'maxmemory-policy', 'noeviction'), /^-ERR .* cache-keys/);
  t.matchStrict(await redis.run('CONFIG', 'SET', 'maxmemory', '2gb'), /^-ERR .*size=2gb/);
  await redis.run('CONFIG', 'SET', 'cache-keys', '1:*,volatile 1:page:*');
  t.matchStrict(await redis.lines(...policy), [/"volatile-lru"/, /maxmemory_policy:volatile-lru/, /^-ERR/]);
});
