/** A deleted key stays deleted after its tombstone was collected, although a replica still holds the value. Virtual nodes with the log engine. */
import t, { type Test } from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { RecordApplier } from '../../src/replication/anti-entropy/record-applier.ts';
import { SlotCollection } from '../../src/replication/tombstones/slot-collection.ts';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { exclusionKey, floorKey, slotOfEngineKey } from '../../src/storage/keyspace.ts';
import { numberedKeys } from '../features/listing/ranges/rig.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../support/cluster.ts';
import { startAll } from '../support/copies.ts';
import { brief } from '../support/frame-client.ts';

const KEYS = numberedKeys('key', 20);
const FOUR_NODES = ['a', 'b', 'c', 'd'];
const KIB = 1024;
/** Longer than the interval between fsyncs, so that a power loss after it takes nothing. */
const FSYNCED_MS = 3000;

async function started({ options, ...more }: ClusterOptions = {}) {
  const cluster = await Cluster.formed({
    ...more,
    options: { tombstoneGraceMs: 4000, ...options },
  });
  const nodeOf = (name: string) => cluster.machine(name).node!;
  const hasLogged = (start: string) => cluster.log.some((line) => line.startsWith(start));
  const isRecovering = (name: string) => nodeOf(name).status().sync !== undefined;
  /** Without a value, it deletes the keys. */
  const write = async (value?: string, keys = KEYS) => {
    const client = cluster.client('a');
    const sent = keys.map((key) =>
      value === undefined ? client.delete(key, cluster.plainWrite('a')) : client.set(key, value),
    );
    for (const answer of await cluster.until(Promise.all(sent)))
      if (answer.kind !== 'done') throw new Error(JSON.stringify(answer));
    client.close();
    await cluster.run(100);
  };
  /** Unlike `eventually`, it stops at the first event after which the condition holds. */
  const runUntil = async (condition: () => boolean) => {
    await cluster.clock.runUntil(cluster.clock.monotonicMs() + 60_000, condition);
    if (!condition()) throw new Error(`never true: ${condition}`);
  };
  /** How many of the keys have a value on this node's disk. */
  const values = (name: string) =>
    KEYS.filter((key) => cluster.stored(name, key)?.tombstone === false).length;
  const recovered = async (...names: string[]) => {
    await cluster.eventually(() => !names.some(isRecovering));
    await cluster.run(100);
  };
  /** Fails the node's writes until one has hit the fault, and for `lingerMs` more. */
  const failDisk = async (name: string, lingerMs = 0) => {
    cluster.disk(name).failure = 'input/output error';
    await runUntil(() => hasLogged(`${name} error storage failed`));
    if (lingerMs > 0) await cluster.run(lingerMs);
    cluster.disk(name).failure = undefined;
  };
  const restartCleanly = async (name: string) => {
    await cluster.stop(name);
    await startAll(cluster, [name]);
    await cluster.linked();
  };
  return {
    cluster,
    nodeOf,
    hasLogged,
    isRecovering,
    write,
    runUntil,
    values,
    recovered,
    failDisk,
    restartCleanly,
    /** How many of the keys are in a slot for which the node has stored this metadata. */
    covered: (name: string, metadataKey: typeof floorKey) =>
      KEYS.filter((key) => cluster.disk(name).has(metadataKey(slotOfEngineKey(cluster.engineKey(key)))))
        .length,
    /** Waits until these nodes have collected the tombstones. */
    collected: (names = cluster.names) =>
      cluster.eventually(
        () => KEYS.every((key) => cluster.storedValues(key, names).join('') === ''),
        200_000,
      ),
    /** @returns a function that stops the node, and starts it from a copy of its present disk. */
    async snapshot(name: string) {
      await cluster.stop(name);
      const putBack = cluster.disk(name).copy();
      await startAll(cluster, [name]);
      await cluster.linked();
      return async () => {
        if (cluster.isRunning(name)) await cluster.stop(name);
        putBack();
        await cluster.until(cluster.machine(name).start({ restored: true }));
      };
    },
    /** Call it when a recovery has just begun. It writes nothing until earlier requests have timed out. */
    async failFirstCopy(t: Test, name: string) {
      await cluster.run(REQUEST_TIMEOUT_MS_MAX - 1000);
      await failDisk(name, 200);
      t.ok(isRecovering(name), 'the disk has failed during the recovery');
    },
    setWeight: async (t: Test, name: string, weight: number) =>
      t.equal(await cluster.change('a', 'weight', { name, weight }), 'done'),
    async assertDeleted(t: Test) {
      const client = cluster.client('a');
      const answers = await cluster.until(Promise.all(KEYS.map((key) => client.get(key))));
      t.strictSame(new Set(answers.map(brief)), new Set(['absent']), 'reads find no key');
      t.strictSame(cluster.names.filter(values), [], 'no node stores a deleted value');
    },
  };
}

