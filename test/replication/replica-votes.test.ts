/** A replica's replies on non-voting slots, and for versions below the tombstone GC watermark. */
import t from 'tap';
import { NonVotingSlots } from '../../src/replication/replica/non-voting-slots.ts';
import { SLOT_COUNT, type Slot } from '../../src/ring/slot.ts';
import { SlotWatermarks } from '../../src/storage/due/slot-watermarks.ts';
import { engineKey } from '../../src/storage/keyspace.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { type ReplicaRig, replicaRig } from './replica-rig.ts';

const SLOT = 0 as Slot;

function record(time: number, value: string | undefined): Uint8Array {
  const bytes = new TextEncoder().encode(value ?? '');
  return encodeRecord({ time, node: 2, tombstone: value === undefined, expiryMs: 0, value: bytes }, 7);
}

async function applied(rig: ReplicaRig, bytes: Uint8Array, repair = false): Promise<string> {
  rig.replica.apply(rig.key('k'), new RecordRef().setWhole(bytes), repair, rig.client, 1);
  await rig.settle();
  return rig.client.take();
}

async function read(rig: ReplicaRig): Promise<string> {
  rig.replica.read(rig.key('k'), 0, 0, 0, rig.client, 1);
  await rig.settle();
  return rig.client.take();
}

function isStored(rig: ReplicaRig): boolean {
  return rig.disk.has(engineKey(SLOT, rig.key('k').key()));
}

t.test('a full replica without a vote takes a delete only for a key that it holds', async (t) => {
  const rig = await replicaRig();
  rig.votes.withhold('lost', [SLOT]);
  rig.replica.space.report('memory', 'short');
  t.equal(await applied(rig, record(10, undefined)), '1 refused NO_SPACE');
  t.equal(await applied(rig, record(10, undefined), true), '1 applied', 'a repair');
  t.equal(await applied(rig, record(11, undefined)), '1 unsure');
});

t.test('a non-voting replica stores writes but does not vouch for them', async (t) => {
  const rig = await replicaRig();
  rig.votes.withhold('lost', [SLOT]);
  t.equal(await read(rig), '1 refused SYNCING', 'not “absent”');
  t.equal(await applied(rig, record(10, 'a')), '1 unsure', 'a new write');
  t.equal(await applied(rig, record(10, 'a')), '1 unsure', 'the same again');
  t.equal(await applied(rig, record(9, 'z')), '1 unsure', 'an older one');
  t.equal(await applied(rig, record(12, 'b'), true), '1 applied existed', 'what syncing brings');
  t.equal(await applied(rig, record(11, 'x'), true), '1 stale 12.2', 'and what it brings too late');
  rig.votes.grant('lost', [SLOT]);
  t.equal(await read(rig), '1 record 12.2 b', 'it has taken all of it');
  t.equal(await applied(rig, record(13, 'c')), '1 applied existed');
});

t.test('a non-voting replica replies UNSURE only once the record is in its log', async (t) => {
  const rig = await replicaRig();
  rig.votes.withhold('lost', [SLOT]);
  const bytes = record(10, 'a');
  rig.replica.apply(rig.key('k'), new RecordRef().setWhole(bytes), false, rig.client, 1);
  t.equal(rig.client.take(), '');
  rig.fail();
  await rig.settle();
  t.equal(rig.client.take(), '1 lost');
});

t.test('a proposed GC watermark refuses old writes, but not repairs', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, 'a'));
  rig.gcWatermarks.propose(SLOT, 20);
  t.equal(await applied(rig, record(15, 'late')), '1 lost', 'neither accepted nor called overtaken');
  t.equal(await applied(rig, record(20, 'late')), '1 lost', 'the GC watermark itself');
  t.equal(await read(rig), '1 record 10.2 a');
  t.equal(await applied(rig, record(9, 'z')), '1 stale 10.2', 'what is held speaks for itself');
  t.equal(await applied(rig, record(10, 'a')), '1 applied');
  t.equal(await applied(rig, record(15, 'b'), true), '1 applied existed', 'a repair');
  t.equal(await applied(rig, record(21, 'c')), '1 applied existed', 'a version above it');
});

