import t from 'tap';
import { wholeOf } from '../../src/base/bytes.js';
import { SeededRandom } from '../../src/base/seeded-random.js';
import { KeyRef } from '../../src/ring/key-ref.js';
import { DueIndex } from '../../src/storage/due/due-index.js';
import { DueTable } from '../../src/storage/due/due-table.js';
import { TableQueue } from '../../src/storage/due/table-queue.js';
import { TableMemory } from '../../src/storage/tables/table-memory.js';
import { SlotTrees } from '../../src/storage/trees/slot-trees.js';
import { YoungHashes } from '../../src/storage/trees/young-hashes.js';
import { encodeRecord, RECORD_HEADER_BYTES_MAX, recordTime, writeHeader } from '../../src/version/record.js';
import { fc } from '../support/fast-check.js';
import { longTest } from '../support/long-test.js';

const NONE = new Uint8Array(0);
const STEP = 16;

/** Keys of slot 0 and of several lengths. Every three share a hash, if `collide` is set. */
function keyOf(number: number, collide = false): KeyRef {
  const bytes = new TextEncoder().encode(`${number}`.padEnd(1 + (number % 40), '.'));
  const key = new KeyRef();
  key.set(bytes, 0, bytes.length, 0, Math.imul(collide ? Math.floor(number / 3) : number, 0x9e3779b1) >>> 0);
  return key;
}

function ids(keys: readonly KeyRef[]): string[] {
  return keys.map((key) => key.id()).sort();
}

longTest('a table holds exactly the keys that are due before its cutoff, within its bound', async (t) => {
  let trimmed = 0;
  const run = (seed: number, bytesMax: number) => {
    const random = new SeededRandom(seed);
    const below = (limit: number) => Math.floor(random.next() * limit);
    const table = new DueTable(new TableMemory(), () => table.move());
    const model = new Map<string, number>();
    for (let step = 0; step < 2000; step++) {
      const key = keyOf(below(300), true);
      // The set grows, and then shrinks.
      if (random.next() < step / 2000) {
        table.delete(key);
        model.delete(key.id());
      } else {
        const due = below(1000);
        table.set(key, due, due + 1, bytesMax);
        model.set(key.id(), due);
      }
      if (table.bytes > 2 * bytesMax + 512) return false;
      if (step % 50 !== 0) continue;
      const limit = below(1200);
      const expected = [...model].filter(([, due]) => due <= limit && due < table.cutoff).map(([id]) => id);
      const listed = table.listDue(limit);
      if (
        ids(listed).join() !== expected.sort().join() ||
        table.countDue(limit, () => true) !== listed.length
      )
        return false;
      if (listed.some((key) => key.due !== model.get(key.id()) || key.node !== key.due + 1)) return false;
    }
    if (table.cutoff < Infinity) trimmed++;
    return true;
  };
  await fc.assert(fc.property(fc.nat(), fc.integer({ min: 100, max: 16_000 }), run), { numRuns: 60 });
  t.ok(trimmed > 5 && trimmed < 55, `${trimmed} tables reached their bound`);
});

const MIB = 1024 * 1024;

function longKeyOf(number: number, slot = 0, length = 1000): KeyRef {
  const key = new KeyRef();
  key.set(Buffer.from(`${slot}:${number}:`.padEnd(length, 'k')), 0, length, slot << 20, number);
  return key;
}

t.test('a table of a few long keys shrinks as they are deleted, to nothing', async (t) => {
  const table = new DueTable(new TableMemory(), () => {});
  for (let i = 0; i < 10; i++) table.set(longKeyOf(i), i, 0, 16_384);
  t.ok(table.bytes > 10_000);
  for (let i = 0; i < 9; i++) table.delete(longKeyOf(i));
  t.ok(table.bytes < 5000, `${table.bytes} bytes for one key`);
  t.strictSame(ids(table.listDue(Infinity)), [longKeyOf(9).id()]);
  table.delete(longKeyOf(9));
  t.equal(table.bytes, 0);
});

t.test('a table gives up memory in step with its keys', async (t) => {
  const table = new DueTable(new TableMemory(), () => {});
  for (let i = 0; i < 200; i++) table.set(longKeyOf(i, 0, 50), i, 0, 16_384);
  const full = table.bytes;
  for (let i = 0; i < 110; i++) table.delete(longKeyOf(i, 0, 50));
  t.ok(table.bytes <= full * 0.7, `${table.bytes} of ${full} bytes for 90 of 200 keys`);
});