/** All tombstones are collected, and `restore` starts `c` from a copy that holds the values. */
async function withOldCopy(options?: ClusterOptions) {
  const rig = await started(options);
  await rig.write('old');
  const restore = await rig.snapshot('c');
  await rig.write();
  await rig.collected();
  return { ...rig, restore };
}

t.test('a restored node drops deleted values although its disk fails during the recovery', async (t) => {
  const { restore, failFirstCopy, values, recovered, assertDeleted } = await withOldCopy();
  await restore();
  t.equal(values('c'), KEYS.length);
  await failFirstCopy(t, 'c');
  await recovered('c');
  await assertDeleted(t);
});

t.test(
  'a node that regains unpurged slots drops deleted values although its disk fails at the cutover',
  async (t) => {
    const rig = await started({ nodes: FOUR_NODES });
    const { cluster, nodeOf, runUntil } = rig;
    const { weight } = nodeOf('a').config!.members[0]!;
    await rig.write('old');
    await rig.setWeight(t, 'd', 0);
    await runUntil(() => nodeOf('a').config!.move !== undefined);
    await runUntil(() => nodeOf('a').config!.move === undefined);
    cluster.crash('d');
    await rig.write();
    await rig.collected(['a', 'b', 'c']);
    await rig.setWeight(t, 'd', weight);
    await runUntil(() => nodeOf('a').config!.move !== undefined);
    const { epoch } = nodeOf('a').config!;
    const starting = cluster.start('d');
    await runUntil(() => {
      const { config } = nodeOf('d');
      return config !== undefined && config.epoch > epoch && (config.move?.moved ?? 0) !== 0;
    });
    t.ok(rig.values('d') > 0, 'd holds deleted values at the cutover');
    await rig.failDisk('d', 200);
    await cluster.until(starting);
    await cluster.settled();
    await rig.assertDeleted(t);
  },
);

t.test('a GC round that is repeated after a failed batch stores the collected time', async (t) => {
  // With this grace period, a step of the horizon outlasts the pause between two rounds.
  const graceMs = 60_000;
  const rig = await started({ options: { tombstoneGraceMs: graceMs } });
  await rig.write('old');
  const restore = await rig.snapshot('c');
  // The horizon rises in steps. With this delay, two rounds within one step collect all tombstones.
  await rig.cluster.run(5000);
  await rig.write();
  const horizons = new Set<number>();
  const { collect } = SlotCollection.prototype;
  t.teardown(
    patch(SlotCollection.prototype, {
      collect(slots, horizon, digests) {
        if (horizons.size === 0) rig.cluster.disk('b').failure = 'input/output error';
        horizons.add(horizon);
        return collect.call(this, slots, horizon, digests);
      },
    }),
  );
  await rig.cluster.run(graceMs / 2);
  await rig.runUntil(() => rig.hasLogged('b error storage failed'));
  rig.cluster.disk('b').failure = undefined;
  await rig.collected();
  t.equal(horizons.size, 1, 'the round was repeated with the same horizon');
  await rig.restartCleanly('b');
  t.equal(rig.covered('b', floorKey), KEYS.length);
  await restore();
  await rig.recovered('c');
  await rig.assertDeleted(t);
});

