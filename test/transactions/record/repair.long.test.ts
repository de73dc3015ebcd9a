/** The tree of a committed record follows its key through slot moves, lost disks and missed writes, and survives a flush. */
import t from 'tap';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { AFTER, problemsAtRest, recordRig, stall } from './rig.ts';

type Rig = Awaited<ReturnType<typeof recordRig>>;

/** Commits, and lets no node release a key during `meanwhile`. Afterwards, no node has the writes in memory. */
async function whileCommitted(rig: Rig, meanwhile: () => Promise<void>): Promise<void> {
  const { cluster, transact } = rig;
  const releases = stall(Steps.prototype, 'release');
  await cluster.until(transact()).then(meanwhile).finally(releases.stop);
  for (const name of cluster.names) await cluster.restart(name);
  await cluster.linked();
}

async function loseDisk({ cluster }: Rig, name: string): Promise<void> {
  cluster.loseDisk(name);
  await cluster.until(cluster.start(name));
  await cluster.eventually(() => !cluster.losses.has(name));
}

t.test('new members get it', async (t) => {
  const rig = await recordRig();
  const { cluster } = rig;
  await whileCommitted(rig, async () => {
    for (const name of 'efg') {
      cluster.add(name);
      await cluster.until(cluster.start(name));
    }
    await cluster.settled();
  });
  t.strictSame([await rig.read('e'), rig.problems], [AFTER, []]);
});

t.test('every node in turn loses its disk', async (t) => {
  const rig = await recordRig();
  await whileCommitted(rig, async () => {
    for (const name of rig.cluster.names) await loseDisk(rig, name);
  });
  t.strictSame([await rig.read(), await problemsAtRest(rig)], [AFTER, []]);
});

t.test('a node that was down catches up', async (t) => {
  const rig = await recordRig({}, 1, [...'abc']);
  const { cluster } = rig;
  cluster.crash('c');
  await whileCommitted(rig, async () => {
    t.strictSame(rig.recordTreesOn(), ['a', 'b']);
    await cluster.until(cluster.start('c'));
    await cluster.eventually(() => rig.recordTreesOn().length === 3);
  });
  t.strictSame([await rig.read('c'), rig.problems], [AFTER, []]);
});

t.test('a flush leaves no key and no page', async (t) => {
  const rig = await recordRig();
  await whileCommitted(rig, async () => {});
  t.equal(await rig.run('b', ['FLUSHALL']), '+OK');
  t.strictSame([await rig.read(), await problemsAtRest(rig)], [{}, []]);
});
