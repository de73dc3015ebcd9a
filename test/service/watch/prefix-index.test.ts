/** Listings from a replica's prefix index, compared with the records that it holds. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.js';
import { isUnderPrefix, storedKey } from '../../../src/base/databases.js';
import { definite } from '../../../src/base/errors.js';
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { EXAMINED_MAX } from '../../../src/replication/replica/scan-range.js';
import { LISTED_PREFIXES_MAX } from '../../../src/replication/replica/scan-rpc.js';
import { scanIndexed } from '../../../src/replication/watch/indexed-scan.js';
import { inPasses } from '../../../src/replication/watch/listed-prefixes.js';
import { PrefixIndex } from '../../../src/replication/watch/prefix-index.js';
import { PrefixSet } from '../../../src/replication/watch/prefix-set.js';
import { SLOT_COUNT, type Slot } from '../../../src/ring/slot.js';
import { slotOfEngineKey } from '../../../src/storage/keyspace.js';
import { checkRecord, encodeRecord } from '../../../src/version/record.js';
import { RecordRef } from '../../../src/version/record-ref.js';
import { HASH_LO, replicaRig } from '../../replication/replica-rig.js';

const RECORD = new RecordRef().setWhole(
  encodeRecord({ time: 1, node: 1, tombstone: false, expiryMs: 0, value: Uint8Array.of(1) }, HASH_LO),
);
const RUN = { prefix: new Uint8Array(0), limit: 7, bytesMax: 1e6, values: false, takesDamaged: true };

/** The number in a key selects its slot. */
const hashOf = (key: string) => (Number(/\d+/.exec(key) ?? 0) % 4096) * 2 ** 20;

async function indexRig(slotBytesMax = 1e9) {
  const rig = await replicaRig({ cacheBytes: 0 });
  const { clock, store } = rig;
  const watched = new Set<string>();
  const notifier = {
    prefixes: () => [...watched],
    get hasPrefixes() {
      return watched.size > 0;
    },
  };
  const index = new PrefixIndex({ clock, store, notifier, bytesMax: slotBytesMax * SLOT_COUNT });
  const parts = { ...rig, isSound: (_key: Uint8Array, record: Uint8Array) => checkRecord(record, HASH_LO) };
  const run = async (prefixes: string[], from: Uint8Array = new Uint8Array(2)) => {
    let isDone = false;
    const result = scanIndexed(parts, index, { ...RUN, from, watched: prefixes.map(latin1Bytes) }).finally(
      () => {
        isDone = true;
      },
    );
    while (!isDone) await rig.settle();
    return result;
  };
  return {
    ...rig,
    watched,
    index,
    run,
    put: (key: string) => store.put(hashOf(key), HASH_LO, latin1Bytes(key), 0, key.length, RECORD),
    remove: (key: string) => store.remove(hashOf(key), HASH_LO, latin1Bytes(key), 0, key.length),
    async list(...prefixes: string[]) {
      const keys: string[] = [];
      for (let from: Uint8Array | null = new Uint8Array(2); from !== null; ) {
        const { entries, upTo } = await run(prefixes, from);
        keys.push(...entries.map(([key]) => latin1(key, 2)));
        from = upTo;
        index.onTick(clock.monotonicMs());
      }
      return keys.sort();
    },
  };
}

for (const slotBytesMax of [1e9, 200, 100, 40, 0])
  t.test(`listings agree with a model, with ${slotBytesMax} bytes for each slot`, async (t) => {
    const [rig, random, model] = [await indexRig(slotBytesMax), new SeededRandom(1), new Set<string>()];
    const text = (length: number) => {
      const key = Uint8Array.from({ length }, () => [0x61, 0xff][random.below(2)]!);
      return latin1(storedKey(random.below(2), key));
    };
    for (let round = 0; round < 100; round++) {
      // The changes race with a build.
      const racing = rig.run([text(random.below(5))]);
      for (let i = 0; i < 10; i++) {
        const key = text(1 + random.below(4)) + ['', 1, 255, 256, 2000, 4095][random.below(6)];
        if (model.delete(key)) rig.remove(key);
        else if (rig.put(key) > 0) model.add(key);
      }
      await racing;
      await rig.settle();
      const prefixes = Array.from({ length: 1 + random.below(5) }, () => text(random.below(6)));
      const expected = [...model].filter((key) =>
        prefixes.some((prefix) => isUnderPrefix(latin1Bytes(key), latin1Bytes(prefix))),
      );
      t.strictSame(await rig.list(...prefixes), expected.sort(), `round ${round}`);
    }
  });

t.test('a slot that is too large keeps the keys near the watched prefixes', async (t) => {
  const rig = await indexRig(200);
  for (const letter of 'abcdefghijklmnopqrstuvwxyz') rig.put(`session:${letter}`);
  for (const key of ['room:a', 'room:b', 'config']) rig.put(key);
  rig.watched.add('room:a').add('config');
  await rig.list('room:a');
  const scans = t.capture(rig.store, 'iterate', rig.store.iterate);
  const scannedSlots = () =>
    scans.args().map((range) => range.map((key) => slotOfEngineKey(key!)).join(' to '));
  for (const [key, slots, why] of [
    ['room:b', [], 'a sibling'],
    ['config', [], 'a prefix that was subscribed'],
    ['session:x', ['0 to 1'], 'an omitted key'],
    ['session:x', [], 'the same again'],
    ['room:a', [], 'the first prefix'],
  ] as const)
    t.strictSame([await rig.list(key), scannedSlots()], [[key], slots], why);
  for (let i = 1; i < 20; i++) rig.put(`room:a${'x'.repeat(i)}`);
  await rig.settle();
  t.strictSame([await rig.list('config'), scannedSlots()], [['config'], ['0 to 1']], 'after an overflow');
});