for (const [whose, part] of [
  ['another slot', 'key'],
  ['the slot', 'key'],
  ['the slot', 'value'],
] as const)
  t.test(
    `a failed GC round leaves no time in memory, although the stored time of ${whose} has a corrupt ${part}`,
    async (t) => {
      const rig = await started();
      const { cluster } = rig;
      const [key, other] = KEYS as [string, string];
      const [slot, otherSlot] = [key, other].map((each) => slotOfEngineKey(cluster.engineKey(each)));
      const disk = cluster.disk('b');
      const collected = () => cluster.machine('b').parts!.gcWatermarks.collected(slot!);
      await rig.write(undefined, [key, other]);
      await rig.collected();
      // In a closed file, the damage costs no other entry.
      await rig.restartCleanly('b');
      const stored = collected();
      disk.rot(floorKey(whose === 'the slot' ? slot! : otherSlot!), part);
      const { gcWatermarks } = cluster.machine('b').parts!;
      const collect = gcWatermarks.collect.bind(gcWatermarks);
      let failed = 0;
      gcWatermarks.collect = (slot, time) => {
        if (failed === 0) [failed, disk.failure] = [time, 'input/output error'];
        return collect(slot, time);
      };
      await rig.write(undefined, [key]);
      await rig.runUntil(() => rig.hasLogged('b error storage failed'));
      disk.failure = undefined;
      await rig.runUntil(() => rig.hasLogged('b info storage reopened'));
      t.ok(failed > stored);
      t.equal(collected(), whose === 'the slot' ? 0 : stored);
      // The engine itself reports a nameless metadata entry as a loss in all slots.
      t.equal(rig.nodeOf('b').gauges()!.slotsWithoutVote, part === 'key' ? SLOT_COUNT : 1);
      await rig.recovered('b');
      await rig.collected();
      await rig.restartCleanly('b');
      t.ok(collected() >= failed, 'a later round has stored the time');
      t.strictSame(cluster.machine('b').parts!.gcWatermarks.unreadable, [], 'the corrupt entry is gone');
    },
  );

t.test('a node refuses deleted values after a recovery in which a batch has failed', async (t) => {
  const rig = await withOldCopy({ options: { fsync: 'everysec' } });
  rig.cluster.losePower('b');
  await startAll(rig.cluster, ['b']);
  await rig.failFirstCopy(t, 'b');
  await rig.recovered('b');
  await rig.restore();
  t.equal(rig.values('c'), KEYS.length);
  await rig.cluster.eventually(() => rig.values('c') === 0);
  t.equal(rig.values('b'), 0, 'b has accepted none from the restored node');
  await rig.recovered('c');
  await rig.assertDeleted(t);
});

t.test('a new owner stores the collected times although a batch of its catch-up fails', async (t) => {
  const rig = await withOldCopy();
  const { cluster, nodeOf } = rig;
  cluster.add('d');
  const starting = cluster.start('d');
  await rig.runUntil(() => (nodeOf('d').config?.move?.moved ?? 0) !== 0);
  t.equal(rig.covered('d', floorKey), 0, 'the catch-up is still to come');
  await rig.failDisk('d');
  await cluster.until(starting);
  await cluster.settled();
  await rig.restartCleanly('d');
  const covered = rig.covered('d', floorKey);
  // Another write shows which of the keys belong to d.
  await rig.write('new');
  t.ok(rig.values('d') > 0);
  t.equal(covered, rig.values('d'));
});

t.test('a recovering node stores the exclusions of an excused member although a batch fails', async (t) => {
  const rig = await started({
    nodes: ['b', 'a', 'c', 'd', 'e'],
    options: { replicas: 5, excuseAfterMs: 5000, excuseAboveBytes: 0 },
  });
  const { cluster } = rig;
  await rig.write('old');
  await cluster.stop('e');
  await rig.write();
  await rig.collected(FOUR_NODES);
  cluster.loseDisk('b');
  const starting = cluster.start('b');
  await rig.runUntil(() => rig.covered('b', exclusionKey) > 0);
  t.ok(rig.covered('b', exclusionKey) < KEYS.length, 'further exclusions are still to come');
  await rig.failDisk('b', 200);
  await cluster.until(starting);
  await rig.recovered('b');
  await rig.restartCleanly('b');
  t.equal(rig.covered('b', exclusionKey), KEYS.length);
  // Slow fsyncs make b the first peer with e's new configuration, and so the source of its resync.
  for (const name of ['a', 'c', 'd']) cluster.disk(name).syncMs = 30;
  t.equal(rig.values('e'), KEYS.length);
  await startAll(cluster, ['e']);
  await cluster.eventually(() =>
    rig
      .nodeOf('a')
      .status()
      .members!.every(({ absence }) => absence === undefined),
  );
  await rig.recovered('e');
  await rig.assertDeleted(t);
});

t.test('a restore after a power outage of all nodes brings no deleted key back', async (t) => {
  const { cluster, restore, isRecovering, recovered, values, assertDeleted } = await withOldCopy({
    options: { fsync: 'everysec' },
  });
  await cluster.run(FSYNCED_MS);
  for (const name of cluster.names) cluster.losePower(name);
  await startAll(cluster, cluster.names);
  t.ok(cluster.names.every(isRecovering));
  await recovered(...cluster.names);
  await restore();
  t.equal(values('c'), KEYS.length);
  await recovered('c');
  await assertDeleted(t);
});

