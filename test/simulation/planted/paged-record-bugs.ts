/** The rules of the paged transaction record (`src/docs/large-transactions.md`). */
import { isDeepStrictEqual } from 'node:util';
import { isSystemKey } from '../../../src/base/system-keys.ts';
import { BackupIntents } from '../../../src/features/backup/take/backup-intents.ts';
import { TreeCompletion } from '../../../src/replication/pages/completion.ts';
import { PageLoader } from '../../../src/replication/pages/page-loader.ts';
import { PageScope, PagesGone } from '../../../src/replication/pages/page-scope.ts';
import { PageGate } from '../../../src/replication/replica/page-gate.ts';
import { SnapshotPins } from '../../../src/storage/pages/snapshot-pins.ts';
import { PagedWrites } from '../../../src/transactions/protocol/committed-writes.ts';
import { RecordTrees } from '../../../src/transactions/protocol/record-trees.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { NO_WRITES } from '../../../src/transactions/protocol/transaction-record.ts';
import { TreeReader } from '../../../src/transactions/protocol/tree-reader.ts';
import { TRANSFER_LEASE_MS } from '../../../src/wire/requests/parts.ts';
import { BackupClient } from '../../support/backup-client.ts';
import {
  AFTER,
  contentOfBackup,
  recordRig,
  SWEPT_MS,
  stall,
  withoutEarlyUploads,
} from '../../transactions/record/rig.ts';
import { type Finder, finder } from './finders.ts';
import { type Interleaving, interleaved } from './interleaving.ts';
import { type PlantedBug, patch, undoAll } from './planted-bug.ts';
import { commitWithoutRelease, get } from './transaction-scripts.ts';
import { NOT_SERIALIZABLE } from './violations.ts';

const ALL_PAGED = { pageBytes: 16, cacheBytes: 0, transactionLimits: { flatRecordBytesMax: 0 } };
const { store } = PageGate.prototype;
const { onRecord } = SnapshotPins.prototype;
const { withPages } = RecordTrees.prototype;
const { lookUp } = TreeReader.prototype;
const { batches } = PagedWrites.prototype;

/** No request can load a page meanwhile. */
function withoutPages(act: () => Promise<void>): Promise<void> {
  const restore = undoAll(
    patch(PageLoader.prototype, { get: () => undefined }),
    patch(PageScope.prototype, { load: () => Promise.reject(new PagesGone()) }),
  );
  return act().finally(restore);
}

/** A reader, and then the sweeper, find a committed record whose pages are out of reach. */
const pagesOutOfReach = interleaved(async (run: Interleaving) => {
  await (await commitWithoutRelease(run, 'v1')).timeOut();
  await withoutPages(() => run.start('b', get('y')).then(() => run.pass(5000)));
}, ALL_PAGED);

const backupWithoutPages = interleaved(async (run) => {
  const releaseY = await commitWithoutRelease(run, 'v1');
  const readBackup = await run.cutBackup('b');
  await withoutPages(() => readBackup().catch(() => {}));
  await releaseY.proceed();
}, ALL_PAGED);

function scripted(script: (rig: Awaited<ReturnType<typeof recordRig>>) => Promise<string[]>): Finder {
  return finder('script', async (seed) => script(await recordRig({ cacheBytes: 0 }, seed)), script);
}

const unless = (actual: unknown, problem: string) => (isDeepStrictEqual(actual, AFTER) ? [] : [problem]);

const expiredLease = scripted(async (rig) => {
  const { resume } = await rig.reach(stall(Steps.prototype, 'storeCommit'));
  await rig.cluster.run(TRANSFER_LEASE_MS + SWEPT_MS);
  resume();
  await rig.cluster.run(100);
  return rig.problems;
});

const backupAfterSweep = scripted(async (rig) => {
  const { resume } = await rig.reach(stall(Steps.prototype, 'release'));
  const backup = await new BackupClient(rig.cluster, 'b').begin();
  resume();
  await rig.cluster.run(SWEPT_MS);
  return backup.read().then(
    () => unless(contentOfBackup(backup.bytes), 'the backup lacks a part of the transaction'),
    (error: Error) => [`the backup failed: ${error.message}`],
  );
});

const resolvedOnFullDisks = scripted(async (rig) => {
  await withoutEarlyUploads(() => rig.reach(stall(Steps.prototype, 'release')));
  const releases = stall(Steps.prototype, 'release');
  rig.exhaustDisks();
  await rig.cluster.run(1000).finally(releases.stop);
  rig.cluster.crash('a');
  releases.resume();
  return unless(
    await rig.cluster
      .run(5000)
      .then(() => rig.read())
      .catch(() => {}),
    'a key stays locked',
  );
});

export const PAGED_RECORD_BUGS: readonly PlantedBug[] = [
  {
    name: 'a resolver takes a missing page of a record for a key that was not written',
    run: pagesOutOfReach,
    violation: NOT_SERIALIZABLE,
    plant: () => patch(TreeReader.prototype, { lookUp: lookUpLeniently }),
  },
  {
    name: 'a resolver takes a missing page of a record for the end of its writes',
    run: pagesOutOfReach,
    violation: NOT_SERIALIZABLE,
    plant: () =>
      patch(PagedWrites.prototype, {
        async *batches(skipped) {
          try {
            yield* batches.call(this, skipped);
          } catch {}
        },
      }),
  },
  {
    name: 'a backup takes a missing page of a record for a key that was not written',
    run: backupWithoutPages,
    violation: /^backup at .* violation: /,
    plant: () => patch(TreeReader.prototype, { lookUp: lookUpLeniently }),
  },
  {
    name: 'a replica takes the root of a record on trust after its upload',
    run: expiredLease,
    violation: / holds a root of .* with a page that it no longer has/s,
    plant: () => patch(TreeCompletion.prototype, { admits: () => true }),
  },
  {
    name: 'a view does not pin the tree of a transaction record',
    run: backupAfterSweep,
    violation: /^the backup failed: /,
    plant: () =>
      patch(SnapshotPins.prototype, {
        onRecord(key) {
          if (!isSystemKey(key.key())) onRecord.call(this, key);
        },
      }),
  },
  {
    name: 'a backup does not look for the new pages of a collection in the record',
    run: finder('script', async (seed) => {
      const rig = await recordRig({}, seed);
      await withoutEarlyUploads(() => rig.reach(stall(Steps.prototype, 'release')));
      const releases = stall(Steps.prototype, 'release');
      const backup = await new BackupClient(rig.cluster, 'b').begin();
      return backup
        .read()
        .then(
          () => [],
          (error: Error) => [`the backup failed: ${error.message}`],
        )
        .finally(releases.stop);
    }),
    violation: /^the backup failed: /,
    plant: () => patch(BackupIntents.prototype, { newPagesOf: () => undefined }),
  },
  {
    name: 'a resolver releases a collection without the new pages in the record',
    run: resolvedOnFullDisks,
    violation: /^a key stays locked/,
    plant: () =>
      patch(RecordTrees.prototype, {
        withPages(key, { value, expiryMs }, ...rest) {
          return withPages.call(this, key, { value, expiryMs }, ...rest);
        },
      }),
  },
  {
    name: 'a full replica refuses the pages of a release',
    run: resolvedOnFullDisks,
    violation: /^a key stays locked/,
    plant: () =>
      patch(PageGate.prototype, {
        store(key, pages) {
          return store.call(this, key, pages);
        },
      }),
  },
];

function lookUpLeniently(this: TreeReader, key: Uint8Array) {
  return lookUp.call(this, key).catch(() => NO_WRITES);
}
