/** Each replica's part in collecting tombstones: what goes is what all have agreed on, and nothing that arrived since. */
import t from 'tap';
import { DueWork, READS_PER_KEY_MAX } from '../../src/replication/tombstones/due-work.ts';
import { SlotCollection } from '../../src/replication/tombstones/slot-collection.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../src/ring/slot.ts';
import { Scheduler } from '../../src/scheduling/scheduler.ts';
import { encodeRecord } from '../../src/version/record.ts';
import { RecordRef } from '../../src/version/record-ref.ts';
import { EXPIRED_BIT } from '../../src/version/version.ts';
import { FLAG_VERSION_ONLY } from '../../src/wire/message-type.ts';
import { type ReplicaRig, replicaRig } from './replica-rig.ts';

const hasher = await loadKeyHasher();
const HORIZON = 20;
const NODE = 2;

function keyRef(text: string): KeyRef {
  const bytes = new TextEncoder().encode(text);
  hasher.hash(bytes);
  const key = new KeyRef();
  key.set(bytes, 0, bytes.length, hasher.hi, hasher.lo);
  return key;
}

const KEY = keyRef('k');
const SLOT = slotOf(KEY.hashHi) as Slot;

interface Part {
  readonly rig: ReplicaRig;
  readonly slots: SlotCollection;
  readonly scheduler: Scheduler;
}

async function part(isBuilt = true): Promise<Part> {
  const rig = await replicaRig();
  for (let slot = 0; slot < SLOT_COUNT && isBuilt; slot++) rig.trees.declareBuilt(slot);
  const parts = { ...rig, hasher, isSound: () => true, scheduler: new Scheduler(rig.clock, () => 0) };
  return {
    rig,
    scheduler: parts.scheduler,
    slots: new SlotCollection({ ...parts, work: new DueWork(parts) }),
  };
}

/** Stores a value, or a tombstone, as an exchange would bring it. */
async function store({ rig }: Part, time: number, node: number, value?: string): Promise<void> {
  const bytes = new TextEncoder().encode(value ?? '');
  const fields = { time, node, tombstone: value === undefined, expiryMs: 0, value: bytes };
  const record = encodeRecord(fields, KEY.hashLo);
  rig.replica.apply(KEY, new RecordRef().setWhole(record), true, rig.client, 1);
  await rig.settle();
  t.matchStrict(rig.client.take(), /applied/);
}

/** The version that is held, in words. */
async function held({ rig }: Part): Promise<string> {
  rig.replica.read(KEY, 0, 0, FLAG_VERSION_ONLY, rig.client, 1);
  await rig.settle();
  return rig.client.take();
}

/** `promise` and `collect` wait for the disk, which waits for the virtual clock. */
async function until<T>({ rig }: Part, promise: Promise<T>): Promise<T> {
  let isDone = false;
  const done = promise.finally(() => {
    isDone = true;
  });
  while (!isDone) await rig.settle();
  return done;
}

async function promised(one: Part): Promise<Uint8Array> {
  const [digest] = await until(one, one.slots.promise([SLOT], HORIZON));
  return digest!;
}

function collected(one: Part, digest: Uint8Array): Promise<number> {
  return until(one, one.slots.collect([SLOT], HORIZON, [digest]));
}

t.test('a tombstone that the digest covers is collected', async (t) => {
  const one = await part();
  await store(one, 10, NODE);
  t.equal(await collected(one, await promised(one)), 1);
  t.equal(await held(one), '1 same', 'nothing');
  t.equal(one.rig.gcWatermarks.collected(SLOT), HORIZON);
});

t.test('the expired form of a value that was agreed on stays until all have it', async (t) => {
  const one = await part();
  await store(one, 10, NODE, 'v');
  const digest = await promised(one);
  // A reader settles that the value has expired, with this replica and another, but not yet with the third.
  await store(one, 10, NODE | EXPIRED_BIT);
  t.equal(await collected(one, digest), 0);
  t.equal(await held(one), `1 version 10.${NODE | EXPIRED_BIT}`);
  t.equal(await collected(one, await promised(one)), 1, 'the next round');
});

t.test('a newer tombstone than the one that was agreed on stays', async (t) => {
  const one = await part();
  await store(one, 10, NODE);
  const digest = await promised(one);
  await store(one, HORIZON + 1, NODE);
  t.equal(await collected(one, digest), 0);
  t.equal(await held(one), `1 version ${HORIZON + 1}.${NODE}`);
});

t.test('a replica without a tree reads the slot, and gets the same digest', async (t) => {
  const [built, unbuilt] = [await part(), await part(false)];
  for (const one of [built, unbuilt]) await store(one, 10, NODE);
  const digest = await promised(built);
  t.strictSame(await promised(unbuilt), digest);
  t.equal(await collected(unbuilt, digest), 1);
});

t.test('a tombstone that never reached the disk is in no digest', async (t) => {
  const one = await part();
  const record = encodeRecord(
    { time: 10, node: NODE, tombstone: true, expiryMs: 0, value: new Uint8Array(0) },
    KEY.hashLo,
  );
  one.rig.fail();
  one.rig.replica.apply(KEY, new RecordRef().setWhole(record), true, one.rig.client, 1);
  await until(one, t.rejects(one.slots.promise([SLOT], HORIZON), { code: 'STORAGE_FAILED' }));
});

t.test('nothing is collected without a proposed watermark or a vote', async (t) => {
  const one = await part();
  await store(one, 10, NODE);
  const digest = await promised(one);
  one.rig.votes.withhold('lost', [SLOT]);
  t.equal(await collected(one, digest), 0, 'it has lost data since');
  one.rig.votes.grant('lost', [SLOT]);
  t.equal(
    await until(one, one.slots.collect([SLOT], HORIZON + 1, [digest])),
    0,
    'up to there it has not promised',
  );
  t.equal(await collected(one, digest), 1);
});

t.test('current deletes pay for reading their slots, so that a busy node keeps up with them', async (t) => {
  const one = await part();
  const { rig, scheduler } = one;
  const keys = Array.from({ length: 100 }, (_, i) => keyRef(`k${i}`));
  const fields = { time: 10, node: NODE, tombstone: true, expiryMs: 0, value: new Uint8Array(0) };
  for (const key of keys)
    rig.replica.apply(key, new RecordRef().setWhole(encodeRecord(fields, key.hashLo)), true, rig.client, 1);
  await rig.settle();
  const slots = [...new Set(keys.map((key) => slotOf(key.hashHi)))];
  const indexed = await until(one, one.slots.promise(slots, HORIZON));
  const read = () => {
    rig.dueIndex.forgetMemory();
    return until(one, one.slots.promise(slots, HORIZON));
  };
  t.strictSame(await read(), indexed);
  t.equal(scheduler.view().workMs.collection, 0, "nothing waits for the scheduler's share");
  for (let i = 0; i < READS_PER_KEY_MAX; i++) await read();
  t.ok(scheduler.view().workMs.collection > 0, 'until the credit is used up');
  t.equal(await until(one, one.slots.collect(slots, HORIZON, indexed as Uint8Array[])), keys.length);
});
