/** Listings from a replica's prefix indexes, compared with the records that it holds. */
import t from 'tap';
import { latin1, latin1Bytes } from '../../../src/base/bytes.js';
import { storedKey } from '../../../src/base/databases.js';
import { definite } from '../../../src/base/errors.js';
import { SeededRandom } from '../../../src/base/seeded-random.js';
import { EXAMINED_MAX } from '../../../src/replication/replica/scan-range.js';
import { scanIndexed } from '../../../src/replication/watch/indexed-scan.js';
import { LISTED_PREFIXES_MAX, listedPrefixes } from '../../../src/replication/watch/listed-prefixes.js';
import { PrefixIndexes } from '../../../src/replication/watch/prefix-index.js';
import { TargetIndex } from '../../../src/replication/watch/target-index.js';
import { checkRecord, encodeRecord } from '../../../src/version/record.js';
import { RecordRef } from '../../../src/version/record-ref.js';
import { HASH_LO, replicaRig } from '../../replication/replica-rig.js';

const RECORD = new RecordRef().setWhole(
  encodeRecord({ time: 1, node: 1, tombstone: false, expiryMs: 0, value: Uint8Array.of(1) }, HASH_LO),
);
const RUN = { prefix: new Uint8Array(0), limit: 7, bytesMax: 1e6, values: false, takesDamaged: true };

/** The number in a key selects its slot. */
const hashOf = (key: string) => (Number(/\d+/.exec(key) ?? 0) % 4096) * 2 ** 20;

async function indexRig(bytesMax = 1e9) {
  const rig = await replicaRig({ cacheBytes: 0 });
  const { clock, store } = rig;
  const watched = new Set<string>();
  const indexes = new PrefixIndexes({ clock, store, isWatched: (prefix) => watched.has(prefix), bytesMax });
  const parts = { ...rig, isSound: (_key: Uint8Array, record: Uint8Array) => checkRecord(record, HASH_LO) };
  const run = async (prefixes: string[], from: Uint8Array = new Uint8Array(2)) => {
    let isDone = false;
    const result = scanIndexed(
      parts,
      prefixes.map((prefix) => indexes.use(prefix)),
      { ...RUN, from },
    ).finally(() => {
      isDone = true;
    });
    while (!isDone) await rig.settle();
    return result;
  };
  return {
    ...rig,
    watched,
    indexes,
    run,
    put: (key: string) => store.put(hashOf(key), HASH_LO, latin1Bytes(key), 0, key.length, RECORD),
    remove: (key: string) => store.remove(hashOf(key), HASH_LO, latin1Bytes(key), 0, key.length),
    async list(...prefixes: string[]) {
      const keys: string[] = [];
      for (let from: Uint8Array | null = new Uint8Array(2); from !== null; ) {
        const { entries, upTo } = await run(prefixes, from);
        keys.push(...entries.map(([key]) => latin1(key, 2)));
        from = upTo;
        indexes.onTick(clock.monotonicMs());
      }
      return keys.sort();
    },
  };
}

for (const bytesMax of [1e9, 20_000, 0])
  t.test(`listings agree with a model, with ${bytesMax} bytes for the indexes`, async (t) => {
    const [rig, random, model] = [await indexRig(bytesMax), new SeededRandom(1), new Set<string>()];
    const text = (length: number) => Array.from({ length }, () => 'a\xe9'[random.below(2)]).join('');
    for (let round = 0; round < 60; round++) {
      // The changes race with the build of an index.
      const racing = rig.run([text(random.below(4))]);
      for (let i = 0; i < 10; i++) {
        const key = text(3) + [0, 1, 255, 256, 2000, 4095][random.below(6)];
        if (model.delete(key)) rig.remove(key);
        else if (rig.put(key) > 0) model.add(key);
      }
      await racing;
      await rig.settle();
      const prefixes = [text(random.below(4)), text(random.below(4))];
      const expected = [...model].filter((key) => prefixes.some((prefix) => key.startsWith(prefix)));
      t.strictSame(await rig.list(...prefixes), expected.sort(), `round ${round}`);
    }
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
  const iterate = rig.store.iterate.bind(rig.store);
  rig.store.iterate = (from, to) =>
    Object.defineProperty(iterate(from, to), 'corruptSlots', { value: new Set([5]) });
  for (const listing of ['first', 'second']) t.strictSame((await rig.run(['x'])).voteless, [5], listing);
});

t.test(
  'the largest index is dropped first, and writes are no longer observed a minute after the last watch',
  async (t) => {
    const { indexes, watched, put, store } = await indexRig(20_000);
    const [small, large] = [indexes.use('s'), indexes.use('l')];
    watched.add('s').add('l');
    for (let i = 0; i < 100; i++) put(`l${i}`);
    indexes.onTick(1_000_000);
    t.strictSame([indexes.use('s') === small, indexes.use('l') === large], [true, false]);
    indexes.onTick(2_000_000);
    watched.clear();
    indexes.onTick(2_059_000);
    t.equal(store.keyObserver, indexes);
    indexes.onTick(2_061_000);
    t.equal(store.keyObserver, undefined);
  },
);

t.test('shortened prefixes cover the original ones, in every database', async (t) => {
  for (const [count, expected, textOf] of [
    [LISTED_PREFIXES_MAX, LISTED_PREFIXES_MAX, (i: number) => `user:${i}:`],
    [5000, 50 * 16, (i: number) => `user:${`${i}`.padStart(4, '0')}:`],
    [4096, 16, (i: number) => String.fromCharCode(i >>> 4)],
    [32, 16, (i: number) => `${'x'.repeat(300)}${i}`],
  ] as const) {
    const keys = Array.from({ length: count }, (_, i) => storedKey(i % 16, latin1Bytes(textOf(i))));
    const { watched } = listedPrefixes(keys.map((key) => latin1(key)));
    const targets = new TargetIndex<true>();
    for (const prefix of watched) targets.add({ text: latin1(prefix), isPrefix: true }, true);
    t.equal(watched.length, expected);
    t.ok(keys.every((key) => targets.covering(key).length > 0));
  }
});
