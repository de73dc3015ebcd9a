/** Of two processes with one identity, the one at the configured address wins for good. */
import t from 'tap';
import { RING } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { addCopy, addressesAt, agreeOn, configure, read, startAll, write } from '../support/copies.ts';

const removalOf = (cluster: Cluster, machine: string) => cluster.machine(machine).node?.removal;
const epochAt = (cluster: Cluster) => cluster.machine('a').node!.config!.epoch;
const gaveWay = (cluster: Cluster, machine: string) =>
  cluster.eventually(() => removalOf(cluster, machine) !== undefined);

t.test('a copy that took the place of a stopped node keeps it, until the operator decides', async (t) => {
  const cluster = await Cluster.formed();
  await cluster.stop('c');
  addCopy(cluster, 'c', 'copy');
  await startAll(cluster, ['copy']);
  await agreeOn(cluster, ['a', 'b'], 'a:7400 b:7400 copy:7400');
  const epoch = epochAt(cluster);
  await startAll(cluster, ['c']);
  await gaveWay(cluster, 'c');
  t.matchStrict(removalOf(cluster, 'c'), /^c is already running at copy:7400, .*--fork-cluster NAME/);
  t.equal(await read(cluster, 'c', 'key'), 'NOT_A_MEMBER!');
  const ring = await cluster.until(cluster.client('c').call(RING, {}));
  t.equal(ring.kind, 'error', 'the winner cannot mistake the loser for a rival');
  t.strictSame([epochAt(cluster), removalOf(cluster, 'copy')], [epoch, undefined]);

  await cluster.stop('c');
  configure(cluster, 'c', { reclaimIdentity: true });
  await t.rejects(startAll(cluster, ['c']), { message: /c is already running/ }, 'never from a live node');
  cluster.crash('c');
  await cluster.stop('copy');
  await startAll(cluster, ['c']);
  await agreeOn(cluster, ['a', 'b', 'c'], 'a:7400 b:7400 c:7400');
  configure(cluster, 'c', { reclaimIdentity: false });
  await t.resolves(cluster.restart('c'), 'the option is needed only once');
});

t.test('a loser that a supervisor restarts does not take over while the winner is down', async (t) => {
  const cluster = await Cluster.formed();
  addCopy(cluster, 'c', 'copy');
  await t.rejects(startAll(cluster, ['copy']), { code: 'NOT_A_MEMBER', message: /--fork-cluster/ });
  await cluster.stop('c');
  await t.rejects(cluster.restart('copy'), {
    code: 'NOT_A_MEMBER',
    message: /an earlier start found c already running at c:7400.*--reclaim-identity/,
  });
  configure(cluster, 'copy', { forkCluster: 'staging', join: [] });
  await t.resolves(cluster.restart('copy'), 'it can still be forked');
});

t.test('a copy that cannot reach the original learns of it from the peers', async (t) => {
  const cluster = await Cluster.formed();
  const epoch = epochAt(cluster);
  addCopy(cluster, 'c', 'copy');
  cluster.cut('copy', 'c');
  // With b, which has no link to the original, the copy has a majority of the acceptors.
  cluster.cut('b', 'c');
  await cluster.run(7000);
  await startAll(cluster, ['copy']);
  await gaveWay(cluster, 'copy');
  t.matchStrict(removalOf(cluster, 'copy'), /^c is already running at c:7400/);
  t.strictSame([epochAt(cluster), removalOf(cluster, 'c')], [epoch, undefined]);
});

t.test('of two copies that start together, exactly one stays', async (t) => {
  for (let seed = 1; seed <= 8; seed++) {
    const cluster = await Cluster.formed({ seed });
    await cluster.stop('c');
    const copies = ['x', 'y'];
    for (const copy of copies) addCopy(cluster, 'c', copy);
    const epoch = epochAt(cluster);
    // Each copy is the first to reach one of the peers.
    if (seed % 2 === 0) {
      cluster.network.setDelay('x', 'b', [20, 30]);
      cluster.network.setDelay('y', 'a', [20, 30]);
    }
    await cluster.until(Promise.allSettled(copies.map((copy) => cluster.start(copy))));
    await cluster.run(20_000);
    const staying = copies.filter((copy) => removalOf(cluster, copy) === undefined);
    for (const peer of ['a', 'b'])
      t.equal(addressesAt(cluster, peer), `a:7400 b:7400 ${staying.join()}:7400`, `seed ${seed}: ${peer}`);
    // A copy can take the other's log position for a rollback, and then needs an epoch to end its abstention.
    const resumptions = cluster.log.filter((line) => line.includes('takes part in cluster changes again'));
    t.equal(epochAt(cluster), epoch + 1 + resumptions.length);
  }
});

t.test('a copy that advertises the address of the original gives way', async (t) => {
  const cluster = await Cluster.formed();
  addCopy(cluster, 'c', 'early', { advertise: 'c:7400' });
  await t.rejects(startAll(cluster, ['early']), { message: /c is already running at c:7400/ });
  cluster.crash('early');
  await cluster.stop('c');
  addCopy(cluster, 'c', 'copy', { advertise: 'c:7400' });
  await startAll(cluster, ['copy']);
  await cluster.run(2000);
  await startAll(cluster, ['c']);
  await gaveWay(cluster, 'copy');
  await write(cluster, 'c', 'key', 'value');
  t.equal(removalOf(cluster, 'c'), undefined);
});

t.test('a node that has really moved is no duplicate', async (t) => {
  const cluster = await Cluster.formed();
  // The machine vanishes without closing its connections, and its volume is attached to another.
  addCopy(cluster, 'c', 'new');
  cluster.isolate('c');
  cluster.crash('c');
  await startAll(cluster, ['new']);
  await agreeOn(cluster, ['a', 'b', 'new'], 'a:7400 b:7400 new:7400');

  // The old address still leads to the node.
  await cluster.stop('b');
  cluster.network.aliases.set('b.example:7400', 'b:7400');
  configure(cluster, 'b', { advertise: 'b.example:7400' });
  await startAll(cluster, ['b']);
  await agreeOn(cluster, ['a', 'b', 'new'], 'a:7400 b.example:7400 new:7400');
  t.strictSame([removalOf(cluster, 'b'), removalOf(cluster, 'new')], [undefined, undefined]);
});

t.test('a starved peer does not report a dead process as a rival', async (t) => {
  const cluster = await Cluster.formed();
  // Every tick is so late that the node leaves the state of its links as it is.
  cluster.machine('a').clock.lagMs = 550;
  await cluster.run(2000);
  addCopy(cluster, 'c', 'new');
  cluster.isolate('c');
  cluster.crash('c');
  await startAll(cluster, ['new']);
  await cluster.run(20_000);
  t.equal(removalOf(cluster, 'new'), undefined);
});

t.test('the directory of a replaced node is no copy of its replacement', async (t) => {
  const cluster = await Cluster.formed();
  addCopy(cluster, 'c', 'old');
  cluster.loseDisk('c');
  await cluster.restart('c');
  const outcome = await startAll(cluster, ['old']).then(() => 'started', String);
  t.notOk(outcome.includes('already running'), outcome);
});
