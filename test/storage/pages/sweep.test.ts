/** What the sweep frees, what it keeps, and when it runs. */

import t from 'tap';
import { wholeOf } from '../../../src/base/bytes.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { engineKey } from '../../../src/storage/keyspace.ts';
import { KeySweep } from '../../../src/storage/pages/key-sweep.ts';
import { TRACKED_KEYS_MAX } from '../../../src/storage/pages/ledgers.ts';
import { GRACE_MS } from '../../../src/storage/pages/page-sweeper.ts';
import { PINNED_KEYS_MAX } from '../../../src/storage/pages/snapshot-pins.ts';
import { steadyDisk } from '../../support/log-disk.ts';
import { FUZZ_SEED } from '../../support/seeds.ts';
import { EXACT, keyOf, Rig, Tree } from './rig.ts';

/** A rig with one tree and no ledger. */
async function settled(size?: number) {
  const rig = await Rig.open();
  const tree = rig.write(Tree.of('a', size));
  await rig.sweepAll();
  return { rig, tree };
}

t.test('replaced pages are freed after the grace period, without a listing', async (t) => {
  const { rig, tree } = await settled();
  const listings = t.capture(rig.engine as Pick<Rig['engine'], 'iterate'>, 'iterate', rig.engine.iterate);
  const newest = rig.write(rig.write(tree.changed(1)).changed(1, 40));
  await rig.run(GRACE_MS);
  t.equal(rig.pages.status().freed, 0);
  await rig.run();
  t.equal(listings().length, 0);
  t.strictSame(await rig.compare(newest), EXACT);
  t.equal(rig.pages.status().unsweptKeys, 0);
});

t.test('a small debt of a large tree waits, unless space is short', async (t) => {
  const { rig, tree } = await settled(2000);
  const isCut = async () => {
    await rig.run(250);
    return [...rig.pages.ledgers.all()][0]!.isSweeping;
  };
  rig.write(tree.changed(1));
  t.notOk(await isCut());
  rig.space.shortage = 'disk';
  t.ok(await isCut());
});

t.test('a hold that begins after the cut keeps everything until its release', async (t) => {
  const { rig, tree } = await settled();
  rig.remove(tree);
  await rig.run(1000);
  const [release, releaseOther] = [rig.pages.hold(tree.key), rig.pages.hold(tree.key)];
  releaseOther();
  releaseOther();
  await rig.run();
  t.strictSame(await rig.compare(tree), EXACT);
  release();
  await rig.run();
  t.strictSame(await rig.compare(), EXACT);
});

t.test('a pin keeps only its tree, and causes no further sweep until its release', async (t) => {
  const { rig, tree } = await settled();
  const release = rig.pages.pin(tree.key, tree.root);
  rig.remove(rig.write(tree.changed(1)));
  await rig.run();
  t.strictSame(await rig.compare(tree), EXACT);
  const { lookUps } = rig.store;
  await rig.run();
  t.equal(rig.store.lookUps, lookUps);
  release();
  await rig.run();
  t.strictSame(await rig.compare(), EXACT);
});

t.test('a snapshot keeps the trees of the held batch, but not later ones', async (t) => {
  const { rig, tree } = await settled();
  const queued = rig.write(Tree.of('b'));
  const [held, { release }] = [rig.committer.hold(), rig.pages.pinSnapshot()];
  const joined = rig.write(queued.changed(1));
  rig.clock.runDeferred();
  rig.remove(joined);
  await rig.finish(held);
  rig.committer.resume();
  rig.write(tree.changed(1));
  await rig.commit();
  rig.remove(tree);
  await rig.run();
  t.strictSame(await rig.compare(tree, joined), EXACT);
  release();
  await rig.run();
  t.strictSame(await rig.compare(), EXACT);
});

t.test('a snapshot with too many changed keys keeps every page, and reports that', async (t) => {
  const { rig, tree } = await settled();
  const snapshot = rig.pages.pinSnapshot();
  for (let i = 0; i < PINNED_KEYS_MAX; i++) rig.pages.onRecord(keyOf(`k${i}`), undefined);
  rig.remove(tree);
  await rig.run();
  t.strictSame(await rig.compare(tree), EXACT);
  t.equal(snapshot.bytes, Infinity);
  snapshot.release();
  await rig.sweepAll();
  t.strictSame(await rig.compare(), EXACT);
});

t.test('the ledgers are bounded, and a listing finds the garbage that they had no room for', async (t) => {
  const { rig, tree } = await settled();
  const releases = Array.from({ length: TRACKED_KEYS_MAX }, (_, i) => rig.pages.hold(keyOf(`k${i}`)));
  rig.remove(tree);
  await rig.run(500);
  void rig.committer.hold();
  const newest = rig.write(rig.write(Tree.of('b')).changed(1));
  t.equal(rig.pages.ledgers.size, TRACKED_KEYS_MAX);
  for (const release of releases) release();
  await rig.run(500);
  rig.committer.resume();
  await rig.sweepAll();
  t.strictSame(await rig.compare(newest), EXACT);
});

