/** How long a committed transaction keeps a collection with many new pages locked, and how often those are uploaded. */
import t, { type Test } from 'tap';
import { pause } from '../../../src/ports/pause.ts';
import { LeasedTree } from '../../../src/replication/transfers/leased-tree.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { TRANSFER_LEASE_MS } from '../../../src/wire/requests/parts.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { numbers } from '../pages/rig.ts';
import { bytes, sessionOn } from '../rig.ts';
import { AFTER, problemsAtRest, recordRig, SWEPT_MS, stall } from './rig.ts';

type Rig = Awaited<ReturnType<typeof recordRig>>;
const { put } = LeasedTree.prototype;

/** @returns a function that counts the slices so far. */
function slowUploads(t: Test, { cluster }: Rig, sliceMs = 3000): () => number {
  let slices = 0;
  const undo = patch(LeasedTree.prototype, {
    async put(pages) {
      slices++;
      await pause(cluster.clock, sliceMs);
      return put.call(this, pages);
    },
  });
  t.teardown(undo);
  return () => slices;
}

/** Asks three nodes at once for the length of the renamed list. */
async function msToRead(t: Test, { cluster, send }: Rig): Promise<number> {
  const startMs = cluster.clock.monotonicMs();
  const replies = await cluster.until(
    Promise.all([...'bcd'].map((node) => send(node, [['LLEN', 'target']]))),
  );
  t.strictSame(replies, [':200', ':200', ':200']);
  return cluster.clock.monotonicMs() - startMs;
}

for (const [size, flatRecordBytesMax] of [
  ['large', 200],
  ['medium', 2000],
] as const)
  for (const fault of ['crash', 'pause', 'isolate'] as const)
    t.test(`a ${size} collection is free within two seconds of the coordinator's ${fault}`, async (t) => {
      const rig = await recordRig({ cacheBytes: 0, transactionLimits: { flatRecordBytesMax } });
      await rig.reach(stall(Steps.prototype, 'release'));
      const slices = slowUploads(t, rig);
      rig.cluster[fault]('a');
      const ms = await msToRead(t, rig);
      t.ok(ms < 2000, `${ms} ms`);
      t.strictSame([await rig.read(), slices()], [AFTER, 0]);
    });

t.test('requests that follow the reply cause no upload, and no lease outlasts the release', async (t) => {
  const rig = await recordRig();
  const slices = slowUploads(t, rig);
  await rig.cluster.until(rig.transact(), 60_000);
  const before = slices();
  t.ok((await msToRead(t, rig)) < 200);
  t.equal(slices(), before);
  await rig.run('b', ['DEL', 'target', 'grown']);
  await rig.cluster.run(SWEPT_MS);
  t.strictSame(rig.leaks(), []);
});

t.test('the earlier leases outlast a long upload', async (t) => {
  const rig = await recordRig({ cacheBytes: 0 });
  await rig.run('b', ['RPUSH', 'long list', ...numbers(1500).map((i) => `${i}`.padEnd(100))]);
  const slices = slowUploads(t, rig, 6000);
  const commits = t.capture(Steps.prototype, 'storeCommit', Steps.prototype.storeCommit);
  const renames = [['MULTI'], ['RENAME', 'source', 'target'], ['RENAME', 'long list', 'other'], ['EXEC']];
  await rig.cluster.until(rig.send('a', renames), 600_000);
  const before = slices();
  t.ok((await msToRead(t, rig)) < 200);
  t.strictSame([slices(), commits().length], [before, 1]);
});

t.test('pages that were freed come from the record, while requests time out', async (t) => {
  const rig = await recordRig({ cacheBytes: 0 });
  const { cluster } = rig;
  await rig.reach(stall(Steps.prototype, 'release'));
  const releases = stall(Steps.prototype, 'release');
  cluster.crash('a');
  await cluster.run(TRANSFER_LEASE_MS + SWEPT_MS).finally(releases.stop);
  const slices = slowUploads(t, rig);
  const key = bytes('target');
  const startMs = cluster.clock.monotonicMs();
  await cluster.eventually(() =>
    cluster.until(
      sessionOn(cluster, 'b')
        .transact({ keys: [key], timeoutMs: 100, run: (view) => void view.read(key) })
        .then(
          () => true,
          () => false,
        ),
    ),
  );
  t.ok(cluster.clock.monotonicMs() - startMs < 4000);
  t.ok(slices() > 0);
  releases.resume();
  t.strictSame(await rig.read(), AFTER);
  t.strictSame(await problemsAtRest(rig), []);
});
