/** A transaction with a paged record is atomic, whenever its coordinator dies or a backup is cut, and leaves no pages behind. */
import t from 'tap';
import { LeasedTree } from '../../../src/replication/transfers/leased-tree.js';
import { PagedWrites } from '../../../src/transactions/committed-writes.js';
import { Steps } from '../../../src/transactions/steps.js';
import { TRANSFER_LEASE_MS } from '../../../src/wire/requests/parts.js';
import { BackupClient } from '../../support/backup-client.js';
import { provisionalOn } from '../readers/rig.js';
import { AFTER, BEFORE, contentOfBackup, recordRig, stall } from './rig.js';

type Rig = Awaited<ReturnType<typeof recordRig>>;
const SWEPT_MS = 20_000;

/** Starts the transaction, and lets it get as far as the stalled step. */
async function reach({ cluster, transact }: Rig, stalled: ReturnType<typeof stall>) {
  const reply = transact();
  reply.catch(() => {});
  await cluster.eventually(stalled.isReached);
  await cluster.run(100);
  stalled.stop();
  return { reply, resume: stalled.resume };
}

async function expectRest(t: { strictSame(a: unknown, b: unknown, name: string): void }, rig: Rig) {
  const { cluster, leaks, problems } = rig;
  const isClean = () =>
    provisionalOn(
      cluster,
      cluster.names.filter((name) => cluster.isRunning(name)),
    ) === 0;
  await cluster.eventually(isClean);
  for (let i = 0; i < 6 && leaks().length > 0; i++) await cluster.run(SWEPT_MS / 2);
  t.strictSame([...problems, ...leaks()], [], 'every stored root was complete, and no other page is left');
}

const PHASES = {
  'during the upload': [() => stall(LeasedTree.prototype, 'put', 1), BEFORE],
  'before the commit': [() => stall(Steps.prototype, 'storeCommit'), BEFORE],
  'before the releases': [() => stall(Steps.prototype, 'release'), AFTER],
  'among the releases': [() => stall(Steps.prototype, 'storeRelease', 5), AFTER],
  'during the upload of a collection': [() => stall(LeasedTree.prototype, 'completeAll', 1), AFTER],
} as const;

for (const [phase, [stalling, content]] of Object.entries(PHASES))
  t.test(`the coordinator dies ${phase}, just after the cut of a backup`, async (t) => {
    const rig = await recordRig();
    const { cluster } = rig;
    await reach(rig, stalling());
    const backup = await new BackupClient(cluster, 'b').begin();
    cluster.crash('a');
    t.strictSame(await rig.read(), content);
    await cluster.run(SWEPT_MS);
    await backup.read();
    t.strictSame(contentOfBackup(backup.bytes), content, 'the backup, read after the cleanup');
    await backup.call({ op: 'end', isComplete: true });
    await expectRest(t, rig);
  });

t.test('the sweeper alone finishes it', async (t) => {
  const rig = await recordRig();
  await reach(rig, stall(Steps.prototype, 'release'));
  rig.cluster.crash('a');
  await expectRest(t, rig);
  t.strictSame(await rig.read(), AFTER);
});

t.test('a commit whose lease has expired does not happen', async (t) => {
  const rig = await recordRig();
  const { resume } = await reach(rig, stall(Steps.prototype, 'storeCommit'));
  const deleted = rig.pagesDeleted();
  await rig.cluster.run(TRANSFER_LEASE_MS + SWEPT_MS);
  t.ok(rig.pagesDeleted() > deleted);
  resume();
  await rig.cluster.run(SWEPT_MS);
  t.strictSame(await rig.read(), BEFORE);
  await expectRest(t, rig);
});

t.test('a resolver that looks a key up after the pages are freed disturbs nothing', async (t) => {
  const rig = await recordRig({ cacheBytes: 0 });
  const { cluster, run } = rig;
  const releases = await reach(rig, stall(Steps.prototype, 'release'));
  const lookUp = stall(PagedWrites.prototype, 'lookUp');
  const reading = run('b', ['GET', 'k7']);
  await reading;
  t.ok(lookUp.isReached());
  lookUp.stop();
  releases.resume();
  await expectRest(t, rig);
  await run('a', ['MULTI'], ['SET', 'k7', 'newer'], ['SET', 'k8', 'newer'], ['EXEC']);
  lookUp.resume();
  await cluster.run(100);
  t.strictSame(await rig.read(), { ...AFTER, k7: 'newer', k8: 'newer' });
});

t.test('a new member gets a committed record with its pages', async (t) => {
  const rig = await recordRig();
  const { cluster } = rig;
  await reach(rig, stall(Steps.prototype, 'release'));
  // No node finishes the transaction while the slots move.
  const releases = stall(Steps.prototype, 'release');
  for (const name of 'efg') {
    cluster.add(name);
    await cluster.until(cluster.start(name));
  }
  await cluster.settled();
  releases.stop();
  for (const name of cluster.names) await cluster.restart(name);
  await cluster.linked();
  t.strictSame(await rig.read('e'), AFTER);
  t.strictSame(rig.problems, []);
});

t.test('below feature level 8, the record stays flat', async (t) => {
  const rig = await recordRig({ featureLevelMax: 7 });
  const uploads = stall(LeasedTree.prototype, 'put');
  await rig.cluster.until(rig.transact()).finally(uploads.stop);
  t.strictSame([await rig.read(), uploads.isReached()], [AFTER, false]);
});