const recordKey = ({ key }: Tree) => engineKey(slotOf(key.hashHi), key.key());
const DAMAGE: Record<string, (rig: Rig, tree: Tree) => unknown> = {
  'a corrupt record': (rig, tree) => rig.committer.putRecord(recordKey(tree), wholeOf(new Uint8Array(20))),
  'a corrupt inner page': (rig, tree) =>
    rig.committer.put(tree.engineKeyOf(tree.pages[0]!), new Uint8Array(1)),
  'a lost inner page': (rig, tree) => rig.committer.delete(tree.engineKeyOf(tree.pages[0]!)),
};
for (const [name, damage] of Object.entries(DAMAGE)) {
  t.test(`${name} stops the sweep until it is repaired, and leaks nothing if it is deleted`, async (t) => {
    const { rig, tree: old } = await settled();
    const tree = rig.write(old.changed(1, 20, 40));
    await rig.run(1000);
    damage(rig, tree);
    rig.store.forgetMemory();
    await rig.run(12_000);
    t.equal(rig.pages.status().freed, 0);
    t.equal(
      rig.damaged.includes(tree.pages[0]!.name),
      name.endsWith('page'),
      'a page is reported for repair',
    );
    rig.pages.put(tree.key, tree.pages[0]!);
    rig.write(tree);
    await rig.sweepAll();
    t.strictSame(await rig.compare(tree), EXACT);

    damage(rig, tree);
    await rig.commit();
    rig.remove(tree);
    await rig.sweepAll();
    t.strictSame(await rig.compare(), EXACT);
  });
}

t.test('the daily listing finds a page that no ledger knows', async (t) => {
  const { rig, tree } = await settled();
  for (const page of tree.changed(1).pages) rig.committer.put(tree.engineKeyOf(page), page.bytes);
  await rig.clock.advanceAsync(24 * 3_600_000);
  await rig.run();
  t.strictSame(await rig.compare(tree), EXACT);
});

t.test('a listing that meets a read error is repeated', async (t) => {
  const { rig, tree } = await settled();
  for (const page of tree.changed(1).pages) rig.committer.put(tree.engineKeyOf(page), page.bytes);
  const { iterate } = rig.engine;
  rig.engine.iterate = () => {
    throw new Error('EIO');
  };
  rig.pages.slots.requestAllListings();
  await rig.run();
  rig.engine.iterate = iterate;
  await rig.run(70_000);
  t.strictSame(await rig.compare(tree), EXACT);
});

t.test('on a busy node, garbage is bounded by the writes of two grace periods', async (t) => {
  const { rig, tree: first } = await settled();
  rig.isBusy = true;
  const TICKS = 80;
  let [tree, storedMax] = [first, 0];
  for (let tick = 0; tick < TICKS; tick++) {
    for (let i = 0; i < 10; i++) tree = rig.write(tree.changed(i, 20 + i, 40 + i));
    await rig.run(250);
    storedMax = Math.max(storedMax, rig.pages.stored.written - rig.pages.stored.freed);
  }
  const writtenPerMs = rig.pages.stored.written / (TICKS * 250);
  t.ok(storedMax < writtenPerMs * (2 * GRACE_MS + 1500), `${storedMax} pages`);
});

t.test('forks, pins and repeated puts between any two steps lose no page and leak none', async (t) => {
  for (let seed = FUZZ_SEED; seed < FUZZ_SEED + 12; seed++) {
    const random = new SeededRandom(seed);
    const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
    const rig = await Rig.open(steadyDisk(), pick([0, 65_536]));
    const { pages, sweeper } = rig;
    let current = rig.write(Tree.of('a', 40));
    const { key } = current;
    const versions = [current];
    let resent: Tree['pages'] = [];
    /** A pinned tree, of which the first `count` pages have been found or stored. */
    let copy = { tree: current, count: 0, release: pages.pin(key, current.root) };
    const fork = () => {
      versions.push(pick(versions).changed(random.below(40)));
      return versions.at(-1)!;
    };
    const actions = [
      () => (current = rig.write(pick(versions))),
      () => {
        resent.push(pick(pick(versions).pages));
        pages.put(key, resent.at(-1)!);
      },
      () => {
        for (const page of copy.tree.pages.slice(copy.count, copy.count + 8))
          if (!pages.has(key, page.name)) pages.put(key, page);
        copy.count += 8;
      },
      () => {
        if (copy.count < copy.tree.pages.length) return;
        const tree = fork();
        copy.release();
        copy = { tree, count: 0, release: pages.pin(key, tree.root) };
      },
      () => rig.clock.advance(0.2),
    ];
    let lost = 0;
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < 6; i++) current = rig.write(fork());
      const ledger = pages.ledgers.changing(key);
      ledger.cut();
      ledger.isSweeping = true;
      resent = [];
      const sweep = new KeySweep(sweeper, ledger, current.root);
      while (ledger.isSweeping) {
        actions[random.below(actions.length + 2)]?.();
        sweeper.budget = pick([6, 8, 10, 140]);
        ledger.isSweeping = sweep.step() === 'paused';
        const needed = [...current.pages, ...copy.tree.pages.slice(0, copy.count), ...resent];
        lost += needed.filter(({ name }) => !pages.has(key, name)).length;
      }
    }
    copy.release();
    await rig.run();
    t.strictSame(
      { lost, ...(await rig.compare(current)) },
      { lost: 0, ...EXACT },
      `QUORAL_FUZZ_SEED=${seed}`,
    );
  }
});
