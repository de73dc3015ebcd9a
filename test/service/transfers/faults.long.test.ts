/** Transfers that outlast sweeps, leases, moves and failures. */
import t from 'tap';
import { pause } from '../../../src/ports/pause.ts';
import { Space } from '../../../src/storage/space/space.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { drain, LONG_MS, partsOf, Rig, sample } from './rig.ts';

const HASH = sample('hash');

/** Uploads {@link HASH}, and calls `midway` after two parts. */
function upload({ cluster, kv }: Rig, midway: () => unknown) {
  async function* parts() {
    const all = [...partsOf(HASH)];
    yield* all.slice(0, 2);
    await midway();
    yield* all.slice(2);
  }
  return cluster.until(kv.writeParts('k', 'hash', parts()), 3 * LONG_MS);
}

/** The key's replicas. The client talks to the first from now on. */
async function ownersOf({ cluster, kv }: Rig): Promise<string[]> {
  const { owners } = await cluster.until(kv.owners('k'));
  await cluster.run(100);
  return owners.map(({ name }) => name);
}

t.test('an idle download keeps its version after a delete, and frees it when closed', async (t) => {
  const rig = await Rig.start();
  await rig.write('k', HASH);
  const [download, pages] = [await rig.open('k'), rig.pages('a')];
  await rig.cluster.until(rig.kv.delete('k'));
  await rig.cluster.run(LONG_MS);
  t.strictSame(
    rig.cluster.names.map((name) => rig.pages(name)),
    [pages, pages, pages],
  );
  t.strictSame(await rig.cluster.until(drain(download)), HASH);
  await t.resolves(rig.freed());
});

t.test('an idle upload keeps its pages, and is invisible until it commits', async (t) => {
  const rig = await Rig.start();
  await upload(rig, async () => {
    await rig.kv.set('k', 'meanwhile');
    const pages = rig.pages('b');
    await pause(rig.cluster.clock, LONG_MS);
    // The commit alone proves nothing, because the caches would supply freed pages.
    t.ok(pages > 0 && rig.pages('b') === pages);
    t.equal(await rig.kv.get('k'), 'meanwhile');
  });
  t.strictSame(await rig.read('k'), HASH);
});

t.test('an upload outlasts a stalled replica, which gets the collection later', async (t) => {
  const rig = await Rig.start();
  const [first, , third] = await ownersOf(rig);
  await upload(rig, () => rig.cluster.pause(third!));
  t.ok(rig.pages(third!) < rig.pages(first!));
  rig.cluster.resume(third!);
  await rig.cluster.eventually(() => rig.cluster.stored(third!, 'k') !== undefined);
  t.equal(rig.pages(third!), rig.pages(first!));
});

t.test('an upload fails definitely without a majority, space or its node, and leaves no page', async (t) => {
  const rig = await Rig.start();
  const { cluster } = rig;
  const [first] = await ownersOf(rig);
  await t.rejects(
    upload(rig, () => cluster.isolate(first!)),
    { code: 'QUORUM_UNAVAILABLE', definite: true },
  );
  cluster.heal();
  await cluster.linked();
  const restart = () => {
    cluster.crash(first!);
    return cluster.start(first!);
  };
  await t.rejects(upload(rig, restart), { code: 'CONFLICT', definite: true });
  await cluster.linked();
  const { report } = Space.prototype;
  t.teardown(patch(Space.prototype, { report() {} }));
  const fill = () =>
    cluster.names.map((name) => report.call(cluster.machine(name).node!.space!, 'disk', 'short'));
  await t.rejects(upload(rig, fill), { code: 'NO_SPACE', definite: true });
  t.equal(await rig.read('k'), undefined);
  t.ok(rig.pages(first!) > 0);
  await t.resolves(rig.freed(LONG_MS));
});

t.test('transfers outlast the move of their slot to another node', async (t) => {
  const rig = await Rig.start({ nodes: ['a', 'b'], options: { replicas: 1 } });
  const { cluster, kv } = rig;
  const [owner] = await ownersOf(rig);
  await rig.write('k', sample('zset'));
  const download = await rig.open('k');
  await upload(rig, async () => {
    await kv.delete('k');
    await kv.changeCluster({ change: 'weight', name: owner!, weight: 0 });
    await pause(cluster.clock, LONG_MS);
  });
  t.notSame(await ownersOf(rig), [owner]);
  t.strictSame(await cluster.until(drain(download)), sample('zset'));
  t.strictSame(await rig.read('k'), HASH);
});