t.test('a repair below the GC watermark does not resurrect a missing key', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, undefined));
  t.equal(rig.replica.maintenance.dropTombstone(rig.key('k'), 10, 2), 0, 'its collection was not agreed');
  rig.gcWatermarks.collect(SLOT, 20);
  t.not(rig.replica.maintenance.dropTombstone(rig.key('k'), 10, 2), 0);
  t.equal(await read(rig), '1 same', 'nothing is held, before it is in the log and after');
  await rig.settle();
  t.notOk(isStored(rig));
  t.strictSame(rig.trees.counts(SLOT).tombstones, 0);
  t.equal(
    await applied(rig, record(5, 'zombie'), true),
    '1 refused STORAGE_FAILED',
    'an old value by any way',
  );
  t.equal(await applied(rig, record(5, 'zombie')), '1 lost');
  t.equal(await applied(rig, record(10, undefined), true), '1 applied', 'a tombstone does no harm');
  t.equal(await applied(rig, record(21, 'new')), '1 applied');
});

t.test('only the committed tombstone that was agreed on is dropped', async (t) => {
  const cases: [string, Uint8Array, number, boolean][] = [
    ['a tombstone up to the GC watermark', record(20, undefined), 20, true],
    ['a younger one', record(21, undefined), 21, false],
    ['another one than was agreed on', record(20, undefined), 19, false],
    ['a value', record(10, 'a'), 10, false],
  ];
  for (const [what, bytes, time, isDropped] of cases) {
    const rig = await replicaRig();
    rig.replica.apply(rig.key('k'), new RecordRef().setWhole(bytes), false, rig.client, 1);
    rig.gcWatermarks.collect(SLOT, 20);
    t.equal(rig.replica.maintenance.dropTombstone(rig.key('k'), time, 2), 0, `${what}, not in the log yet`);
    await rig.settle();
    t.equal(rig.replica.maintenance.dropTombstone(rig.key('k'), time, 2) > 0, isDropped, what);
  }
});

t.test('a key written again right after its tombstone was dropped keeps its record', async (t) => {
  for (const cacheBytes of [65536, 0]) {
    const rig = await replicaRig({ cacheBytes });
    await applied(rig, record(10, undefined));
    rig.gcWatermarks.collect(SLOT, 20);
    rig.replica.maintenance.dropTombstone(rig.key('k'), 10, 2);
    t.equal(await applied(rig, record(30, 'b')), '1 applied', 'it did not exist');
    t.equal(await read(rig), '1 record 30.2 b');
    t.ok(isStored(rig));
  }
});

t.test('a tombstone whose removal fails is served from the disk', async (t) => {
  const rig = await replicaRig();
  await applied(rig, record(10, undefined));
  rig.gcWatermarks.collect(SLOT, 20);
  rig.fail();
  rig.replica.maintenance.dropTombstone(rig.key('k'), 10, 2);
  await rig.settle();
  await rig.recover();
  // A batch that fails may be stored all the same.
  t.equal(await read(rig), isStored(rig) ? '1 record 10.2 ' : '1 same');
  t.notOk(rig.trees.isBuilt(SLOT), 'the tree is invalid');
});

t.test('no GC watermark changes in memory while the storage has failed', async (t) => {
  const { gcWatermarks, settle, fail } = await replicaRig();
  const slot = 7 as Slot;
  gcWatermarks.collect(slot, 1234);
  fail();
  await settle();
  gcWatermarks.reopen(slot);
  gcWatermarks.inherit(slot, 5678, { epoch: 3, horizon: 5000 });
  t.strictSame(
    [gcWatermarks.collected(slot), gcWatermarks.watermark(slot), gcWatermarks.exclusion(slot).epoch],
    [1234, 1234, 0],
  );
});

t.test('GC watermarks survive a restart, and only rise', async (t) => {
  const rig = await replicaRig();
  rig.gcWatermarks.collect(7 as Slot, 1234);
  await rig.settle();
  const gcWatermarks = new SlotWatermarks(rig.storage);
  await rig.clock.finish(gcWatermarks.load());
  t.strictSame(
    [gcWatermarks.collected(7), gcWatermarks.proposed(7), gcWatermarks.collected(8)],
    [1234, 1234, 0],
  );
  gcWatermarks.collect(7 as Slot, 1000);
  t.equal(gcWatermarks.collected(7), 1234);
});

t.test('non-voting slots are stored as one bit each', async (t) => {
  const slots = new NonVotingSlots();
  for (const slot of [0, 9, 9, SLOT_COUNT - 1]) slots.add(slot);
  slots.delete(4);
  t.strictSame([slots.count, slots.slots()], [3, [0, 9, SLOT_COUNT - 1]]);
  const again = new NonVotingSlots();
  again.add(5);
  t.ok(again.restore(slots.encode()));
  t.strictSame([again.count, again.slots()], [3, [0, 9, SLOT_COUNT - 1]]);
  t.notOk(again.restore(new Uint8Array(3)));
  for (const slot of again.slots()) again.delete(slot);
  t.equal(again.count, 0);
});
