/** Tombstone GC and expiry read only the records that they remove, and keep up with writes. */
import t, { type Test } from 'tap';
import { Generation } from '../../src/storage/generation.ts';
import { RecordStore } from '../../src/storage/records/record-store.ts';
import { Cluster } from '../support/cluster.ts';

const GRACE_MS = 4000;
const LIVE = 500;

const keys = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}-${i}`);

async function setAll(cluster: Cluster, names: readonly string[], options: object = {}): Promise<void> {
  const client = cluster.client('a');
  await cluster.until(Promise.all(names.map((key) => client.set(key, 'v', { quorum: 3, ...options }))));
}

async function deleteAll(cluster: Cluster, names: readonly string[]): Promise<void> {
  const client = cluster.client('a');
  await cluster.until(Promise.all(names.map((key) => client.delete(key, { quorum: 3 }))));
}

async function loaded(): Promise<Cluster> {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: GRACE_MS } });
  await setAll(cluster, keys('live', LIVE));
  return cluster;
}

function stored(cluster: Cluster, names: readonly string[]): number {
  return cluster.names.flatMap((node) => names.filter((key) => cluster.stored(node, key) !== undefined))
    .length;
}

/** Counts the range reads of all nodes from now on. */
function rangeReads(t: Test): () => number {
  const iterations = t.capture(RecordStore.prototype, 'iterate', RecordStore.prototype.iterate);
  const scans = t.capture(Generation.prototype, 'scan', Generation.prototype.scan);
  return () => iterations.calls.length + scans.calls.length;
}

t.test('deleted and expired keys are removed without reading any slot', async (t) => {
  const cluster = await loaded();
  const reads = rangeReads(t);
  const [deleted, expiring] = [keys('deleted', 500), keys('expiring', 500)];
  await setAll(cluster, deleted);
  await deleteAll(cluster, deleted);
  await setAll(cluster, expiring, { ttlMs: 1000 });
  await cluster.run(3 * GRACE_MS);
  t.equal(stored(cluster, [...deleted, ...expiring]), 0);
  t.equal(stored(cluster, keys('live', LIVE)), 3 * LIVE);
  t.equal(reads(), 0);
});

t.test('a key that is written all the time does not keep its slot from being collected', async (t) => {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: GRACE_MS } });
  const slotOf = (key: string) => cluster.engineKey(key).subarray(0, 2).join();
  const beside = keys('k', 20_000).filter((key) => slotOf(key) === slotOf('hot'));
  await deleteAll(cluster, beside);
  t.ok(stored(cluster, beside) > 0);
  cluster.network.setDelay('a', 'c', [30, 30]);
  const client = cluster.client('a');
  // The log engine keeps deadlines in steps of 2 s.
  const endMs = cluster.clock.monotonicMs() + 3 * GRACE_MS;
  while (cluster.clock.monotonicMs() < endMs) {
    void client.set('hot', 'v');
    await cluster.run(10);
  }
  t.equal(stored(cluster, beside), 0);
});

for (const how of ['stop', 'crash'] as const) {
  t.test(`after a ${how}, a node finds the earlier keys by reading their slots once`, async (t) => {
    const cluster = await loaded();
    const [first, second] = [keys('brief', 200), keys('long', 200)];
    await setAll(cluster, first, { ttlMs: 20_000 });
    await setAll(cluster, second, { ttlMs: 40_000 });
    await cluster[how]('b');
    await cluster.until(cluster.start('b'));
    await cluster.run(15_000);
    const reads = rangeReads(t);
    await cluster.run(40_000);
    t.equal(stored(cluster, [...first, ...second]), 0);
    const slots = new Set([...first, ...second].map((key) => cluster.engineKey(key).subarray(0, 2).join()));
    t.equal(reads(), slots.size);
  });
}

t.test('with a replica down, expired keys leave the count within three seconds', async (t) => {
  const cluster = await loaded();
  const expiring = keys('expiring', 2000);
  await setAll(cluster, expiring, { ttlMs: 10_000 });
  cluster.crash('c');
  const reads = rangeReads(t);
  await cluster.run(13_000);
  for (const node of ['a', 'b'])
    t.ok(
      expiring.every((key) => cluster.stored(node, key)?.tombstone),
      node,
    );
  t.equal(reads(), 0);
});

t.test('large values expire a few at a time', async (t) => {
  const cluster = await Cluster.formed({ options: { cacheBytes: 0 } });
  const client = cluster.client('a');
  const large = keys('large', 150);
  const expiryMs = Math.round(cluster.clock.wallMs()) + 10_000;
  for (const key of large) await cluster.until(client.set(key, 'v'.repeat(100_000), { quorum: 3, expiryMs }));
  const { calls } = t.capture(RecordStore.prototype, 'warm', RecordStore.prototype.warm);
  await cluster.run(14_000);
  t.ok(large.every((key) => cluster.stored('b', key)?.tombstone));
  t.equal(Math.max(...calls.map(({ args }) => args[0].length)), 16);
});
