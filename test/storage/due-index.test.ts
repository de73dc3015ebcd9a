import t from 'tap';
import { wholeOf } from '../../src/base/bytes.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { KeyRef } from '../../src/ring/key-ref.ts';
import type { Slot } from '../../src/ring/slot.ts';
import { DueIndex } from '../../src/storage/due/due-index.ts';
import { engineKey } from '../../src/storage/keyspace.ts';
import { SlotTrees } from '../../src/storage/trees/slot-trees.ts';
import { YoungHashes } from '../../src/storage/trees/young-hashes.ts';
import { encodeRecord, RECORD_HEADER_BYTES_MAX, recordTime, writeHeader } from '../../src/version/record.ts';
import { VERSION_EPOCH_MS } from '../../src/version/version.ts';
import { fc } from '../support/fast-check.ts';
import { memoryStore } from '../support/memory-store.ts';

const NONE = new Uint8Array(0);
const STEP = 16;

/** Due marks are coarse, so the deadlines are far apart. */
const msAt = (time: number) => (time === 0 ? 0 : VERSION_EPOCH_MS + time * 10_000);

/** Keys of slot 0 and of several lengths. */
function keyOf(number: number): KeyRef {
  const bytes = new TextEncoder().encode(`${number}`.padEnd(1 + (number % 40), '.'));
  const key = new KeyRef();
  key.set(bytes, 0, bytes.length, 0, Math.imul(number, 0x9e3779b1) >>> 0);
  return key;
}

/** The tree of slot 0, kept as a replica keeps it. */
function slot(storedUpTo = 0) {
  const trees = new SlotTrees(new YoungHashes(STEP, storedUpTo));
  trees.declareBuilt(0);
  const records = new Map<number, Uint8Array>();
  const put = (number: number, record: Uint8Array | undefined) => {
    const old = records.get(number);
    const change = [
      old ?? NONE,
      old === undefined ? -1 : 0,
      record ?? NONE,
      record === undefined ? -1 : 0,
    ] as const;
    trees.replace(keyOf(number), ...change);
    if (record === undefined) records.delete(number);
    else records.set(number, record);
    return change;
  };
  return { trees, records, put };
}

/** That slot with its store and its due index. */
async function indexedSlot() {
  const tree = slot();
  const engine = memoryStore(new SystemClock());
  await engine.open();
  const index = new DueIndex(tree.trees, { engine, hasher: await loadKeyHasher() });
  const put = async (number: number, record: Uint8Array) => {
    index.replace(keyOf(number), ...tree.put(number, record));
    const batch = engine.batch();
    batch.put(engineKey(0 as Slot, keyOf(number).key()), record);
    await new Promise((resolve) => batch.write(false, resolve));
  };
  /** Loses the due marks. */
  const reopen = async () => {
    index.forgetMemory();
    await engine.close();
    await engine.open();
  };
  const refill = () => {
    const fill = index.beginFilling(0);
    for (const [number, record] of tree.records) index.fill(keyOf(number), record);
    index.finishFilling(0, fill);
  };
  return { index, put, reopen, refill };
}

function recordOf(time: number, kind: { tombstone?: boolean; expiryMs?: number } = {}): Uint8Array {
  return encodeRecord({ time, node: 2, tombstone: false, expiryMs: 0, value: NONE, ...kind }, 0);
}

t.test('a key moves between the queues as its record changes', async (t) => {
  const { index, put } = await indexedSlot();
  const counts = () => [index.expiring.countDue(0, msAt(500)), index.tombstones.countDue(0, 500)];
  await put(1, recordOf(1, { expiryMs: msAt(100) }));
  t.strictSame(counts(), [1, 0]);
  await put(1, recordOf(2, { expiryMs: msAt(900) }));
  t.strictSame(counts(), [0, 0], 'a later expiry');
  await put(1, recordOf(3, { tombstone: true }));
  t.strictSame(counts(), [0, 1]);
  await put(1, recordOf(4));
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
    for (const isRefilled of [true, false]) {
      const { index, put, reopen, refill } = await indexedSlot();
      const header = wholeOf(new Uint8Array(RECORD_HEADER_BYTES_MAX));
      writeHeader(header, false, msAt(expiryMs), undefined, undefined, {
        horizonMs: hiddenCount,
        hiddenCount,
        nextMs: msAt(nextMs),
      });
      await put(1, header.bytes);
      if (isRefilled) await reopen().then(refill);
      const slots = index.slotsWithDueFields(msAt(500));
      const hashes = (await index.expiring.listDue(slots, [msAt(500)], true)).flat();
      const { expiring } = index;
      t.strictSame([expiring.countDue(0, msAt(500)), hashes.length, expiring.hasKeyTtl(keyOf(1))], expected);
      t.equal((await expiring.listDue([0], [msAt(500)]))[0]?.length, expected[0]);
    }
});

t.test('the index does not answer for records that it has not seen, until it is refilled', async (t) => {
  for (const unseen of [1, 2]) {
    const { index, put, reopen, refill } = await indexedSlot();
    for (const number of [1, 2]) {
      await put(number, recordOf(1, { expiryMs: msAt(100) }));
      if (number === unseen) await reopen();
    }
    t.equal(index.expiring.countDue(0, msAt(99)), 0, 'the tree knows that nothing is due');
    t.equal(index.expiring.countDue(0, msAt(100)), undefined);
    refill();
    t.equal(index.expiring.countDue(0, msAt(100)), 2);
    const fill = index.beginFilling(0);
    index.forgetMemory();
    index.finishFilling(0, fill);
    t.equal(index.expiring.countDue(0, msAt(100)), undefined, 'storage failed during the refill');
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
