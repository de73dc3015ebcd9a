/** What tombstone GC reads on nodes whose due index has no room for the tombstones. */
import t, { type Test } from 'tap';
import { loadKeyHasher } from '../../src/ring/hash.js';
import { slotOf } from '../../src/ring/slot.js';
import { DueIndex } from '../../src/storage/due/due-index.js';
import { Cluster } from '../support/cluster.js';
import { sampleOf } from '../support/long.js';

const MIB = 1024 * 1024;
const GRACE_MS = 4000;
/** Longer than the pause between two collections of a slot. */
const PAUSE_MS = 6000;
/** More keys than a slot's table holds in a shortage. */
const BATCH = 16;
const KEYS = await keysOfOneSlot(2000);

/** A slot of 2,000 keys is that of a store of eight million. */
async function keysOfOneSlot(count: number): Promise<string[]> {
  const hasher = await loadKeyHasher();
  const bytes = Buffer.alloc(50, 'k');
  const keys: string[] = [];
  for (let number = 0; keys.length < count; number++) {
    for (let digit = 0; digit < 7; digit++) bytes[digit] = 97 + ((number >>> (4 * digit)) & 15);
    hasher.hash(bytes);
    if (slotOf(hasher.hi) === 0) keys.push(bytes.toString());
  }
  return keys;
}

async function filled(t: Test, size: number, nodes: readonly string[]) {
  const options = { replicas: nodes.length, tombstoneGraceMs: GRACE_MS, memoryLimitBytes: 116 * MIB };
  const cluster = await Cluster.formed({ nodes, options });
  const client = cluster.client('a');
  const keys = KEYS.slice(0, size);
  for (let at = 0; at < size; at += 100)
    await cluster.until(Promise.all(keys.slice(at, at + 100).map((key) => client.set(key, 'v'))));
  const { fill } = DueIndex.prototype;
  const counts = { read: 0, deleted: 0 };
  // Every record that tombstone GC reads is offered to the index.
  DueIndex.prototype.fill = function (key, record) {
    counts.read++;
    fill.call(this, key, record);
  };
  t.teardown(() => {
    DueIndex.prototype.fill = fill;
  });
  const use = (name: string, mib: number) => {
    cluster.machine(name).memory.liveBytes = mib * MIB;
    return cluster.run(3500);
  };
  const deleteBatches = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const batch = keys.slice(counts.deleted, counts.deleted + BATCH);
      counts.deleted += BATCH;
      await cluster.until(Promise.all(batch.map((key) => client.delete(key))));
      await cluster.run(PAUSE_MS);
    }
    await cluster.run(2 * PAUSE_MS);
  };
  const tombstones = (name = 'a') =>
    keys.slice(0, counts.deleted).filter((key) => cluster.stored(name, key) !== undefined).length;
  return { cluster, counts, use, deleteBatches, tombstones };
}

// Each of two replicas is short in turn, so once the leader and once the other.
for (const [size, nodes, short] of sampleOf(
  [
    [200, ['a'], 'a'],
    [2000, ['a'], 'a'],
    [2000, ['a', 'b'], 'a'],
    [2000, ['a', 'b'], 'b'],
  ] as const,
  4,
)) {
  t.test(`reads per tombstone are bounded: ${size} keys on ${nodes}, ${short} is short`, async (t) => {
    const { counts, use, deleteBatches, tombstones } = await filled(t, size, nodes);
    await use(short, 97);
    await deleteBatches(1);
    t.equal(tombstones(short), 0, 'a slot that has not been collected for long is read at once');
    counts.read = 0;
    await deleteBatches(10);
    const collected = 10 * BATCH - tombstones(short);
    t.ok(tombstones(short) < size / 16, `${tombstones(short)} tombstones wait`);
    t.ok(counts.read > 0 && counts.read <= 16 * collected, `${counts.read} records read for ${collected}`);
  });
}

t.test('a few tombstones are collected after a while, or once the shortage ends', async (t) => {
  const { cluster, use, deleteBatches, tombstones } = await filled(t, 320, ['a']);
  await use('a', 97);
  await deleteBatches(2);
  t.equal(tombstones(), BATCH);
  await cluster.run(320 * 2000);
  t.equal(tombstones(), 0);
  await deleteBatches(1);
  t.equal(tombstones(), BATCH);
  await use('a', 50);
  t.equal(tombstones(), 0);
});