t.test('deletes release slabs, and keep both the other keys and earlier lists intact', async (t) => {
  const queue = new TableQueue(new SlotTrees(), 'tombstones');
  const slots = Array.from({ length: 1000 }, (_, slot) => slot);
  const keysOf = (slot: number) => Array.from({ length: 10 }, (_, i) => longKeyOf(i, slot));
  const listOf = async (slot: number) => (await queue.listDue([slot], [1]))[0]!;
  const listing = slots.map((slot) => {
    queue.finishFilling(slot);
    for (const key of keysOf(slot)) queue.set(key, recordOf(1, { tombstone: true }), 0);
    return listOf(slot);
  });
  const lists = await Promise.all(listing);
  t.ok(queue.slabBytes > 10 * MIB);
  // Every slab keeps some tables, which have to move.
  const kept = slots.filter((slot) => slot % 20 === 0);
  for (const slot of slots) if (slot % 20 !== 0) for (const key of keysOf(slot)) queue.delete(key);
  t.ok(queue.slabBytes <= 3 * MIB, `${queue.slabBytes} bytes are left`);
  const isAll = (slot: number, keys: KeyRef[]) => ids(keys).join() === ids(keysOf(slot)).join();
  const left = await Promise.all(kept.map(listOf));
  t.ok(kept.every((slot, i) => isAll(slot, left[i]!)));
  t.ok(slots.every((slot) => isAll(slot, lists[slot]!)));
});

t.test(
  'with little memory, a table stays small at any key length, and does not answer for the rest',
  async (t) => {
    for (const length of [20, 400, 1000, 4000]) {
      const queue = new TableQueue(new SlotTrees(), 'tombstones', MIB);
      queue.finishFilling(0);
      for (let i = 1; i <= 200; i++) queue.set(longKeyOf(i, 0, length), recordOf(i, { tombstone: true }), 0);
      t.ok(queue.bytes < 2500, `${queue.bytes} bytes with keys of ${length}`);
      t.strictSame(await queue.listDue([0], [200]), [undefined]);
    }
  },
);

/** Slot 0, kept as a replica keeps it. */
function slot(storedUpTo = 0) {
  const trees = new SlotTrees(new YoungHashes(STEP, storedUpTo));
  trees.declareBuilt(0);
  const index = new DueIndex(trees);
  const records = new Map<number, Uint8Array>();
  const put = (number: number, record: Uint8Array | undefined, isIndexed = true) => {
    const key = keyOf(number);
    const old = records.get(number);
    const change = [
      old ?? NONE,
      old === undefined ? -1 : 0,
      record ?? NONE,
      record === undefined ? -1 : 0,
    ] as const;
    trees.replace(key, ...change);
    if (isIndexed) index.replace(key, ...change);
    if (record === undefined) records.delete(number);
    else records.set(number, record);
  };
  const refill = () => {
    const fill = index.beginFilling(0);
    for (const [number, record] of records) index.fill(keyOf(number), record);
    index.finishFilling(0, fill);
  };
  return { trees, index, records, put, refill };
}

function recordOf(time: number, kind: { tombstone?: boolean; expiryMs?: number } = {}): Uint8Array {
  return encodeRecord({ time, node: 2, tombstone: false, expiryMs: 0, value: NONE, ...kind }, 0);
}

t.test('a key moves between the queues as its record changes', async (t) => {
  const { index, put } = slot();
  const counts = () => [index.expiring.countDue(0, 500), index.tombstones.countDue(0, 500)];
  put(1, recordOf(1, { expiryMs: 100 }));
  t.strictSame(counts(), [1, 0]);
  put(1, recordOf(2, { expiryMs: 900 }));
  t.strictSame(counts(), [0, 0], 'a later expiry');
  put(1, recordOf(3, { tombstone: true }));
  t.strictSame(counts(), [0, 1]);
  put(1, recordOf(4));
  t.strictSame(counts(), [0, 0]);
});

t.test('a timed hash is listed for its fields or for its own TTL, whichever is due first', async (t) => {
  for (const [expiryMs, nextMs, hiddenCount, expected] of [
    [0, 100, 0, [0, 1, undefined]],
    [0, 900, 0, [0, 0, undefined]],
    [0, 0, 1, [0, 1, undefined]],
    [200, 100, 0, [0, 1, undefined]],
    [100, 200, 0, [1, 0, true]],
    [100, 100, 0, [1, 0, true]],
  ] as const)
    for (const isIndexed of [true, false]) {
      const { index, put, refill } = slot();
      const header = wholeOf(new Uint8Array(RECORD_HEADER_BYTES_MAX));
      writeHeader(header, false, expiryMs, undefined, undefined, {
        horizonMs: hiddenCount,
        hiddenCount,
        nextMs,
      });
      put(1, header.bytes, isIndexed);
      if (!isIndexed) refill();
      const slots = index.slotsWithDueFields(500);
      const hashes = (await index.expiring.listDue(slots, [500], true)).flat();
      const { expiring } = index;
      t.strictSame([expiring.countDue(0, 500), hashes.length, expiring.hasKeyTtl(keyOf(1))], expected);
      t.equal((await expiring.listDue([0], [500]))[0]?.length, expected[0]);
    }
});

