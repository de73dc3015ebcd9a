import t from 'tap';
import { packKeyedRecords, packSlots, packVersions } from '../../../src/replication/anti-entropy/packed.ts';
import {
  RECORDS,
  RECORDS_PUSH,
  TREE_DIGEST,
  TREE_KEYS,
  TREE_LEAVES,
} from '../../../src/replication/anti-entropy/rpcs.ts';
import type { Slot } from '../../../src/ring/slot.ts';
import { encodeRecord } from '../../../src/version/record.ts';
import type { Body } from '../../../src/wire/body.ts';
import { fc } from '../../support/fast-check.ts';
import { longTest } from '../../support/long-test.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { ALL_SLOTS, engineKeyOf, refOf, Side, slotOfKey } from './anti-entropy-rig.ts';

const keysOf = (howMany: number) => Array.from({ length: howMany }, (_, i) => `key-${i}`);

async function pair(): Promise<[Side, Side, () => Promise<void>]> {
  const clock = new VirtualClock();
  const here = await Side.open('here', clock);
  const there = await Side.open('there', clock);
  return [here, there, () => clock.advanceAsync(50)];
}

t.test('after a two-way exchange, both replicas have the newest version of each key', async () => {
  const time = fc.nat(3);
  const side = fc.array(time, { minLength: 12, maxLength: 12 });
  await fc.assert(
    fc.property(side, side, fc.boolean(), fc.boolean(), async (ours, theirs, isBuilt, isBuiltThere) => {
      const [here, there, settle] = await pair();
      const keys = keysOf(12);
      for (const [i, key] of keys.entries()) {
        if (ours[i]! > 0) here.put(key, ours[i]!, ours[i] === 2 ? undefined : 'v');
        if (theirs[i]! > 0) there.put(key, theirs[i]!, theirs[i] === 2 ? undefined : 'v');
      }
      if (!isBuilt) here.trees.forgetMemory();
      if (!isBuiltThere) there.trees.forgetMemory();
      await settle();
      const result = await here.exchange(there, { unbuilt: 'list' });
      const newest = ours.map((each, i) => Math.max(each, theirs[i]!));
      const moved = ours.filter((each, i) => each !== theirs[i]).length;
      return (
        result.problem === undefined &&
        result.completed.length === ALL_SLOTS.length &&
        result.keysFetched + result.keysSent === moved &&
        here.times(keys).join() === newest.join() &&
        there.times(keys).join() === newest.join()
      );
    }),
    { numRuns: 40 },
  );
});

t.test('equal replicas exchange one request and no records', async (t) => {
  const [here, there, settle] = await pair();
  for (const key of keysOf(200)) for (const side of [here, there]) side.put(key, 5);
  await settle();
  const result = await here.exchange(there);
  t.strictSame(there.asked, ['TREE_DIGEST']);
  t.ok(result.bytesMoved < 100);
  t.matchStrict(result, { slotsCompared: 4096, slotsDiffering: 0, keysFetched: 0, keysSent: 0 });
  t.equal(result.completed.length, 4096);
});

t.test('only what differs is moved, and a second exchange moves nothing', async (t) => {
  const [here, there, settle] = await pair();
  const keys = keysOf(500);
  for (const key of keys) for (const side of [here, there]) side.put(key, 5);
  for (const key of keys.slice(0, 20)) there.put(key, 6);
  for (const key of keys.slice(20, 50)) here.put(key, 7);
  await settle();
  t.matchStrict(await here.exchange(there), {
    keysFetched: 20,
    keysSent: 30,
    suspect: { length: 0 },
    failed: { length: 0 },
  });
  t.strictSame(here.times(keys), there.times(keys));
  there.asked = [];
  t.matchStrict(await here.exchange(there), { keysFetched: 0, keysSent: 0, slotsDiffering: 0 });
  t.strictSame(there.asked, ['TREE_DIGEST']);
});