t.test('a restore while the other nodes recover from a power loss brings no deleted key back', async (t) => {
  const { cluster, restore, isRecovering, recovered, values, assertDeleted } = await withOldCopy({
    options: { fsync: 'everysec' },
  });
  await cluster.run(FSYNCED_MS);
  await cluster.stop('c');
  for (const name of ['a', 'b']) cluster.losePower(name);
  const starting = ['a', 'b'].map((name) => cluster.start(name));
  await restore();
  await cluster.until(Promise.all(starting));
  t.ok(cluster.names.every(isRecovering));
  t.equal(values('c'), KEYS.length);
  await recovered(...cluster.names);
  await assertDeleted(t);
});

/** The keys were deleted twice. `toTombstones` restores a node to the first delete, and `toValues` restores `c` to the write after it. */
async function deletedTwice(name: string) {
  const rig = await started();
  await rig.write('first');
  await rig.write();
  const toTombstones = await rig.snapshot(name);
  await rig.write('second');
  const toValues = await rig.snapshot('c');
  await rig.write();
  await rig.collected();
  return { ...rig, toTombstones, toValues };
}

t.test('a deleted value does not replace an older tombstone on another restored node', async (t) => {
  const { cluster, toTombstones, toValues, recovered, assertDeleted } = await deletedTwice('b');
  await cluster.stop('c');
  await toTombstones();
  await toValues();
  t.strictSame(cluster.storedValues(KEYS[0]!, ['b', 'c']), ['-', 'second']);
  await recovered('b', 'c');
  await assertDeleted(t);
});

t.test(
  'a deleted value does not replace an older tombstone that an earlier restore has spread',
  async (t) => {
    const { cluster, toTombstones, toValues, values, recovered, assertDeleted } = await deletedTwice('c');
    await toTombstones();
    await cluster.eventually(() =>
      KEYS.some((key) => cluster.storedValues(key, ['a', 'b']).join('') === '--'),
    );
    await toValues();
    t.equal(values('c'), KEYS.length);
    await recovered('c');
    await assertDeleted(t);
  },
);

t.test('a restored node whose disk is full of deleted values recovers', async (t) => {
  const rig = await started();
  const { cluster } = rig;
  const value = 'x'.repeat(40 * KIB);
  // So many that each step of the recovery meets one, which the full disk refuses.
  const live = numberedKeys('live', 150);
  await rig.write(value);
  const restore = await rig.snapshot('c');
  const disk = cluster.disk('c');
  const copyBytes = disk.usedBytes;
  await rig.write();
  await rig.collected();
  await rig.write('v', live);
  await cluster.stop('c');
  // The copy leaves less free space than the reserve, which is an eighth of the disk.
  disk.limitTo(Math.ceil(copyBytes * 1.1));
  await restore();
  await rig.recovered('c');
  t.ok(rig.hasLogged('c warn refusing new data'), 'the disk was full');
  t.ok(live.every((key) => cluster.stored('c', key) !== undefined));
  await rig.assertDeleted(t);
});

t.test('a recovery ends although a source holds deleted values, and stores none of them', async (t) => {
  const { cluster, write, collected, covered, recovered, values } = await started();
  await write('old');
  const records = KEYS.map((key) => cluster.storedBytes('b', key)!);
  await write();
  await collected();
  cluster.loseDisk('c');
  await startAll(cluster, ['c']);
  // A graceful shutdown would store Merkle trees that lack these records.
  cluster.crash('b');
  for (const [i, key] of KEYS.entries()) cluster.putStored('b', key, records[i]!);
  // Once c has the collected times of a, it refuses the values of b.
  await cluster.eventually(() => covered('c', floorKey) === KEYS.length);
  let copied = 0;
  const { apply } = RecordApplier.prototype;
  t.teardown(
    patch(RecordApplier.prototype, {
      apply(records, options) {
        if (options.task === 'rebuild' && options.sender === 'b') copied += records.length;
        return apply.call(this, records, options);
      },
    }),
  );
  await startAll(cluster, ['b']);
  await recovered('c');
  t.equal(copied, KEYS.length, 'the recovery has fetched the values');
  t.strictSame(cluster.names.map(values), [0, KEYS.length, 0]);
});
