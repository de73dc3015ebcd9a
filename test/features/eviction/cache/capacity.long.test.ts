/** How much a cluster evicts, and which keys. */
import t, { type Test } from 'tap';
import { evictionLine, isEvicting } from '../../../../src/monitoring/eviction-status.ts';
import { CacheCluster, GRACE_MS, MIB, named } from './cache-cluster.ts';

const THREE = ['a', 'b', 'c'];

function within(t: Test, what: string, value: number, min: number, max: number): void {
  t.ok(value >= min && value <= max, `${what}: ${value}, expected ${min} to ${max}`);
}

t.test(
  'a cache that receives five times its capacity refuses no write, and keeps its hot keys and all others',
  async (t) => {
    const cache = await CacheCluster.start(THREE, 4 * MIB);
    const { cluster } = cache;
    const value = 'v'.repeat(8000);
    const [hot, native, others] = [named('c:hot', 15), named('c:native', 15), ['c', 'c;', 'b:1']];
    await cache.set([...hot, ...native, ...others], value);
    await cache.send([['SET', 'ttl', 'v', 'EX', '9000']]);
    await cache.send([
      ['SELECT', '1'],
      ['SET', 'c:1', 'v'],
      ['SELECT', '0'],
    ]);
    const client = cluster.client('c');
    const warnings = new Set<string>();
    for (let step = 0; step < 150; step++) {
      await cache.set(named('c:cold', 11, step * 11), value, THREE[step % 2]);
      await cluster.run(1000);
      if (step % 8 !== 0) continue;
      await cache.missing(hot, 'b');
      await cluster.until(Promise.all(native.map((key) => client.get(key))));
      for (const line of cache.warnings()) warnings.add(line);
    }
    t.strictSame([cache.errors, [...warnings]], [[], []]);
    t.strictSame(
      await cache.missing([...hot, ...native, ...others, 'ttl', ...named('c:cold', 100, 1550)]),
      [],
    );
    const evicted = (await cache.missing(named('c:cold', 1650))).length;
    t.equal(cache.total('evicted'), evicted);
    within(t, 'cold keys kept', 1650 - evicted, 260, 320);

    t.equal(
      (
        await cache.send([
          ['SELECT', '1'],
          ['GET', 'c:1'],
        ])
      )[1],
      '"v"',
    );
  },
);

t.test(
  'large collections are evicted whole, and their pages count as free before they are swept',
  async (t) => {
    const cache = await CacheCluster.start(['a'], 16 * MIB);
    const fields = named('f', 200).flatMap((field) => [field, 'v'.repeat(500)]);
    const keys = named('c:', 160);
    let least = Infinity;
    for (const [i, key] of keys.entries()) {
      await cache.send([['HSET', key, ...fields]]);
      await cache.cluster.run(400);
      if (cache.total('evicted') > 0) least = Math.min(least, i + 1 - cache.total('evicted'));
    }
    t.strictSame(cache.errors, []);
    within(t, 'fewest collections kept', least, 80, 100);
    const lengths = await cache.send(keys.map((key) => ['HLEN', key]));
    t.strictSame([...new Set(lengths)], [':0', ':200']);
  },
);

t.test('near the memory limit, each new key costs one old key, except while a replica is down', async (t) => {
  const cache = await CacheCluster.start(THREE);
  const { cluster } = cache;
  let written = 0;
  const write = async (steps: number) => {
    for (let i = 0; i < steps; i++, written += 20) {
      await cache.set(named('c:', 20, written));
      await cluster.run(500);
    }
    await cluster.run(1000);
  };
  await cache.set(named('c:old', 2000));
  await cache.keepKeys(2000);
  t.strictSame([cache.status().eviction!.state, cache.warnings()], ['evicting', []]);
  await write(15);
  t.matchStrict(evictionLine(cache.status()), /^evicting at the memory limit, \d+ keys evicted(;|$)/);
  await cluster.run(2 * GRACE_MS);
  t.matchStrict(
    evictionLine(cache.status()),
    /^idle near the memory limit, \d+ keys evicted, the last \d+ s ago$/,
  );
  t.strictSame([cache.status().eviction!.state, isEvicting(cache.status())], ['evicting', false]);
  t.strictSame(cache.status().eviction!.patterns, ['0:c:*']);
  within(t, 'evicted for 300 new keys', cache.total('evicted'), 290, 350);
  within(t, 'deletes in vain', cache.total('spared'), 0, 100);
  t.strictSame(await cache.missing(named('c:', 300)), []);

  cluster.crash('c');
  await cluster.run(6000);
  const before = cache.total('evicted');
  await write(10);
  t.equal(cache.total('evicted'), before);
  t.matchStrict(cache.warnings(), [/low on memory/, /eviction is paused/, /hints .* wait for c/]);

  await cache.keepKeys(2200, ['c']);
  await cache.keepKeys(10_000, ['a', 'b']);
  await cluster.restart('c');
  await cluster.run(10_000);
  await write(5);
  within(t, 'evicted by the restarted node alone', cache.status('c').eviction!.evicted, 90, 120);
  t.strictSame(cache.errors, []);
});

