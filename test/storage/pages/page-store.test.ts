/** Storing, reading and freeing pages. */
import t from 'tap';
import { latin1 } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { migrateEngine } from '../../../src/storage/level/engine-migration.ts';
import { LogEngine } from '../../../src/storage/log/log-engine.ts';
import { LogDisk, steadyDisk } from '../../support/log-disk.ts';
import { memoryStore } from '../../support/memory-store.ts';
import type { VirtualClock } from '../../support/virtual-clock.ts';
import { VirtualFiles } from '../../support/virtual-directory.ts';
import { EXACT, keyOf, Rig, Tree } from './rig.ts';

const CACHE_BYTES = 64 * 1024;
const texts = (pages: readonly (Uint8Array | undefined)[]) => pages.map((page) => page && latin1(page));
const inMemory = { engine: (clock: VirtualClock) => memoryStore(clock) };
const logDisk = new LogDisk(new SeededRandom(1));
logDisk.setPageCacheShare(0.5);
const DISKS = {
  memory: inMemory,
  log: logDisk,
};

for (const [name, disk] of Object.entries(DISKS)) {
  t.test(`${name}: pages are stored, repaired, listed after a restart, and freed`, async (t) => {
    const before = await Rig.open(disk);
    const first = before.write(Tree.of('a', 400));
    const [tree, other] = [before.write(first.changed(1, 50)), before.write(Tree.of('ab'))];
    const orphan = Tree.of('orphan');
    for (const page of orphan.pages) before.pages.put(orphan.key, page);
    const leaf = tree.pages.at(-1)!;
    before.committer.put(tree.engineKeyOf(leaf), leaf.bytes.subarray(1));
    await before.commit();

    const rig = new Rig(before.clock, before.engine, CACHE_BYTES);
    const expected = texts(tree.pages.map(({ bytes }) => bytes));
    t.strictSame(texts(await rig.finish(rig.pages.load(tree.key, tree.pages))), expected.with(-1, undefined));
    t.strictSame(rig.damaged, [leaf.name]);
    t.equal(rig.pages.get(tree.key, leaf), undefined);
    rig.pages.put(tree.key, leaf);
    await rig.sweepAll();
    t.strictSame(await rig.compare(tree, other), EXACT);
    t.strictSame(texts(await rig.finish(rig.pages.verify(tree.key, tree.pages))), expected);
    t.ok(rig.pages.has(tree.key, leaf.name));

    rig.remove(tree);
    await rig.sweepAll();
    t.strictSame(await rig.compare(other), EXACT);
    t.notOk(rig.pages.has(tree.key, leaf.name));
    await rig.finish(rig.engine.close());
  });
}

t.test('queued pages are copied, and stay readable when the cache overflows or shrinks', async (t) => {
  const { pages, cache } = await Rig.open(steadyDisk(), CACHE_BYTES);
  const tree = Tree.of('a', 1500);
  for (const page of tree.pages) {
    const bytes = page.bytes.slice();
    pages.put(tree.key, { name: page.name, bytes });
    pages.remember(tree.key, page);
    bytes.fill(0);
  }
  cache.resize(1024, 0);
  pages.stored.releaseMemory();
  t.ok(tree.pages.every((page) => latin1(pages.get(tree.key, page)!) === latin1(page.bytes)));
});

t.test('the page cache follows the size of the record cache', async (t) => {
  const rig = await Rig.open(steadyDisk(), CACHE_BYTES);
  const tree = Tree.of('a', 1500);
  for (const limit of [CACHE_BYTES, 8192, CACHE_BYTES]) {
    rig.cache.resize(limit, 0);
    for (const page of tree.pages) rig.pages.remember(tree.key, page);
    t.equal(Math.ceil(rig.pages.status().cacheBytes / 1024), limit / 2048);
  }
});

t.test('a page that is only cached, of another key, or queued for deletion is not stored', async (t) => {
  const rig = await Rig.open(steadyDisk(), CACHE_BYTES);
  const { pages } = rig;
  const tree = Tree.of('a');
  const page = tree.pages[0]!;
  const state = async (key = tree.key) => [
    pages.get(key, page) !== undefined,
    pages.has(key, page.name),
    (await pages.verify(key, [page]))[0] !== undefined,
  ];
  pages.remember(tree.key, page);
  t.strictSame(await state(), [true, false, false]);
  pages.put(tree.key, page);
  t.strictSame(await state(keyOf('b')), [false, false, false]);
  await rig.commit();
  pages.stored.delete(tree.key, page.name);
  t.strictSame(await state(), [true, false, false]);
  rig.clock.runDeferred();
  pages.put(tree.key, page);
  t.strictSame(await state(), [true, true, true], 'a put in the next batch overrides the deletion');
  t.strictSame(rig.damaged, []);
});

t.test('reads from the page cache are limited per turn', async (t) => {
  const rig = await Rig.open();
  const { key, pages } = rig.write(Tree.of('a', 1500));
  for (let turn = 0; turn < 2; turn++) {
    await rig.commit();
    t.equal(pages.filter((page) => rig.pages.get(key, page) !== undefined).length, 512);
  }
});

t.test('a storage failure forgets queued pages, keeps pins, and leaks nothing', async (t) => {
  const disk = steadyDisk();
  const rig = await Rig.open(disk, CACHE_BYTES);
  const pinned = rig.write(Tree.of('a'));
  rig.pages.pin(pinned.key, pinned.root);
  const tree = rig.write(rig.write(pinned.changed(1)).changed(1));
  await rig.run(1000);
  disk.failure = 'EIO';
  rig.write(tree);
  rig.clock.runDeferred();
  const lost = rig.write(Tree.of('lost'));
  t.notOk(await rig.commit());
  t.equal(rig.pages.put(lost.key, lost.pages[0]!), 0);
  disk.failure = undefined;
  while (rig.storage.isFailed) await rig.clock.advanceAsync(100);
  t.notOk(rig.pages.has(lost.key, lost.pages[0]!.name));
  await rig.run();
  t.strictSame(await rig.compare(tree, pinned), EXACT);
});

t.test('a migration copies pages, and counts them in its progress', async (t) => {
  const [from, to] = [await Rig.open(inMemory), await Rig.open(inMemory)];
  const trees = ['a', 'b', 'c'].map((key) => from.write(Tree.of(key, 800)));
  await from.commit();
  const shares: number[] = [];
  const onProgress = (_: number, share: number) => shares.push(share);
  await to.finish(
    migrateEngine({ from: from.engine, to: to.engine, onProgress, onUnreadable: async () => {} }),
  );
  t.ok(shares[0]! < 1);
  t.equal(shares.at(-1), 1);
  t.strictSame(await to.compare(...trees), EXACT);
});

t.test('the log engine reports lost pages as a loss of their slot only', async (t) => {
  const random = new SeededRandom(1);
  const files = new VirtualFiles(random);
  const disk = {
    engine: (clock: VirtualClock) => new LogEngine({ directory: files.directory(clock), clock, random }),
  };
  const rig = await Rig.open(disk);
  const { key, pages } = Tree.of('a');
  for (const page of pages) rig.pages.put(key, page);
  await rig.commit();
  await rig.finish(rig.engine.close());
  for (const [name, file] of files.files) if (name.endsWith('.data')) file.bytes = file.bytes.slice(0, -500);
  const { engine } = await Rig.open(disk);
  t.strictSame(engine.droppedSlots, new Set([slotOf(key.hashHi)]));
});
