/** Listings while replicas differ, fail or move. */
import t from 'tap';
import { latin1 } from '../../../../src/base/bytes.ts';
import { isIndexUnavailable } from '../../../../src/features/listing/ranges/errors.ts';
import { OrderedKeys } from '../../../../src/storage/ordered/ordered-keys.ts';
import { patch } from '../../../simulation/planted/planted-bug.ts';
import { Cluster, type ClusterOptions } from '../../../support/cluster.ts';
import { longTest } from '../../../support/long-test.ts';
import { leaveCommitted, leavePending } from '../../../transactions/readers/rig.ts';
import { sessionOn, text } from '../../../transactions/rig.ts';
import { listerOn, numberedKeys } from './rig.ts';

const KEYS = numberedKeys('k', 40);

async function filled(options?: ClusterOptions) {
  const cluster = await Cluster.formed(options);
  const lister = listerOn(cluster);
  await lister.write(KEYS);
  return { cluster, ...lister };
}

for (const nodes of ['abc', 'abcde'])
  t.test(`${nodes.length} nodes list with any peer paused or one down, but not with two down`, async (t) => {
    const { cluster, keys } = await filled({ nodes: [...nodes] });
    for (const name of nodes.slice(1)) {
      cluster.pause(name);
      const startMs = cluster.clock.monotonicMs();
      t.strictSame(await keys({ limit: 50 }), KEYS);
      t.ok(cluster.clock.monotonicMs() - startMs < 50);
      cluster.resume(name);
    }
    cluster.crash('b');
    t.strictSame(await keys({ limit: 7 }), KEYS);
    cluster.crash('c');
    const error = await keys().catch((thrown) => thrown);
    t.matchStrict(error, { code: 'QUORUM_UNAVAILABLE', definite: true });
    t.notOk(isIndexUnavailable(error));
  });

t.test('a read that waited for the local disk leaves the hedge delay of listings valid', async (t) => {
  const { cluster, keys } = await filled();
  const client = cluster.client('a');
  cluster.disk('a').writeMs = [300, 300];
  await cluster.until(client.set(KEYS[0]!, 'new'));
  await cluster.until(client.get(KEYS[0]!, { quorum: 3 }));
  // The virtual clock refuses an invalid delay.
  t.strictSame(await keys(), KEYS);
});

t.test('a replica that missed writes and deletes does not change the result', async (t) => {
  const { cluster, write } = await filled();
  cluster.crash('c');
  await write(KEYS.slice(0, -1), null);
  await write([KEYS.at(-1)!, 'late'], 'new');
  // The hints go down with their holder.
  cluster.crash('a');
  await cluster.restart('c');
  const listed = await listerOn(cluster, sessionOn(cluster, 'c')).entries({ returns: 'values' });
  t.strictSame(
    listed.map(({ key, value }) => `${latin1(key)}=${text(value)}`),
    ['k0039=new', 'late=new'],
  );
  t.ok((await cluster.requests('c')).reads! >= KEYS.length, 'the replicas still differed');
});

longTest('a listing commits the expiries that it sees, and passes many in few pages', async (t) => {
  const { cluster, write, pages } = await filled();
  await write(numberedKeys('e', 300), 'value', Math.floor(cluster.clock.wallMs()) + 20_000);
  cluster.believeOwnClocks();
  cluster.skew('a', 30_000);
  t.strictSame(
    (await pages({ keysMax: 1 })).map(({ count }) => count),
    [0, 1],
  );
  t.strictSame(await listerOn(cluster, sessionOn(cluster, 'b')).keys(), KEYS);
});

t.test('a locked key is listed with the outcome of its transaction', async (t) => {
  const cluster = await Cluster.formed();
  const { write, entries } = listerOn(cluster, sessionOn(cluster, 'b'));
  const states = async () =>
    (await entries({ returns: 'values' })).map(({ key, value }) => `${latin1(key)}=${text(value)}`);
  await write(['p', 'q', 'r'], 'old');
  await leaveCommitted(cluster, { p: 'new', q: null, s: 'new' });
  t.strictSame(await states(), ['p=new', 'r=old', 's=new']);
  await leavePending(cluster, { r: null, u: 'never' });
  cluster.crash('a');
  t.strictSame(await states(), ['p=new', 'r=old', 's=new']);
});

t.test('a key is unreadable only if it is corrupt on a majority', async (t) => {
  const { cluster } = await filled();
  await cluster.run(3000);
  for (const name of cluster.names) await cluster.stop(name);
  for (const [i, names] of ['a', 'ab', 'ac'].entries())
    for (const name of names) cluster.disk(name).corrupt(cluster.engineKey(KEYS[i]!), 18);
  await cluster.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
  await cluster.linked();
  const { keys, pages } = listerOn(cluster);
  t.strictSame(await keys({ keysMax: 1 }), KEYS.slice(0, 1));
  await t.rejects(keys(), /k0001.*corrupt on too many replicas/);
  const [page] = await pages({ takesUnreadable: true });
  t.strictSame([page!.count, page!.unreadable.map((key) => latin1(key))], [38, KEYS.slice(1, 3)]);
});

t.test('the log engine lists records that are not in memory', async (t) => {
  const { cluster } = await filled({ nodes: ['a'] });
  await cluster.restart('a');
  t.strictSame(await listerOn(cluster).keys({ isReverse: true }), KEYS.toReversed());
});

t.test('listings stay complete while a node joins', async (t) => {
  const { cluster, keys } = await filled();
  const { epoch } = await cluster.status('a');
  const results = new Set<string>();
  cluster.add('d');
  void cluster.start('d');
  await cluster.eventually(async () => {
    results.add((await keys({ limit: 15 })).join());
    const status = await cluster.status('a');
    return status.move === null && Number(status.epoch) > Number(epoch) + 1;
  });
  t.strictSame([...results], [KEYS.join()]);
});

t.test('a listing waits briefly for incomplete indexes', async (t) => {
  const { cluster, keys } = await filled();
  const undo = patch(OrderedKeys.prototype, { isReadable: () => false });
  t.ok(isIndexUnavailable(await keys().catch((error) => error)));
  cluster.clock.setTimer(300, undo);
  t.strictSame(await keys(), KEYS);
});