longTest('two peers that repair a third from opposite ends do not duplicate work', async (t) => {
  const clock = new VirtualClock();
  const behind = await Side.open('behind', clock);
  const helpers = [await Side.open('one', clock), await Side.open('two', clock)];
  const keys = keysOf(4000);
  for (const key of keys) for (const helper of helpers) helper.put(key, 5);
  await clock.advanceAsync(50);
  const running = Promise.all(helpers.map((helper, i) => helper.begin(behind, { startAt: i / 2 })));
  let results: Awaited<typeof running> | undefined;
  void running.then((done) => {
    results = done;
  });
  for (let i = 0; results === undefined && i < 60_000; i++) await clock.advanceAsync(1);
  const sent = results!.reduce((sum, { keysSent }) => sum + keysSent, 0);
  t.ok(sent >= 4000 && sent < 4400, `${sent} keys sent`);
  for (const { completed } of results!) t.equal(completed.length, 4096);
  t.strictSame(behind.times(keys), helpers[0]!.times(keys));
});

t.test('a one-way exchange changes only one replica', async (t) => {
  for (const [direction, fetched, sent] of [
    ['pull', 1, 0],
    ['push', 0, 1],
  ] as const) {
    const [here, there, settle] = await pair();
    here.put('mine', 5);
    there.put('theirs', 5);
    await settle();
    const result = await here.exchange(there, { direction });
    t.matchStrict(result, { keysFetched: fetched, keysSent: sent }, direction);
    t.strictSame(here.times(['mine', 'theirs']), [5, fetched === 1 ? 5 : 0], direction);
    t.strictSame(there.times(['mine', 'theirs']), [sent === 1 ? 5 : 0, 5], direction);
    t.ok(result.completed.includes(slotOfKey('mine')) && result.completed.includes(slotOfKey('theirs')));
  }
});

t.test('slots without a tree are skipped, or listed when that is asked for', async (t) => {
  for (const isOurs of [true, false]) {
    const [here, there, settle] = await pair();
    there.put('k', 5);
    await settle();
    const slot = slotOfKey('k');
    (isOurs ? here : there).trees.forget(slot);
    const skipped = await here.exchange(there);
    t.matchStrict(skipped, { slotsUnbuilt: 1, keysFetched: 0 });
    t.notOk(skipped.completed.includes(slot));
    t.equal(skipped.completed.length, 4095);
    const listed = await here.exchange(there, { unbuilt: 'list', direction: 'pull' }, [slot]);
    t.matchStrict(listed, { slotsUnbuilt: 0, keysFetched: 1, completed: [slot] });
  }
});

longTest('many keys come page by page, on either side', async (t) => {
  for (const isOurs of [true, false]) {
    const [here, there, settle] = await pair();
    const keys = keysOf(2600);
    for (const key of keys) (isOurs ? here : there).put(key, 5);
    await settle();
    await settle();
    const result = await here.exchange(there);
    t.matchStrict(result, isOurs ? { keysSent: 2600 } : { keysFetched: 2600 });
    t.equal(result.completed.length, 4096);
    t.strictSame(here.times(keys), there.times(keys));
  }
});

t.test('many keys of few slots take several lists, on either side', async (t) => {
  const keys = Array.from({ length: 400_000 }, (_, i) => `k${i}`).filter((key) => slotOfKey(key) < 12);
  t.ok(keys.length > 1000);
  for (const isOurs of [true, false]) {
    const [here, there, settle] = await pair();
    for (const key of keys) (isOurs ? here : there).put(key, 5);
    await settle();
    const result = await here.exchange(there);
    t.matchStrict(result, isOurs ? { keysSent: keys.length } : { keysFetched: keys.length });
    t.strictSame(here.times(keys), there.times(keys));
    t.equal(there.asked.filter((type) => type === 'TREE_KEYS').length, isOurs ? 1 : 2);
  }
});

