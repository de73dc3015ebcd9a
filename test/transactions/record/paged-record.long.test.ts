/** Paged records with expired leases, slow resolvers and full disks. */
import t from 'tap';
import { TRANSACTION_BYTES_MAX } from '../../../src/base/limits.ts';
import { pause } from '../../../src/ports/pause.ts';
import { LeasedTree } from '../../../src/replication/transfers/leased-tree.ts';
import { PagedWrites } from '../../../src/transactions/protocol/committed-writes.ts';
import { Steps } from '../../../src/transactions/protocol/steps.ts';
import { TRANSFER_LEASE_MS } from '../../../src/wire/requests/parts.ts';
import { show } from '../../clients/resp-reply.ts';
import { patch } from '../../simulation/planted/planted-bug.ts';
import { RespClient } from '../../support/resp-client.ts';
import { bytes, sessionOn } from '../rig.ts';
import { AFTER, BEFORE, problemsAtRest, recordRig, SWEPT_MS, stall, withoutEarlyUploads } from './rig.ts';

t.test('a commit whose lease has expired does not happen', async (t) => {
  const rig = await recordRig({ cacheBytes: 0 });
  const { resume, held, reply } = await rig.reach(stall(Steps.prototype, 'storeCommit'));
  const deleted = rig.pagesDeleted();
  await rig.cluster.run(TRANSFER_LEASE_MS + SWEPT_MS);
  t.ok(rig.pagesDeleted() > deleted);
  resume();
  await t.rejects(rig.cluster.until(held[0]!));
  const isRefused = (await rig.cluster.until(reply)).startsWith('-');
  t.strictSame(await rig.read(), isRefused ? BEFORE : AFTER, 'it may have run again');
  t.strictSame(await problemsAtRest(rig), []);
});

t.test('a resolver that looks a key up after the pages are freed disturbs nothing', async (t) => {
  const rig = await recordRig({ cacheBytes: 0 });
  const { cluster, run } = rig;
  const releases = await rig.reach(stall(Steps.prototype, 'release'));
  const lookUp = stall(PagedWrites.prototype, 'lookUp');
  const reader = await cluster.until(RespClient.connect(cluster, 'b'));
  const reading = reader.ask('GET', 'k7');
  await cluster.eventually(lookUp.isReached).finally(lookUp.stop);
  releases.resume();
  t.strictSame(await problemsAtRest(rig), []);
  await run('a', ['MULTI'], ['SET', 'k7', 'newer'], ['SET', 'k8', 'newer'], ['EXEC']);
  lookUp.resume();
  t.matchStrict(show((await cluster.until(reading))!), /^"new(er)?"$/);
  await cluster.run(100);
  t.strictSame(await rig.read(), { ...AFTER, k7: 'newer', k8: 'newer' });
});

t.test('a request on the coordinator shares the upload of the key that it needs', async (t) => {
  const rig = await recordRig();
  const uploads = stall(LeasedTree.prototype, 'completeAll', 1);
  await withoutEarlyUploads(() => rig.cluster.until(rig.transact()));
  const reading = rig.run('a', ['LLEN', 'target']);
  rig.cluster.clock.setTimer(1500, uploads.resume);
  t.equal(await reading.finally(uploads.stop), ':200');
  t.equal(uploads.held.length, 2, 'one for each list');
});

t.test('a large transaction has few bytes of releases in flight', async (t) => {
  const { cluster, run } = await recordRig({ pageBytes: 2048, transactionLimits: { small: { keysMax: 2 } } });
  const releases = stall(Steps.prototype, 'storeRelease');
  const sets = [...'abcdefgh'].map((key) => ['SET', key, key.repeat(500_000)]);
  await run('a', ['MULTI'], ...sets, ['EXEC'])
    .then(() => cluster.run(100))
    .finally(releases.stop);
  t.equal(releases.held.length, 4);
  releases.resume();
  t.equal(await run('b', ['STRLEN', 'h']), ':500000');
});

t.test('replicas that fill up after the locks take the record and the releases', async (t) => {
  const rig = await recordRig();
  const { resume, reply } = await rig.reach(stall(Steps.prototype, 'commit'));
  rig.exhaustDisks();
  await rig.cluster.run(1000);
  resume();
  await rig.cluster.until(reply);
  t.strictSame(await rig.read(), AFTER);
  t.strictSame(await problemsAtRest(rig), []);
});

for (const method of ['put', 'completeAll'] as const)
  t.test(
    `more than a small transaction may write is refused if the replicas fill up after a ${method}`,
    async (t) => {
      const rig = await recordRig({ pageBytes: 2048 });
      const { cluster } = rig;
      const state = { value: new Uint8Array(TRANSACTION_BYTES_MAX / 2 + 1), expiryMs: 0 };
      const keys = ['k0', 'k1'].map(bytes);
      const step = LeasedTree.prototype[method] as (...args: unknown[]) => Promise<void>;
      const restore = patch(LeasedTree.prototype, {
        async [method](...args: unknown[]) {
          restore();
          await step.apply(this, args);
          rig.exhaustDisks();
          await pause(cluster.clock, 1000);
        },
      });
      const running = sessionOn(cluster, 'a').transact({
        keys,
        run: (view) => {
          for (const key of keys) view.write(key, state);
        },
      });
      await t.rejects(cluster.until(running), { code: 'NO_SPACE', definite: true });
      t.strictSame(await rig.read(), BEFORE);
    },
  );