t.test(
  'a build includes the keys that were put behind its scan, unless the storage has failed',
  async (t) => {
    const [{ index, put }, all] = [await indexRig(), new PrefixSet(['\0'])];
    const build = index.beginBuild(all);
    put('late');
    build.addSlot(0 as Slot, ['\0scanned']);
    t.strictSame(index.keysFor(0, all)?.under(all), ['\0late', '\0scanned']);
    index.onStorageFailed();
    build.addSlot(0 as Slot, ['\0scanned']);
    t.equal(index.keysFor(0, all), undefined);
  },
);

t.test('slots refer to a bounded number of snapshots of the watched prefixes', async (t) => {
  const { index } = await indexRig(0);
  const listings = Array.from({ length: 40 }, (_, slot) => new PrefixSet([`\0${slot}:`]));
  for (const [slot, listed] of listings.entries())
    index.beginBuild(listed).addSlot(slot as Slot, ['\0other']);
  t.equal(listings.filter((listed, slot) => index.keysFor(slot, listed)).length, 16);
});

t.test(
  'a large store is indexed in bounded steps, and later listings read only their own records',
  async (t) => {
    const rig = await indexRig();
    for (let i = 0; i < 1.2 * EXAMINED_MAX; i++) rig.put(`other${i % 2}-${i}`);
    // The first step ends inside slot 1, before its watched key.
    for (const key of ['w0', 'w1', 'w4095']) rig.put(key);
    await rig.settle();
    const scans = t.capture(rig.store, 'iterate', rig.store.iterate);
    t.strictSame([await rig.list('w'), scans().length], [['w0', 'w1', 'w4095'], 2]);
    rig.put('w7');
    rig.remove('w0');
    await rig.settle();
    const reads = t.capture(rig.store, 'readStored', rig.store.readStored);
    t.strictSame([await rig.list('w'), scans().length], [['w1', 'w4095', 'w7'], 0]);
    t.equal(reads.args().flat(2).length, 3);
  },
);

t.test('an index includes a record that was still queued when it was created', async (t) => {
  const rig = await indexRig();
  rig.put('w');
  await rig.list('w');
  t.strictSame(await rig.list('w'), ['w']);
});

t.test('after a failed removal, a record is listed if the disk still has it', async (t) => {
  const rig = await indexRig();
  const outcomes = new Set<string>();
  for (let i = 0; i < 10; i++) {
    rig.put('w');
    await rig.list('w');
    rig.fail();
    rig.remove('w');
    await rig.settle();
    await rig.recover();
    const isStored = rig.disk.get(latin1Bytes('\0\0w')) !== undefined;
    outcomes.add(`${isStored ? 'stored' : 'gone'}: [${await rig.list('w')}]`);
  }
  t.strictSame([...outcomes].sort(), ['gone: []', 'stored: [w]']);
});

t.test('corruption is reported as by an ordinary scan', async (t) => {
  const rig = await indexRig();
  rig.put('w');
  await rig.settle();
  rig.corrupt('w');
  const damaged = async () => (await rig.run(['w'])).damaged?.map((key) => latin1(key, 2));
  t.strictSame(await damaged(), ['w']);
  rig.store.readStored = () => Promise.reject(definite('STORAGE_FAILED', 'a corrupt block'));
  t.strictSame(await damaged(), ['w'], 'also if the lookup fails');
  rig.index.onStorageFailed();
  const iterate = rig.store.iterate.bind(rig.store);
  rig.store.iterate = (from, to) =>
    Object.defineProperty(iterate(from, to), 'corruptSlots', { value: new Set([5]) });
  for (const listing of ['first', 'second']) t.strictSame((await rig.run(['x'])).voteless, [5], listing);
});

t.test('writes are no longer observed a minute after the last prefix watch', async (t) => {
  const { index, watched, list, store } = await indexRig();
  t.equal(store.keyObserver, undefined);
  watched.add('w');
  await list('w');
  index.onTick(2_000_000);
  watched.clear();
  index.onTick(2_059_000);
  t.equal(store.keyObserver, index);
  index.onTick(2_061_000);
  t.equal(store.keyObserver, undefined);
});

t.test('a pass has a bounded number and size of prefixes', async (t) => {
  for (const [count, length, sizes] of [
    [0, 4, []],
    [LISTED_PREFIXES_MAX, 4, [LISTED_PREFIXES_MAX]],
    [LISTED_PREFIXES_MAX + 1, 4, [LISTED_PREFIXES_MAX, 1]],
    [70, 8192, [32, 32, 6]],
  ] as const) {
    const listings = Array.from({ length: count }, (_, i) => ({
      target: { text: `${i}`.padEnd(length), isPrefix: true },
    }));
    t.strictSame(
      inPasses(listings).map((pass) => pass.length),
      sizes,
    );
  }
});