t.test('large records come one by one', async (t) => {
  const [here, there, settle] = await pair();
  const large = 'x'.repeat(700_000);
  for (const key of keysOf(4)) there.put(key, 5, large);
  here.put('ours', 5, large);
  await settle();
  t.matchStrict(await here.exchange(there), { keysFetched: 4, keysSent: 1 });
  t.equal(there.asked.filter((type) => type === 'RECORDS').length, 4);
});

t.test('locally empty slots are copied whole, without requests by key', async (t) => {
  const [here, there, settle] = await pair();
  const keys = keysOf(2600);
  for (const key of keys) there.put(key, 5);
  there.put('gone', 6, undefined);
  // Of this slot there is something, so it is compared.
  const [first] = keys;
  here.put(first!, 7);
  await settle();
  await settle();
  const result = await here.exchange(there, { direction: 'pull', bulkCopy: true });
  t.equal(result.completed.length, 4096);
  t.strictSame(here.times([...keys, 'gone']), [7, ...there.times([...keys, 'gone']).slice(1)]);
  const others = keys.filter((key) => key !== first && slotOfKey(key) === slotOfKey(first!));
  t.equal(there.asked.filter((type) => type === 'RECORDS').length, others.length === 0 ? 0 : 1);
});

t.test('whole slots come in pieces that fit into a frame, a large record alone', async (t) => {
  const [here, there, settle] = await pair();
  const keys = keysOf(5);
  for (const [i, key] of keys.entries()) there.put(key, 5, 'x'.repeat(i === 2 ? 3_000_000 : 400_000));
  await settle();
  let longest = 0;
  there.interfere = async (_type, answer) => {
    const given = await answer();
    const { records } = given as { records?: Uint8Array };
    longest = Math.max(longest, records?.length ?? 0);
    return given;
  };
  await here.exchange(there, { direction: 'pull', bulkCopy: true });
  t.strictSame(here.times(keys), [5, 5, 5, 5, 5]);
  t.ok(longest < 3_000_100, `${longest} B`);
});

t.test('a slot with a record that is corrupt on disk or in transit is not completed', async (t) => {
  for (const isOnTheWay of [true, false]) {
    const [here, there, settle] = await pair();
    for (const key of ['k', 'other']) there.put(key, 5);
    await settle();
    if (!isOnTheWay) there.flip('k');
    let pages = 0;
    there.interfere = async (_type, answer) => {
      const given = await answer();
      const { records } = given as { records?: Uint8Array };
      if (!isOnTheWay || records === undefined || pages++ > 0) return given;
      return { ...given, records: records.map((byte, i) => (i === records.length - 1 ? byte ^ 1 : byte)) };
    };
    const result = await here.exchange(there, { direction: 'pull', bulkCopy: true });
    t.equal(result.failed.length, 1);
    t.equal(result.completed.length, 4095);
    t.notOk(result.completed.includes(result.failed[0]!));
  }
});

t.test('writes in flight cause only a transient difference', async (t) => {
  const [here, there] = await pair();
  here.put('k', 5);
  const exchanging = here.exchange(there, { recheckMs: 250 });
  await here.clock.advanceAsync(20);
  there.put('k', 5);
  const result = await exchanging;
  t.matchStrict(result, { slotsDiffering: 0, keysSent: 0 });
  t.strictSame(there.asked, ['TREE_DIGEST', 'TREE_DIGEST']);
});

t.test(
  'a corrupt record on either side leaves the slot incomplete, and is reported to its holder',
  async (t) => {
    for (const isOurs of [true, false]) {
      for (const direction of ['pull', 'push', 'both'] as const) {
        const [here, there, settle] = await pair();
        for (const side of [here, there]) side.put('k', 5);
        here.put('newer', 6);
        there.put('k', 6);
        await settle();
        const damaged = isOurs ? here : there;
        damaged.flip('k');
        const slot = slotOfKey('k');
        const result = await here.exchange(there, { direction });
        t.notOk(result.completed.includes(slot), `${direction}, ${damaged.name}`);
        t.ok(result.completed.includes(slotOfKey('newer')));
        t.strictSame([...new Set(damaged.corrupt)], ['k']);
        t.notOk(damaged.trees.isBuilt(slot), 'it takes part again when it is mended');
        t.equal(result.keysFetched, 0);
      }
    }
  },
);

