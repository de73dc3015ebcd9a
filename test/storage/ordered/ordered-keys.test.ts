import assert from 'node:assert/strict';
import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { descriptorKey, journalKey, leafKey, ORDERED_HEAD_KEY } from '../../../src/storage/keyspace.ts';
import { type KeyState, LIVE, REMOVED, TOMBSTONE } from '../../../src/storage/ordered/changes.ts';
import { inLong } from '../../support/long.ts';
import { longTest } from '../../support/long-test.ts';
import { FUZZ_SEED } from '../../support/seeds.ts';
import {
  assertIndexed,
  type Content,
  EVERYTHING,
  expectedOf,
  FORWARD,
  openRig,
  type Rig,
  type States,
  TINY,
} from './rig.ts';

const { SEED, SEEDS = inLong(2, 1) } = process.env;
const FIRST_SEED = Number(SEED ?? FUZZ_SEED);

/** Many of these are prefixes of each other. */
function randomPosition(random: SeededRandom): string {
  const parts = ['\x00', 'a', '\xff', 'b'.repeat(130)];
  const key = Array.from({ length: 1 + random.below(3) }, () => parts[random.below(parts.length)]).join('');
  return (random.below(4) === 0 ? '\x0f' : '\x00') + key;
}

function numbered(number: number): string {
  return `\x00job:${String(number).padStart(6, '0')}`;
}

function assertRandomRead(rig: Rig, states: States, random: SeededRandom): void {
  const bounds = Array.from({ length: 2 + 2 * random.below(4) }, () => randomPosition(random)).sort();
  const ranges = bounds.flatMap((from, i) => (i % 2 === 0 ? [{ from, to: bounds[i + 1]! }] : []));
  const options = {
    isReverse: random.below(2) === 0,
    tombstones: random.below(2) === 0,
    limit: 1 + random.below(30),
  };
  assert.deepEqual(rig.list(options, ranges), expectedOf(states, options, ranges));
}

/** Collects what a crash would leave after each batch. */
function crashPointsOf({ disk, engine }: Rig): Content[] {
  const contents: Content[] = [];
  const newBatch = engine.batch.bind(engine);
  engine.batch = () => {
    const batch = newBatch();
    const write = batch.write.bind(batch);
    batch.write = (sync, done) =>
      write(sync, (error) => {
        contents.push(disk.content);
        done(error);
      });
    return batch;
  };
  return contents;
}

async function filled(
  count: number,
  options: Parameters<typeof openRig>[0] = {},
  positionAt = numbered,
): Promise<Rig> {
  const rig = await openRig(options);
  rig.orderedKeys.enable();
  for (let i = 0; i < count; i++) rig.set(positionAt(i));
  await rig.run();
  return rig;
}

for (let seed = FIRST_SEED; seed < FIRST_SEED + Number(SEEDS); seed++) {
  t.test(
    `SEED=${seed}: the index equals a sorted map, and the records after a crash at any batch`,
    async (t) => {
      const random = new SeededRandom(seed);
      const states: States = new Map();
      let content: Content = new Map();
      let checked = 0;
      // The first run builds the index while keys change, and the second shrinks it.
      for (const [run, removedShare] of [0.1, 0.9, 0.2].entries()) {
        const rig = await openRig({
          content,
          limits: { ...TINY, leafBytes: 64 << (2 * (seed % 2)) },
          batchOpsMax: 1 + random.below(5),
        });
        const crashPoints = crashPointsOf(rig);
        for (let step = 0; step < 150; step++) {
          if (step === 50) rig.orderedKeys.enable();
          const position = randomPosition(random);
          states.set(position, random.next() < removedShare ? REMOVED : (random.below(2) as KeyState));
          rig.set(position, states.get(position));
          if (random.below(3) === 0) await rig.run(random.next() * 2);
          if (run > 0 && random.below(4) === 0) assertRandomRead(rig, states, random);
        }
        await rig.run();
        for (const point of crashPoints.filter((each) => run > 0 || each.has(latin1(ORDERED_HEAD_KEY)))) {
          await assertIndexed(point);
          checked++;
        }
        t.equal(rig.orderedKeys.status().builds, run === 0 ? 1 : 0);
        content = rig.disk.content;
      }
      t.ok(checked > 60);
    },
  );
}

