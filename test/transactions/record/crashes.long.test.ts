/** A transaction with a paged record is atomic, whenever its coordinator dies or a backup is cut, and leaves no pages behind. */
import t from 'tap';
import { LeasedTree } from '../../../src/replication/transfers/leased-tree.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { BackupClient } from '../../support/backup-client.ts';
import {
  AFTER,
  BEFORE,
  contentOfBackup,
  problemsAtRest,
  recordRig,
  SWEPT_MS,
  stall,
  withoutEarlyUploads,
} from './rig.ts';

const PHASES = {
  'during the upload': [() => stall(LeasedTree.prototype, 'put', 1), BEFORE],
  'before the commit': [() => stall(Steps.prototype, 'storeCommit'), BEFORE],
  'before the releases': [() => stall(Steps.prototype, 'release'), AFTER],
  'among the releases': [() => stall(Steps.prototype, 'storeRelease', 5), AFTER],
  'during the early upload of a collection': [() => stall(LeasedTree.prototype, 'completeAll', 1), BEFORE],
  'before any upload of a collection': [() => stall(Steps.prototype, 'release'), AFTER, withoutEarlyUploads],
  'during the late upload of a collection': [
    () => stall(LeasedTree.prototype, 'completeAll', 1),
    AFTER,
    withoutEarlyUploads,
  ],
} as const;

for (const [phase, [stalling, content, around]] of Object.entries(PHASES))
  t.test(`the coordinator dies ${phase}, just after the cut of a backup`, async (t) => {
    const rig = await recordRig();
    const { cluster } = rig;
    const reach = () => rig.reach(stalling());
    await (around?.(reach) ?? reach());
    const backup = await new BackupClient(cluster, 'b').begin();
    cluster.crash('a');
    t.strictSame(await rig.read(), content);
    await cluster.run(SWEPT_MS);
    await backup.read();
    t.strictSame(contentOfBackup(backup.bytes), content, 'the backup, read after the cleanup');
    await backup.call({ op: 'end', isComplete: true });
    t.strictSame(await problemsAtRest(rig), []);
  });

t.test('the sweeper alone finishes it', async (t) => {
  const rig = await recordRig();
  await rig.reach(stall(Steps.prototype, 'release'));
  rig.cluster.crash('a');
  t.strictSame(await problemsAtRest(rig), []);
  t.strictSame(await rig.read(), AFTER);
});