t.test('a record that the peer has nothing for is dead up to the time that is given', async (t) => {
  for (const direction of ['pull', 'push', 'both'] as const) {
    const [here, there, settle] = await pair();
    here.put('dead', 10);
    here.put('new', 11);
    await settle();
    const result = await here.exchange(there, { direction, vouched: there.vouchesUpTo(10) });
    await settle();
    t.strictSame(here.times(['dead', 'new']), [0, 11], direction);
    t.strictSame(there.times(['dead', 'new']), [0, direction === 'pull' ? 0 : 11], direction);
    t.strictSame(result.failed, []);
  }
});

t.test('a record whose copy on the peer is corrupt is not treated as dead', async (t) => {
  const [here, there, settle] = await pair();
  here.put('k', 5);
  there.put('k', 6);
  await settle();
  there.flip('k');
  await here.exchange(there, { vouched: there.vouchesUpTo(10) });
  await settle();
  t.strictSame(here.times(['k']), [5]);
});

t.test('a wrong tree is detected when it differs and no key does', async (t) => {
  const [here, there, settle] = await pair();
  for (const side of [here, there]) side.put('k', 5);
  await settle();
  const slot = slotOfKey('k');
  here.trees.beginBuilding(slot);
  here.trees.finishBuilding(slot);
  const result = await here.exchange(there);
  t.matchStrict(result, { slotsDiffering: 1, keysFetched: 0, keysSent: 0, suspect: [slot] });
  t.ok(result.completed.includes(slot), 'the keys were compared all the same');
});

t.test('a slot is not completed while its records are only queued', async (t) => {
  const [here, there] = await pair();
  here.disk.writeMs = [500, 500];
  there.put('k', 5);
  await here.clock.advanceAsync(50);
  here.put('k', 5);
  const exchanging = here.exchange(there);
  await here.clock.advanceAsync(100);
  here.disk.failure = 'no space left on device';
  const result = await exchanging;
  t.strictSame(result.completed, []);
  t.matchStrict(result.problem, /storage failed on this node/);
});

t.test('a peer delays its response until its queued records are in the log', async (t) => {
  const [here, there] = await pair();
  there.disk.writeMs = [500, 500];
  here.put('k', 5);
  await here.clock.advanceAsync(50);
  there.put('k', 5);
  const exchanging = here.exchange(there);
  await here.clock.advanceAsync(100);
  there.disk.failure = 'no space left on device';
  const result = await exchanging;
  t.strictSame(result.completed, []);
  t.matchStrict(result.problem, /storage has failed on this replica/);
});

t.test('a record that cannot be taken here keeps its slot from being completed', async (t) => {
  for (const direction of ['pull', 'push'] as const) {
    const [here, there, settle] = await pair();
    (direction === 'pull' ? there : here).put('k', 5);
    await settle();
    (direction === 'pull' ? here : there).gcWatermarks.collect(slotOfKey('k'), 7);
    const result = await here.exchange(there, { direction });
    t.notOk(result.completed.includes(slotOfKey('k')));
    t.strictSame(result.failed, [slotOfKey('k')]);
    t.equal(result.completed.length, 4095);
  }
});