t.test('an empty store is complete as soon as it is enabled, and stores nothing before', async (t) => {
  const rig = await openRig();
  await rig.run();
  t.equal(rig.disk.content.size, 0);
  t.equal(rig.orderedKeys.read(EVERYTHING, FORWARD), undefined);
  rig.orderedKeys.enable();
  t.strictSame(rig.list(), []);
  rig.orderedKeys.disable();
  await rig.run();
  t.notOk(rig.disk.has(ORDERED_HEAD_KEY));
});

t.test("a build keeps a key's change that is newer than its snapshot", async (t) => {
  const rig = await openRig();
  rig.set(numbered(1), TOMBSTONE);
  const iterate = rig.engine.iterate.bind(rig.engine);
  rig.engine.iterate = (range) => {
    const iterator = iterate(range);
    const next = iterator.next.bind(iterator);
    iterator.next = async (count) => {
      const entries = await next(count);
      if (entries.length > 0) rig.set(numbered(1), LIVE);
      return entries;
    };
    return iterator;
  };
  rig.orderedKeys.enable();
  await rig.run();
  t.strictSame(rig.list(), [numbered(1)]);
});

t.test('a build waits for disk space, and for the repair of unreadable keys', async (t) => {
  const rig = await openRig();
  rig.set(numbered(1));
  rig.space.report('disk', 'short');
  rig.orderedKeys.enable();
  await rig.run();
  t.matchStrict(rig.orderedKeys.status(), { state: 'building', percent: 0 });
  rig.space.report('disk', 'enough');
  const corruptSlots = new Set([7]);
  const iterate = rig.engine.iterate.bind(rig.engine);
  rig.engine.iterate = (range) =>
    Object.defineProperty(iterate(range), 'corruptSlots', { value: corruptSlots });
  await rig.run(10_000);
  t.notOk(rig.orderedKeys.isComplete());
  corruptSlots.clear();
  await rig.run();
  t.strictSame(rig.list(), [numbered(1)]);
});

t.test('a corrupt or missing entry leads to a build, which leaves nothing of the old index', async (t) => {
  const { disk } = await filled(100, { limits: { leafBytes: 64 }, batchOpsMax: 10 });
  for (const key of [ORDERED_HEAD_KEY, descriptorKey(3), leafKey(3), journalKey(3)]) {
    for (const isMissing of [false, true]) {
      const content = new Map(disk.content);
      if (isMissing) content.delete(latin1(key));
      else content.set(latin1(key), disk.get(key)!.with(5, 0xee));
      const rig = await openRig({ content });
      rig.orderedKeys.enable();
      t.equal(rig.orderedKeys.read(EVERYTHING, FORWARD), undefined);
      await rig.run();
      t.equal(await assertIndexed(rig.disk.content), 100);
      t.equal(rig.disk.content.size, 100 + 3, 'the records, the head, a leaf and its descriptor');
    }
  }
});

t.test('after a storage failure the index is reloaded, and built only if writes were lost', async (t) => {
  for (const hasLoss of [false, true]) {
    const rig = await filled(50, { limits: TINY, batchOpsMax: 3 });
    await rig.clock.finish(rig.storage.generation.synced());
    rig.disk.failure = 'no space left';
    for (let i = 50; i < 80; i++) rig.set(numbered(i));
    await rig.run(10);
    t.notOk(rig.orderedKeys.isComplete());
    if (hasLoss) rig.disk.cutLog(0.8);
    rig.disk.failure = undefined;
    await rig.run();
    rig.set(numbered(99));
    await rig.run();
    t.equal(rig.list().length, await assertIndexed(rig.disk.content));
    t.equal(rig.orderedKeys.status().builds, Number(hasLoss));
  }
});

t.test('writes keep the journal short even if the background task never gets a turn', async (t) => {
  const rig = await filled(0, { limits: { leafBytes: 1024, journalBytes: 2000 }, batchOpsMax: 1 });
  rig.scheduler.stop();
  for (let i = 0; i < 2000; i++) rig.set(numbered((i * 7919) % 500));
  const { first, next } = rig.orderedKeys.index!.journal;
  t.ok(next > 1900 && next - first < 200, `entries ${first} to ${next}`);
});

