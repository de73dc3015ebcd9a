/** Collecting tombstones: space comes back, deleted and expired keys do not. */
import t from 'tap';
import { SlotCollection } from '../../src/replication/tombstones/slot-collection.ts';
import type { Slot } from '../../src/ring/slot.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key-${i}`);
const GRACE_MS = 3000;
/** Enough for every slot to have had its turn. */
const A_WHILE_MS = 60_000;

function formed(nodes: readonly string[] = ['a', 'b', 'c']): Promise<Cluster> {
  return Cluster.formed({ nodes, options: { tombstoneGraceMs: GRACE_MS } });
}

/** Sets or deletes all keys at all replicas. */
async function write(cluster: Cluster, at: string, value: string | undefined, quorum = 3): Promise<void> {
  const client = cluster.client(at);
  const answers = KEYS.map((key) =>
    value === undefined ? client.delete(key, { quorum }) : client.set(key, value, { quorum }),
  );
  for (const answer of await cluster.until(Promise.all(answers))) t.equal(brief(answer), 'done');
}

/** How many records of the keys each node has stored, tombstones included. */
function storedCounts(cluster: Cluster): Record<string, number> {
  return Object.fromEntries(
    cluster.names.map((name) => [name, KEYS.filter((key) => cluster.stored(name, key) !== undefined).length]),
  );
}

async function readAll(cluster: Cluster, at: string): Promise<string[]> {
  const client = cluster.client(at);
  const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
  return [...new Set(answers.map(brief))];
}

t.test('deleted keys leave no trace on any replica, and can be set again', async (t) => {
  const cluster = await formed();
  await write(cluster, 'a', 'v');
  await write(cluster, 'b', undefined);
  t.strictSame(storedCounts(cluster), { a: 40, b: 40, c: 40 }, 'tombstones');
  await cluster.run(A_WHILE_MS);
  t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 });
  t.strictSame(await readAll(cluster, 'c'), ['absent']);
  await write(cluster, 'c', 'w');
  t.strictSame(await readAll(cluster, 'a'), ['w']);
});

t.test('nothing is collected while a replica is away, however long', async (t) => {
  const cluster = await formed();
  await write(cluster, 'a', 'v');
  cluster.crash('c');
  await cluster.run(1000);
  await write(cluster, 'a', undefined, 2);
  await cluster.run(A_WHILE_MS * 3);
  t.strictSame(storedCounts(cluster), { a: 40, b: 40, c: 40 });
  // It comes back with values that are long deleted, and is asked first.
  await cluster.until(cluster.start('c'));
  await cluster.linked();
  t.strictSame(await readAll(cluster, 'c'), ['absent']);
  await cluster.run(A_WHILE_MS);
  t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 });
  t.strictSame(await readAll(cluster, 'c'), ['absent']);
});

t.test('a tombstone that is younger than the grace stays', async (t) => {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: A_WHILE_MS } });
  await write(cluster, 'a', 'v');
  await write(cluster, 'a', undefined);
  await cluster.run(A_WHILE_MS - 5000);
  t.strictSame(storedCounts(cluster), { a: 40, b: 40, c: 40 });
});

t.test('a slot is read when something in it is old enough, not before', async (t) => {
  const cluster = await Cluster.formed({ options: { tombstoneGraceMs: A_WHILE_MS } });
  await write(cluster, 'a', 'v');
  await cluster.run(5000);
  const { promise } = SlotCollection.prototype;
  const reads: Slot[] = [];
  t.intercept(SlotCollection.prototype, 'promise', {
    value(this: SlotCollection, slots: readonly Slot[], horizon: number) {
      reads.push(...slots);
      return promise.call(this, slots, horizon);
    },
  });
  await write(cluster, 'a', undefined);
  await cluster.run(A_WHILE_MS - 5000);
  t.strictSame(reads, []);
  await cluster.run(A_WHILE_MS / 2);
  t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 });
  t.equal(reads.length, 3 * new Set(reads).size, 'by each replica once');
});

t.test('a clock that was hours ahead for a moment keeps no tombstones', async (t) => {
  const cluster = await formed();
  cluster.skew('c', 2 * 3_600_000);
  // Until it has stored how far it may go.
  await cluster.run(1000);
  await write(cluster, 'c', 'v');
  cluster.skew('c', 0);
  await cluster.run(1000);
  await write(cluster, 'a', undefined);
  await cluster.run(A_WHILE_MS);
  t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 });
  await write(cluster, 'b', 'w');
  t.strictSame(await readAll(cluster, 'c'), ['w']);
});