t.test('a record that is gone, or changed on the way, is not taken', async (t) => {
  const spoil: [string, (answer: Body) => Body][] = [
    ['no bytes', () => ({ records: new Uint8Array(4) })],
    [
      'another bit',
      (answer) => ({
        records: (answer.records as Uint8Array).map((byte, i) => (i === 10 ? byte ^ 1 : byte)),
      }),
    ],
  ];
  for (const [name, change] of spoil) {
    const [here, there, settle] = await pair();
    there.put('k', 5);
    await settle();
    there.interfere = async (type, answer) => (type === RECORDS.type ? change(await answer()) : answer());
    const result = await here.exchange(there);
    t.strictSame(result.failed, [slotOfKey('k')], name);
    t.strictSame(here.times(['k']), [0], name);
    t.equal(result.keysFetched, 0, name);
  }
});

t.test('a malformed response ends the exchange', async (t) => {
  const bytes = (length: number) => new Uint8Array(length);
  const keyOf = (key: string) => ({ engineKey: engineKeyOf(key), time: 9, node: 2 });
  const none = packSlots([]);
  const nonsense: [string, number, Body][] = [
    ['a digest without roots', TREE_DIGEST.type, {}],
    ['too few roots', TREE_DIGEST.type, { roots: bytes(8), unbuilt: none }],
    ['roots without the unbuilt', TREE_DIGEST.type, { roots: bytes(8 * 4096) }],
    ['too few groups', TREE_LEAVES.type, { groups: bytes(8), unbuilt: none }],
    ['unbuilt slots that are none', TREE_LEAVES.type, { groups: bytes(64), unbuilt: bytes(3) }],
    ['no keys', TREE_KEYS.type, { upTo: null, corrupt: none }],
    [
      'keys that were not asked for',
      TREE_KEYS.type,
      { keys: packVersions([keyOf('other')]), upTo: null, corrupt: none },
    ],
    ['no progress', TREE_KEYS.type, { keys: bytes(0), upTo: bytes(0), corrupt: none }],
    ['no end', TREE_KEYS.type, { keys: bytes(0), corrupt: none }],
    ['keys in place of whole records', TREE_KEYS.type, { keys: bytes(0), upTo: null, corrupt: none }],
    ['no records', RECORDS.type, { records: bytes(0) }],
    ['more records than asked for', RECORDS.type, { records: bytes(8) }],
    ['no outcome', RECORDS_PUSH.type, {}],
    ['too many outcomes', RECORDS_PUSH.type, { logged: bytes(2) }],
  ];
  for (const [name, type, answer] of nonsense) {
    const [here, there, settle] = await pair();
    const isPush = type === RECORDS_PUSH.type;
    (isPush ? here : there).put('k', 5);
    await settle();
    there.interfere = async (asked, honest) => (asked === type ? answer : honest());
    const isBulkCopy = name.endsWith('whole records');
    const result = await here.exchange(there, isBulkCopy ? { direction: 'pull', bulkCopy: isBulkCopy } : {});
    t.matchStrict(result.problem, /malformed response/, name);
    t.notOk(result.completed.includes(slotOfKey('k')), name);
  }
});

t.test('a key page that does not advance is rejected as malformed', async (t) => {
  const [here, there, settle] = await pair();
  there.put('k', 5);
  await settle();
  const upTo = engineKeyOf('k');
  there.interfere = async (type, honest) =>
    type === TREE_KEYS.type ? { keys: new Uint8Array(0), upTo, corrupt: packSlots([]) } : honest();
  t.matchStrict((await here.exchange(there)).problem, /malformed response/);
});

