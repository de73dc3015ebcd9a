/** What eviction must never delete. Each case also runs with a planted bug, which must lose keys. */

import t, { type Test } from 'tap';
import { CacheKeys } from '../../../../src/features/eviction/cache/cache-keys.ts';
import { Deletes } from '../../../../src/features/eviction/cache/deletes.ts';
import { Recency } from '../../../../src/features/eviction/cache/recency.ts';
import { ClusterSettings } from '../../../../src/service/system/cluster-settings.ts';
import { RecordSync } from '../../../../src/service/system/record-sync.ts';
import { Steps } from '../../../../src/transactions/protocol/steps.ts';
import { subscriber } from '../../../gateway/redis/pubsub-rig.ts';
import { RespClient } from '../../../support/resp-client.ts';
import { takeEvents } from '../../notify/events/rig.ts';
import { CacheCluster, named } from './cache-cluster.ts';

const OLD = named('c:old', 40);
/** Options of SET. Only the last kind of record needs an atomic delete. */
const KINDS = [[], ['EX', '1000'], ['NX', 'EX', '1000'], ['NX']];
const WITHOUT_TTL = OLD.filter((_, i) => !KINDS[i % KINDS.length]!.includes('EX'));
const OUTSIDE = ['b', 'c', 'c;', 'd'];
/** With the cluster's own records. */
const FULL_KEYS = 746;

function replace<T, K extends keyof T>(t: Test, target: T, name: K, replacement: T[K]): void {
  const original = target[name];
  target[name] = replacement;
  t.teardown(() => {
    target[name] = original;
  });
}

/** Node a is at its capacity, and the keys outside the cache are the oldest. */
async function fullCache(nodes = ['a']): Promise<CacheCluster> {
  const cache = await CacheCluster.start(nodes);
  for (const keys of [OUTSIDE, OLD, named('c:recent', 700)]) {
    await cache.send(
      keys.map((key, i) => ['SET', key, 'v', ...(keys === OLD ? KINDS[i % KINDS.length]! : [])]),
    );
    await cache.cluster.run(1000);
  }
  await cache.keepKeys(FULL_KEYS, ['a']);
  return cache;
}

async function overfill(cache: CacheCluster): Promise<void> {
  await cache.set(named('c:new', 30));
  await cache.cluster.run(2000);
}

/** Delays the calls of a method until the result is called. */
function hold<K extends string, T extends Record<K, (...args: never[]) => Promise<unknown>>>(
  t: Test,
  target: T,
  name: K,
): () => void {
  const original = target[name];
  let release = () => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  async function held(this: T, ...args: unknown[]) {
    await released;
    return Reflect.apply(original, this, args);
  }
  replace(t, target, name, held as unknown as T[K]);
  return release;
}

function check(name: string, plant: (t: Test) => void, lostKeys: (t: Test) => Promise<string[]>): void {
  t.test(name, async (t) => t.strictSame(await lostKeys(t), []));
  t.test(`${name}, but not with the planted bug`, async (t) => {
    plant(t);
    t.not((await lostKeys(t)).length, 0);
  });
}

check(
  'a value that is written while its delete is in flight survives',
  (t) => replace(t, Deletes.prototype, 'isUnchanged', () => true),
  async (t) => {
    const cache = await fullCache();
    const release = hold(t, Deletes.prototype, 'run');
    await overfill(cache);
    await cache.declare('');
    await cache.set(OLD, 'durable');
    release();
    await cache.cluster.run(2000);
    return cache.missing(OLD);
  },
);

check(
  'a key that is read after it became a candidate survives',
  (t) => replace(t, Recency.prototype, 'stillUnused', async (keys) => [...keys]),
  async (t) => {
    const cache = await fullCache();
    const release = hold(t, Recency.prototype, 'stillUnused');
    await overfill(cache);
    await cache.missing(OLD);
    release();
    await cache.cluster.run(2000);
    return cache.missing(OLD);
  },
);

check(
  'older keys next to the prefix survive',
  (t) => replace(t, CacheKeys, 'of', () => CacheKeys.parse('0:c*') as CacheKeys),
  async () => {
    const cache = await fullCache();
    await overfill(cache);
    return cache.missing(OUTSIDE);
  },
);

check(
  'a node that has not heard of a withdrawn declaration evicts nothing',
  (t) => replace(t, ClusterSettings.prototype, 'load', async () => {}),
  (t) => lostAfterUnheard(t, ''),
);

check(
  'a node that has not heard of `volatile` spares keys without a TTL',
  (t) => replace(t, CacheKeys.prototype, 'mayEvict', CacheKeys.prototype.has),
  async (t) => (await lostAfterUnheard(t, '0:c:*,volatile')).filter((key) => WITHOUT_TTL.includes(key)),
);

async function lostAfterUnheard(t: Test, patterns: string): Promise<string[]> {
  const cache = await fullCache(['a', 'b']);
  replace(t, RecordSync.prototype, 'onTick', () => {});
  replace(t, RecordSync.prototype, 'announce', async () => {});
  await cache.declare(patterns, 'b');
  await overfill(cache);
  return cache.missing(OLD);
}

check(
  'a key that a transaction has locked survives',
  (t) => replace(t, Deletes.prototype, 'isUnchanged', () => true),
  async (t) => {
    const cache = await fullCache();
    const { cluster } = cache;
    const release = hold(t, Deletes.prototype, 'run');
    await overfill(cache);
    const commit = hold(t, Steps.prototype, 'commit');
    const client = await RespClient.connect(cluster, 'a');
    const done = client.pipeline([['MULTI'], ...OLD.map((key) => ['APPEND', key, '+']), ['EXEC']]);
    await cluster.run(100);
    await cache.declare('');
    release();
    await cluster.run(100);
    commit();
    await cluster.until(done);
    const values = await cache.send(OLD.map((key) => ['GET', key]));
    return OLD.filter((_, i) => values[i] !== '"v+"');
  },
);

t.test('each eviction has one `evicted` event, and no other, although all replicas evict', async (t) => {
  const cache = await fullCache(['a', 'b', 'c']);
  await cache.keepKeys(FULL_KEYS);
  await cache.send([['CONFIG', 'SET', 'notify-keyspace-events', 'Egex']]);
  const listener = await subscriber(cache.cluster, 'a', 'PSUBSCRIBE __keyevent@*');
  await overfill(cache);
  const events = takeEvents(listener).sort();
  const missing = await cache.missing([...OLD, ...named('c:recent', 700)]);
  t.ok(missing.length >= 25);
  t.strictSame(
    events,
    missing.map((key) => `evicted ${key}`),
  );
  t.equal(cache.total('evicted'), missing.length);
  const [info] = await cache.send([['INFO', 'stats']]);
  t.equal(Number(/evicted_keys:(\d+)/.exec(info!)![1]), cache.status().eviction!.evicted);
});
