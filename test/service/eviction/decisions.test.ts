/** The declaration, the capacity and the sketch of eviction. */
import t from 'tap';
import { latin1Bytes } from '../../../src/base/bytes.js';
import { storedKey } from '../../../src/base/databases.js';
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { USERS_KEY } from '../../../src/base/system-keys.js';
import { KeyRef } from '../../../src/ring/key-ref.js';
import { CacheKeys } from '../../../src/service/eviction/cache-keys.js';
import { Capacity, type Pressure } from '../../../src/service/eviction/capacity.js';
import { STAMP_MS, UseSketch } from '../../../src/service/eviction/use-sketch.js';
import { Cluster } from '../../support/cluster.js';
import { RespClient } from '../../support/resp-client.js';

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
    '0:* '.repeat(65),
  ])
    t.type(CacheKeys.parse(text), 'string', text.slice(0, 20));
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
});