t.test('whole leaves of hot keys survive, and keys outside the cache are never examined', async (t) => {
  const cache = await CacheCluster.start(['a']);
  const long = (keys: string[]) => keys.map((key) => key.padEnd(200, 'x'));
  const [hot, others] = [long(named('c:hot', 500)), long(named('d:', 800))];
  await cache.set([...hot, ...long(named('c:old', 500)), ...others]);
  await cache.keepKeys(1805);
  await cache.missing(hot);
  await cache.cluster.run(1000);
  await cache.set(named('c:new', 250));
  await cache.cluster.run(3000);
  within(t, 'evicted', cache.total('evicted'), 240, 270);
  t.strictSame(await cache.missing(hot), []);

  for (let at = 0; at < 1050; at += 150) {
    await cache.cluster.run(2 * GRACE_MS);
    await cache.set(named('e:', 150, at));
  }
  await cache.cluster.run(15_000);
  t.equal(cache.total('evicted'), 1250, 'other keys have displaced the whole cache');
  const examined = cache.total('examined');
  await cache.cluster.run(3000);
  t.equal(cache.total('examined'), examined);
  t.matchStrict(cache.warnings(), [
    /nothing is left to evict at the memory limit: delete keys that cannot be evicted/,
  ]);
  t.strictSame(await cache.missing(others), []);
});

t.test(
  'evicting values that are smaller than their tombstones does not call for more evictions',
  async (t) => {
    const cache = await CacheCluster.start(['a'], 8 * MIB);
    await cache.set(named('c:', 1500));
    for (const key of named('d:', 350)) await cache.set([key], 'v'.repeat(16_000));
    await cache.cluster.run(6000);
    await cache.set(named('c:', 200, 1500));
    // The first collection in each slot stores a watermark, which at this scale would count. It comes a grace period after the first writes.
    await cache.cluster.run(GRACE_MS / 2);
    // Sizes this small are rough estimates, which may cost two more rounds.
    within(t, 'evicted for 200 new keys', cache.total('evicted'), 100, 200 + 2 * 128);
  },
);

t.test('a declaration on a full disk makes room, and keeps most keys', async (t) => {
  const cache = await CacheCluster.start(['a'], 8 * MIB);
  await cache.declare('');
  let written = 0;
  for (; cache.errors.length === 0; written++) await cache.set([`c:${written}`], 'v'.repeat(16_000));
  await cache.cluster.run(10_000);
  t.equal(cache.total('evicted'), 0);
  await cache.declare('0:*');
  await cache.cluster.run(6 * GRACE_MS);
  t.strictSame(await cache.send([['SET', 'c:new', 'v']]), ['+OK']);
  within(t, 'evicted', cache.total('evicted'), written / 10, written / 4);
});

t.test('a cache that is full before a replica goes down evicts again after the excusal', async (t) => {
  const cache = await CacheCluster.start(['a', 'b', 'c']);
  const { cluster } = cache;
  await cache.set(named('c:', 800));
  await cache.declare('');
  await cache.keepKeys(630);
  cluster.crash('c');
  await cluster.run(6000);
  await cache.declare('0:c:*');
  await cluster.run(45_000);
  await cache.set(['c:new']);
  t.matchStrict(cache.errors, [/^-OOM/]);
  t.hasStrict(cache.status(), {
    eviction: { state: 'paused' },
    tombstones: { waiting: 0 },
  });
  await cluster.run(30_000);
  t.ok(cache.total('evicted') > 0);
});

t.test('eviction follows a changed limit, and ignores garbage', async (t) => {
  const cache = await CacheCluster.start(['a']);
  const { memory } = cache.cluster.machine('a');
  await cache.set(named('c:', 800));
  memory.garbageBytes = 118 * MIB;
  await cache.cluster.run(6000);
  t.strictSame([cache.total('evicted'), memory.garbageBytes], [0, 0]);
  await cache.keepKeys(700);
  within(t, 'evicted', cache.total('evicted'), 100, 120);
  await cache.keepKeys(1000);
  t.equal(cache.status().eviction!.state, 'idle');
});