t.test('the index does not answer for records that it has not seen, until it is refilled', async (t) => {
  for (const unseen of [1, 2]) {
    const { index, put, refill } = slot();
    for (const number of [1, 2]) put(number, recordOf(1, { expiryMs: 100 }), number !== unseen);
    t.equal(index.expiring.countDue(0, 99), 0, 'the tree knows that nothing is due');
    t.equal(index.expiring.countDue(0, 100), undefined);
    refill();
    t.equal(index.expiring.countDue(0, 100), 2);
    const fill = index.beginFilling(0);
    index.forgetMemory();
    index.finishFilling(0, fill);
    t.equal(index.expiring.countDue(0, 100), undefined, 'storage failed during the refill');
  }
});

t.test('beyond the memory bound, refills read a fixed number of records per key at any size', async (t) => {
  for (const size of [2000, 20_000]) {
    const { index, records, put, refill } = slot();
    for (let i = 0; i < size; i++) put(i, recordOf(1, { expiryMs: 1 + ((i * 7919) % size) }));
    t.ok(index.bytes < 2 * Math.max(16_384, 8 * size) + 512, `${index.bytes} bytes for ${size} keys`);
    let reads = 0;
    for (let nowMs = 10; nowMs <= size; nowMs += 10) {
      if (index.expiring.countDue(0, nowMs) === undefined) {
        reads += records.size;
        refill();
      }
      for (const key of (await index.expiring.listDue([0], [nowMs]))[0]!)
        put(Number.parseInt(key.id(), 10), undefined);
    }
    t.equal(records.size, 0);
    t.ok(reads > 0 && reads < 16 * size, `${reads} records read for ${size} keys`);
  }
});

t.test(
  'the digest and the tombstones up to a time are those of a tree with only those records, or are unknown',
  async (t) => {
    const answers = { known: 0, unknown: 0 };
    const change = fc.tuple(fc.nat(20), fc.option(fc.integer({ min: 1, max: 40 * STEP })), fc.boolean());
    const run = (changes: [number, number | null, boolean][], storedUpTo: number) => {
      const { trees, records, put } = slot(storedUpTo);
      for (const [number, time, tombstone] of changes)
        put(number, time === null ? undefined : recordOf(time, { tombstone }));
      for (let horizon = STEP / 2; horizon <= 40 * STEP; horizon += STEP / 2) {
        const digest = trees.digestUpTo(0, horizon);
        answers[digest === undefined ? 'unknown' : 'known']++;
        if (digest === undefined) continue;
        const older = new SlotTrees();
        older.declareBuilt(0);
        for (const [number, record] of records)
          if (recordTime(record) <= horizon) older.replace(keyOf(number), NONE, -1, record, 0);
        if (digest.join() !== older.digest([0]).join()) return false;
        if (trees.tombstonesUpTo(0, horizon) !== older.tombstonesIn(0)) return false;
      }
      return true;
    };
    await fc.assert(fc.property(fc.array(change, { maxLength: 120, size: 'max' }), fc.nat(100), run), {
      numRuns: 40,
    });
    t.ok(answers.known > 500 && answers.unknown > 500, JSON.stringify(answers));
  },
);

t.test('rebuilding a tree does not count its young records twice', async (t) => {
  const { trees, put } = slot();
  const young = recordOf(STEP + 1, { tombstone: true });
  put(1, young);
  const digest = trees.digestUpTo(0, STEP);
  trees.beginBuilding(0);
  t.equal(trees.digestUpTo(0, STEP), undefined);
  trees.add(keyOf(1), young, 0);
  trees.finishBuilding(0);
  t.ok(digest);
  t.strictSame(trees.digestUpTo(0, STEP), digest);
  t.equal(trees.tombstonesUpTo(0, STEP), 0);
});

t.test('a rebuilt tree is right, whenever writes arrive during the build', async (t) => {
  const write = fc.tuple(fc.nat(5), fc.boolean());
  const run = (before: [number, boolean][], early: [number, boolean][], late: [number, boolean][][]) => {
    const [rebuilt, kept] = [slot(), slot()];
    let time = 0;
    const apply = (writes: [number, boolean][]) => {
      for (const [number, isRemoval] of writes) {
        const record = isRemoval ? undefined : recordOf(++time);
        for (const { put } of [rebuilt, kept]) put(number, record);
      }
    };
    apply(before);
    rebuilt.trees.beginBuilding(0);
    apply(early);
    for (const [i, [number, record]] of [...rebuilt.records].entries()) {
      apply(late[2 * i] ?? []);
      rebuilt.trees.add(keyOf(number), record, 0);
      apply(late[2 * i + 1] ?? []);
    }
    rebuilt.trees.finishBuilding(0);
    const [one, other] = [rebuilt, kept].map(({ trees }) =>
      [trees.digest([0]), trees.digestUpTo(0, STEP), trees.recordsIn(0)].join(),
    );
    return one === other;
  };
  const writes = fc.array(write, { maxLength: 6 });
  await t.resolves(fc.assert(fc.property(writes, writes, fc.array(writes), run), { numRuns: 100 }));
});
