/** A configuration acceptor that lost fsynced data cannot fork the configuration, and never blocks changes for good. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';

/** Long enough for an acceptor to vote again, if it can. */
const RESUME_MS = 6000;
const ABSTAINS = /^CONFIG_CHANGING! .*b may have lost its votes/;

const throttle = (cluster: Cluster, at: string, bytesPerSecond = 1e9) =>
  cluster.change(at, 'throttle', { bytesPerSecond });
const configAt = (cluster: Cluster, name: string) => cluster.machine(name).node!.config!;

async function restore(cluster: Cluster, ...names: string[]): Promise<void> {
  for (const name of names) cluster.crash(name);
  await cluster.until(Promise.all(names.map((name) => cluster.machine(name).start({ restored: true }))));
}

for (const evidence of ['a damaged log', 'the operator', 'a witness'] as const) {
  t.test(`an acceptor does not choose a forgotten epoch again, warned by ${evidence}`, async (t) => {
    const cluster = await Cluster.formed();
    await cluster.stop('b');
    const putBack = cluster.disk('b').copy();
    await cluster.restart('b');
    await cluster.run(1000);
    cluster.crash('a');
    if (evidence === 'a damaged log') cluster.disk('b').cutLog();
    t.equal(await throttle(cluster, 'b', 5e8), 'done');
    const { epoch } = configAt(cluster, 'b');
    cluster.crash('b');
    cluster.crash('c');
    if (evidence !== 'a damaged log') putBack();
    if (evidence === 'the operator') await restore(cluster, 'b');
    await cluster.restart('a');
    for (const proposer of ['a', 'b']) {
      await cluster.restart('b');
      await cluster.run(RESUME_MS);
      // Damage begins at a random position, and b cannot tell what it took.
      if (evidence !== 'a damaged log') t.ok(configAt(cluster, 'b').epoch < epoch);
      t.matchStrict(await throttle(cluster, proposer), ABSTAINS);
    }
    await cluster.restart('c');
    await cluster.run(RESUME_MS);
    for (const name of cluster.names) t.equal(configAt(cluster, name).copyRate, 5e8);
    cluster.crash('c');
    await cluster.restart('b');
    t.equal(await throttle(cluster, 'a'), 'done', 'b votes again');
  });
}

t.test('an acceptor that lost only its unsynced tail keeps voting', async (t) => {
  const cluster = await Cluster.formed({ options: { fsync: 'everysec' } });
  cluster.crash('c');
  cluster.losePower('b', true);
  await cluster.restart('b');
  t.equal((await cluster.status('b')).state, 'syncing');
  t.equal(await throttle(cluster, 'a'), 'done');
});

for (const nodes of [['a'], ['a', 'b'], ['a', 'b', 'c']]) {
  t.test(`a cluster of ${nodes.length} can be changed after every node was restored`, async (t) => {
    const cluster = await Cluster.formed({ nodes });
    await restore(cluster, ...nodes);
    await cluster.linked();
    t.equal(await throttle(cluster, 'a', 5e8), 'done');
    const { epoch } = configAt(cluster, 'a');
    await cluster.run(RESUME_MS);
    if (nodes.length === 3) cluster.crash('c');
    else
      t.equal(configAt(cluster, 'a').epoch, epoch, 'an old copy of a small cluster adds no epoch by itself');
    t.equal(await throttle(cluster, 'a'), 'done');
  });
}

for (const remedy of ['force-removed', 'replaced']) {
  t.test(`a dead acceptor can be ${remedy} while another abstains`, async (t) => {
    const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c', 'd'] });
    cluster.loseDisk('c');
    await restore(cluster, 'b');
    await cluster.run(RESUME_MS);
    t.matchStrict(await throttle(cluster, 'a'), ABSTAINS);
    if (remedy === 'replaced') await cluster.restart('c');
    else t.equal(await cluster.change('a', 'remove', { name: 'c', acceptLoss: true }), 'done');
    await cluster.run(RESUME_MS);
    cluster.crash('a');
    t.equal(await throttle(cluster, 'd'), 'done', 'b votes again');
  });
}