t.test('malformed requests and those of another epoch are refused', async (t) => {
  const [, there, settle] = await pair();
  there.put('k', 5);
  await settle();
  const slots = packSlots(ALL_SLOTS);
  const some = packSlots(ALL_SLOTS.slice(0, 257) as Slot[]);
  const good: [number, Body][] = [
    [TREE_DIGEST.type, { epoch: 1, slots, digest: new Uint8Array(8) }],
    [TREE_LEAVES.type, { epoch: 1, slots: packSlots([1 as Slot]) }],
    [TREE_LEAVES.type, { epoch: 1, groups: Uint8Array.of(0, 1, 255) }],
    [TREE_KEYS.type, { epoch: 1, leaves: new Uint8Array(10) }],
    [RECORDS.type, { epoch: 1, keys: new Uint8Array(0) }],
    [RECORDS_PUSH.type, { epoch: 1, records: new Uint8Array(0) }],
  ];
  for (const [type, body] of good) {
    t.equal(await there.refusal(type, body), 'none');
    t.equal(await there.refusal(type, { ...body, epoch: 2 }), 'EPOCH_MISMATCH');
    t.equal(await there.refusal(type, { ...body, epoch: undefined }), 'EPOCH_MISMATCH');
    t.equal(await there.refusal(type, { epoch: 1 }), 'BAD_REQUEST');
  }
  const record = (key: string, of: string, value = new Uint8Array(3)) => {
    const fields = { time: 5, node: 2, tombstone: false, expiryMs: 0, value };
    return { engineKey: engineKeyOf(key), record: encodeRecord(fields, refOf(of).hashLo) };
  };
  const misplaced = { ...record('k', 'k'), engineKey: Uint8Array.of(0, 0, 0x6b) };
  const bad: [string, number, Body][] = [
    ['a short digest', TREE_DIGEST.type, { epoch: 1, slots, digest: new Uint8Array(7) }],
    [
      'half a run of slots',
      TREE_DIGEST.type,
      { epoch: 1, slots: new Uint8Array(2), digest: new Uint8Array(8) },
    ],
    ['leaves of too many slots', TREE_LEAVES.type, { epoch: 1, slots: some }],
    ['keys of half a slot', TREE_KEYS.type, { epoch: 1, leaves: new Uint8Array(9) }],
    ['from a text', TREE_KEYS.type, { epoch: 1, leaves: new Uint8Array(10), from: 'a' }],
    [
      'too many keys',
      RECORDS.type,
      { epoch: 1, keys: Uint8Array.from({ length: 5 * 1001 }, (_, i) => [0, 3, 0, 0, 97][i % 5]!) },
    ],
    [
      'a record under another key',
      RECORDS_PUSH.type,
      { epoch: 1, records: packKeyedRecords([record('k', 'j')]) },
    ],
    ['a record in another slot', RECORDS_PUSH.type, { epoch: 1, records: packKeyedRecords([misplaced]) }],
    [
      'no record at all',
      RECORDS_PUSH.type,
      { epoch: 1, records: packKeyedRecords([{ engineKey: engineKeyOf('k'), record: new Uint8Array(0) }]) },
    ],
  ];
  for (const [name, type, body] of bad) t.equal(await there.refusal(type, body), 'BAD_REQUEST', name);
  t.strictSame(there.times(['k']), [5]);
});

t.test('while the storage of a replica has failed, it answers nothing', async (t) => {
  const [here, there] = await pair();
  there.disk.failure = 'no space left on device';
  there.put('k', 5);
  await here.clock.advanceAsync(50);
  const questions: [number, Body][] = [
    [TREE_DIGEST.type, { epoch: 1, slots: packSlots([]), digest: new Uint8Array(8) }],
    [TREE_LEAVES.type, { epoch: 1, slots: packSlots([1 as Slot]) }],
    [TREE_KEYS.type, { epoch: 1, leaves: new Uint8Array(10) }],
    [RECORDS.type, { epoch: 1, keys: new Uint8Array(0) }],
    [RECORDS_PUSH.type, { epoch: 1, records: new Uint8Array(0) }],
  ];
  for (const [type, body] of questions) t.equal(await there.refusal(type, body), 'STORAGE_FAILED');
});

t.test('a storage failure invalidates all trees', async (t) => {
  const [here, , settle] = await pair();
  here.disk.failure = 'no space left on device';
  here.put('k', 5);
  t.ok(here.trees.isBuilt(slotOfKey('k')));
  await settle();
  t.equal(here.trees.builtCount, 0);
});