t.test('a read routes few changes and leaves the full leaves to later writes', async (t) => {
  const leafBytes = 512;
  const rig = await filled(3000, { limits: { leafBytes, journalBytes: Infinity } });
  const { leaves } = rig.orderedKeys.index!;
  const most = { readBytes: 0, pendingBytes: 0 };
  const first = () => rig.orderedKeys.read(EVERYTHING, { ...FORWARD, limit: 1 });
  first();
  // First the reads do all the routing, and then they are rare.
  for (let i = 3000; i < 6000; i++) {
    rig.set(numbered(i));
    if (i % (i < 4500 ? 10 : 700) !== 0) continue;
    const [before, queuedBefore] = [leaves.workBytes, rig.committer.queuedBytes];
    first();
    assert.equal(rig.committer.queuedBytes, queuedBefore, 'the read writes nothing');
    most.readBytes = Math.max(most.readBytes, leaves.workBytes - before);
    most.pendingBytes = Math.max(most.pendingBytes, leaves.all.at(-1)!.pending?.length ?? 0);
  }
  t.ok(most.readBytes <= 6 * leafBytes && most.pendingBytes <= 5 * leafBytes, JSON.stringify(most));
});

t.test("a queue's deleted head is read only once, and its leaves go with its tombstones", async (t) => {
  const rig = await filled(3000, { limits: { leafBytes: 512 } }, (i) => numbered((i * 7919) % 3000));
  const { leaves } = rig.orderedKeys.index!;
  for (let i = 0; i < 2995; i++) rig.set(numbered(i), TOMBSTONE);
  t.strictSame(rig.orderedKeys.read(EVERYTHING, FORWARD)!.positions, [], 'one read does bounded work');
  t.equal(rig.list().length, 5);
  const before = leaves.workBytes;
  t.equal(rig.orderedKeys.read(EVERYTHING, FORWARD)!.positions.length, 5);
  t.ok(leaves.workBytes - before < 4 * 512);
  for (let i = 0; i < 2995; i++) rig.set(numbered(i), REMOVED);
  rig.orderedKeys.index!.beginPass();
  await rig.run();
  t.ok(rig.disk.content.size < 15, `${rig.disk.content.size} entries`);
});

longTest('long keys that are removed in any order share the rewrites of their leaves', async (t) => {
  const [count, keyBytes] = [3000, 900];
  const positionAt = (i: number) => numbered(i).padEnd(keyBytes, 'k');
  // The default for a large store.
  const rig = await filled(count, { limits: { journalBytes: 6 * count } }, positionAt);
  const { leaves } = rig.orderedKeys.index!;
  const before = leaves.workBytes;
  for (let i = 0; i < count / 2; i++) {
    rig.set(positionAt((i * 7919) % count), REMOVED);
    if (i % 10 === 0) await rig.run(10);
  }
  const bytesPerKey = (leaves.workBytes - before) / (count / 2);
  t.ok(bytesPerKey < 8 * keyBytes, `${bytesPerKey} bytes of leaves read and written`);
  rig.set(positionAt(0));
  await rig.run();
  t.equal(await assertIndexed(rig.disk.content), count / 2 + 1);
});

t.test('a read lists few tombstones on request, and many cost it no further leaf', async (t) => {
  const rig = await filled(3000, { limits: { leafBytes: 512 } }, (i) => numbered(i));
  const { leaves } = rig.orderedKeys.index!;
  const read = (fewTombstones: boolean, isReverse = false) => {
    const before = leaves.workBytes;
    const page = rig.orderedKeys.read(EVERYTHING, { ...FORWARD, limit: 2, fewTombstones, isReverse })!;
    return { ...page, workBytes: leaves.workBytes - before };
  };
  for (const i of [0, 2, 9, 2998]) rig.set(numbered(i), TOMBSTONE);
  t.strictSame(
    read(true).positions,
    [0, 1, 2, 3].map((i) => numbered(i)),
  );
  t.strictSame(
    read(true, true).positions,
    [2999, 2998, 2997].map((i) => numbered(i)),
  );
  for (let i = 0; i < 2995; i++) rig.set(numbered(i), TOMBSTONE);
  rig.list();
  t.strictSame(read(true), read(false));
});

t.test('keys of 8 KiB are listed in pages of bounded size, with or without a common prefix', async (t) => {
  for (const pad of ['padStart', 'padEnd'] as const) {
    const positionAt = (i: number) => `\x00${String(1000 + i)[pad](8192, 'x')}`;
    const rig = await filled(150, {}, positionAt);
    const expected = Array.from({ length: 150 }, (_, i) => positionAt(i));
    for (const isReverse of [false, true]) {
      t.ok(rig.orderedKeys.read(EVERYTHING, { ...FORWARD, isReverse })!.positions.length <= 128);
      assert.deepEqual(rig.list({ ...FORWARD, isReverse }), isReverse ? expected.toReversed() : expected);
    }
  }
});
