/** Stores with the files of a terabyte and more, and with the file numbers of many years. The files are small, but as many. */
import t from 'tap';
import { DataFiles } from '../../../src/storage/log/data-file.ts';
import { decodeManifest, encodeManifest } from '../../../src/storage/log/manifest.ts';
import { FILES_PER_STEP } from '../../../src/storage/log/merge-policy.ts';
import { addColdFiles } from '../../support/cold-files.ts';
import { storeIn } from '../../support/virtual-directory.ts';
import { VirtualStore } from './virtual-store.ts';

const FILE_BYTES = 4096;
const SIZES = { fileBytesMax: FILE_BYTES, fileBytesMin: FILE_BYTES, garbageBytes: 0 };
const keyOf = (i: number) => Uint8Array.of(0, 1, i);
const valueIn = (round: number) => new Uint8Array(500).fill(round);
const ALL = { from: Uint8Array.of(0, 0), to: Uint8Array.of(1, 0) };

async function closedStore(): Promise<VirtualStore> {
  const store = await new VirtualStore(SIZES).open();
  await store.write([[keyOf(100), valueIn(100)]]);
  await store.engine.close();
  return store;
}

/** Overwrites eight keys, and deletes one that the oldest file holds. */
async function churn(store: VirtualStore, rounds: number): Promise<void> {
  await store.write([[keyOf(100)]]);
  for (let round = 1; round <= rounds; round++) {
    await store.write(Array.from({ length: 8 }, (_, i) => [keyOf(i), valueIn(round)]));
    while (store.engine.use!.isMerging) await new Promise(setImmediate);
  }
}

async function contentAfterRestart(store: VirtualStore) {
  await store.engine.close();
  await store.open();
  const values = (await store.read(ALL)).map(([, value]) => value[0]);
  await store.engine.close();
  return { values, hasLost: store.engine.hasDroppedWrites || store.engine.lostTail !== undefined };
}

t.test('with the files of a terabyte, merges keep up, and no step visits every file', async (t) => {
  const store = await closedStore();
  await addColdFiles(storeIn(store.disk), 32_768, FILE_BYTES);
  await store.open();
  let [visits, visitsMax] = [0, 0];
  const { each } = DataFiles.prototype;
  t.teardown(() => Object.assign(DataFiles.prototype, { each }));
  DataFiles.prototype.each = function* () {
    // The manifest lists every file.
    const isExempt = new Error().stack!.includes('DataFiles.all');
    for (const file of each.call(this)) {
      if (!isExempt && visits++ === 0) queueMicrotask(() => (visits = 0));
      visitsMax = Math.max(visitsMax, visits);
      yield file;
    }
  };
  const { listings } = store.disk;
  await churn(store, 20);
  const { merges, files } = store.engine.use!;
  t.ok(merges >= 10 && files < 32_768 + 10, `${merges} merges have left ${files} files`);
  t.equal(store.disk.listings, listings);
  t.ok(visitsMax > 0 && visitsMax <= 2 * FILES_PER_STEP, `${visitsMax} files in one step`);
  t.strictSame(await contentAfterRestart(store), { values: Array(8).fill(20), hasLost: false });
});

t.test('a store with as many files as an id can name opens, and can delete', async (t) => {
  const store = await closedStore();
  const own = [...store.disk.files.keys()].filter((name) => name.endsWith('.data')).length;
  await addColdFiles(storeIn(store.disk), 65_535 - own, FILE_BYTES);
  await store.open();
  t.equal((await store.read(ALL)).length, 1);
  await store.write([[keyOf(100)]]);
  t.strictSame(await contentAfterRestart(store), { values: [], hasLost: false });
});

for (const [name, numbers] of Object.entries({
  'file numbers pass 2^31': { nextNumber: 2 ** 31 - 5 },
  'the sequence of the manifest passes 2^31': { sequence: 2 ** 31 - 5 },
  'the sequence of the manifest passes 2^32': { sequence: 2 ** 32 - 5 },
}))
  t.test(name, async (t) => {
    const store = await closedStore();
    const files = storeIn(store.disk);
    const manifest = decodeManifest(new Int32Array(files.read('manifest-0').slice().buffer))!;
    for (const copy of ['manifest-0', 'manifest-1'])
      files.write(copy, new Uint8Array(encodeManifest({ ...manifest, ...numbers }).slice().buffer));
    for (let rounds = 1; rounds <= 8; rounds++) {
      await store.open();
      await churn(store, rounds);
      if (rounds % 2 === 0) {
        store.disk.kill();
        await store.open();
      }
      t.strictSame(await contentAfterRestart(store), { values: Array(8).fill(rounds), hasLost: false });
    }
  });