t.test('expired keys go without being read', async (t) => {
  const cluster = await formed();
  const client = cluster.client('a');
  const sets = KEYS.map((key) => client.set(key, 'v', { quorum: 3, ttlMs: 2000 }));
  await cluster.until(Promise.all(sets));
  t.strictSame(storedCounts(cluster), { a: 40, b: 40, c: 40 });
  await cluster.run(A_WHILE_MS);
  t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 });
});

t.test(
  'values that have expired give their space back while a replica is away; tombstones wait for it',
  async (t) => {
    const cluster = await formed();
    const client = cluster.client('a');
    const sets = KEYS.map((key) => client.set(key, 'v'.repeat(1000), { quorum: 3, ttlMs: 2000 }));
    await cluster.until(Promise.all(sets));
    cluster.crash('c');
    await cluster.run(A_WHILE_MS);
    t.strictSame(storedCounts(cluster), { a: 40, b: 40, c: 40 });
    const longest = (name: string) =>
      Math.max(...KEYS.map((key) => cluster.storedBytes(name, key)?.length ?? 0));
    t.ok(longest('a') < 100, `${longest('a')} bytes at a`);
    t.ok(longest('b') < 100, `${longest('b')} bytes at b`);
    await cluster.until(cluster.start('c'));
    await cluster.linked();
    t.strictSame(await readAll(cluster, 'c'), ['absent']);
    await cluster.run(A_WHILE_MS);
    t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 });
  },
);

t.test(
  'a replica that stops in the middle of a round: the rest goes later, and nothing comes back',
  async (t) => {
    for (let step = 0; step < 8; step++) {
      const cluster = await formed();
      await write(cluster, 'a', 'v');
      await write(cluster, 'a', undefined);
      await cluster.run(4000 + step * 250);
      cluster.crash('b');
      await cluster.run(3000);
      await cluster.until(cluster.start('b'));
      await cluster.run(A_WHILE_MS * 2);
      t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0 }, `step ${step}`);
      t.strictSame(await readAll(cluster, 'b'), ['absent'], `step ${step}`);
    }
  },
);

t.test('five nodes: every slot has a leader of its own', async (t) => {
  const cluster = await formed(['a', 'b', 'c', 'd', 'e']);
  await write(cluster, 'a', 'v');
  await write(cluster, 'd', undefined);
  await cluster.run(A_WHILE_MS * 2);
  t.strictSame(storedCounts(cluster), { a: 0, b: 0, c: 0, d: 0, e: 0 });
});

t.test(
  'a replica that has lost a part of its log gets back what is older than its last collection',
  async (t) => {
    const cluster = await Cluster.formed({ options: { tombstoneGraceMs: GRACE_MS, fsync: 'everysec' } });
    const client = cluster.client('a');
    const slotOf = (key: string): string => cluster.engineKey(key).subarray(0, 2).join();
    let beside = 0;
    while (slotOf(`${beside}`) !== slotOf('k')) beside++;
    for (const key of ['k', `${beside}`]) await cluster.until(client.set(key, 'v', { quorum: 3 }));
    await cluster.until(client.delete(`${beside}`, { quorum: 3 }));
    await cluster.run(A_WHILE_MS);
    t.strictSame(
      cluster.storedValues(`${beside}`),
      ['', '', ''],
      'a tombstone of the same slot was collected',
    );
    cluster.losePower('c');
    cluster.disk('c').edit(cluster.engineKey('k'), undefined);
    await cluster.until(cluster.start('c'));
    await cluster.run(A_WHILE_MS);
    t.strictSame(cluster.storedValues('k'), ['v', 'v', 'v']);
    t.equal((await cluster.status('c')).state, 'serving');
  },
);

t.test('a slot with an unreadable GC watermark recovers it from the peers', async (t) => {
  const cluster = await formed();
  await write(cluster, 'a', 'v');
  await write(cluster, 'b', undefined);
  await cluster.run(A_WHILE_MS);
  await cluster.stop('c');
  const disk = cluster.disk('c');
  const floor = [...disk.content.keys()].find((key) => key.startsWith('\xff\xfffloor-'))!;
  const stored = disk.content.get(floor);
  disk.edit(floor, new Uint8Array(0));
  await cluster.until(cluster.start('c'));
  const warning = cluster.log.find((line) => line.startsWith('c warn this node may have lost'));
  t.matchStrict(warning, /"slots":1}/, 'that slot only');
  await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
  await cluster.run(2000);
  t.strictSame(disk.content.get(floor), stored);
});
