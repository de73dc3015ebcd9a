/** A founder that is started on an empty disk with its original options rejoins its cluster instead of serving as a second one. */
import t, { type Test } from 'tap';
import { readStatus } from '../../src/base/node-status.ts';
import { ownFindings } from '../../src/monitoring/conditions/conditions.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

/** The member whose name sorts first dials, so the founder's name decides which side opens its links. */
const NAME_ORDERS = [
  ['a', 'b', 'c'],
  ['c', 'a', 'b'],
] as const;

for (const nodes of NAME_ORDERS) {
  for (const downMs of [0, 700, 4100, 25_300]) {
    const [founder, other] = nodes;
    t.test(`founder ${founder} rejoins after ${downMs} ms, and acknowledges nothing before`, async (t) => {
      const cluster = await Cluster.joined({ nodes });
      const { clusterId } = await cluster.status(other);
      await cluster.until(cluster.client(other).set('lock', 'held'));
      cluster.crash(founder);
      cluster.disk(founder).lose();
      await cluster.run(downMs);
      const started = cluster.start(founder);
      await cluster.run(50);
      const early = await cluster.until(cluster.client(founder).set('lock', 'taken'));
      // If a member dials it at once, it has rejoined by now, and the write goes to the old cluster.
      const hasRejoined =
        cluster.machine(founder).node!.config?.clusterId === clusterId && brief(early) === 'done';
      if (!hasRejoined) t.equal(brief(early), 'NOT_A_MEMBER!');
      await cluster.until(started);
      t.equal((await cluster.status(founder)).clusterId, clusterId);
      await cluster.eventually(async () => (await cluster.status(founder)).state === 'serving');
      for (const name of [founder, other])
        t.equal(brief(await cluster.until(cluster.client(name).get('lock'))), hasRejoined ? 'taken' : 'held');
    });
  }
}

t.test('a bootstrap node rejoins through another member if the first to dial it dies', async (t) => {
  const cluster = await Cluster.joined({ nodes: ['a', 'b', 'c', 'd', 'e'] });
  const { clusterId } = await cluster.status('b');
  cluster.crash('a');
  cluster.disk('a').lose();
  for (const name of ['c', 'd', 'e']) cluster.cut('a', name);
  const started = cluster.start('a');
  await cluster.eventually(() =>
    cluster.log.some((line) => line.includes('still a cluster member; rejoining')),
  );
  cluster.crash('b');
  cluster.heal();
  await cluster.until(started);
  t.equal((await cluster.status('a')).clusterId, clusterId);
});

t.test('a new founder serves after 2 s, and then answers the requests that arrived meanwhile', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  const started = cluster.start('a');
  await cluster.run(50);
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'v'))), 'done');
  await cluster.until(started);
  const waitedMs = cluster.clock.monotonicMs();
  t.ok(waitedMs >= 2000 && waitedMs < 2100, `${waitedMs} ms`);
});

t.test('a founder does not wait when it has its data, or when the wait is 0', async (t) => {
  const restarted = await Cluster.joined({ nodes: ['a'] });
  await restarted.stop('a');
  await t.resolves(restarted.until(restarted.start('a'), 500));
  const impatient = new Cluster({ nodes: ['a'], options: { founderWaitMs: 0 } });
  await t.resolves(impatient.until(impatient.start('a'), 500));
});

t.test('a founder that is stopped during the wait founds nothing and leaves nothing open', async (t) => {
  const cluster = new Cluster({ nodes: ['a'] });
  const started = cluster.start('a').catch(({ code }) => code);
  await cluster.run(50);
  void cluster.client('a').set('k', 'v');
  await cluster.run(50);
  t.equal(await cluster.stop('a', 200), 0, 'open connections');
  t.equal(await cluster.until(started), 'CLOSED');
  t.notOk(cluster.log.some((line) => line.includes('cluster configuration')));
});

/** Three nodes beyond loopback. `a` started the cluster, and runs without `--bootstrap` from its next start on. */
async function grownCluster(beforeGrowth = async (_: Cluster) => {}): Promise<Cluster> {
  const cluster = new Cluster({ nodes: ['a', 'b', 'c'], options: { isExposed: true } });
  configure(cluster, { bootstrap: true });
  await cluster.until(cluster.start('a'));
  await beforeGrowth(cluster);
  for (const name of ['b', 'c']) await cluster.until(cluster.start(name));
  await cluster.linked();
  await cluster.settled();
  await cluster.until(cluster.client('b').set('lock', 'held'));
  configure(cluster, { bootstrap: false });
  return cluster;
}

function configure(cluster: Cluster, options: Partial<NodeOptions>): void {
  const machine = cluster.machine('a');
  machine.options = { ...machine.options, ...options };
}

/** Starts `a` while a client writes through it, and stops it after its refusal, as `kvd` does. */
async function refusedStart(t: Test, cluster: Cluster, message: RegExp): Promise<void> {
  const started = cluster.start('a').catch((error) => error);
  await cluster.run(50);
  const write = cluster
    .client('a')
    .set('lock', 'taken')
    .then(brief, () => 'disconnected');
  t.matchStrict(await cluster.until(started), { code: 'BAD_REQUEST', message });
  await cluster.stop('a');
  t.not(await cluster.until(write), 'done');
}

async function expectRejoin(t: Test, cluster: Cluster): Promise<void> {
  await cluster.until(cluster.start('a'));
  await cluster.eventually(async () => (await cluster.status('a')).state === 'serving');
  t.equal((await cluster.status('a')).clusterId, (await cluster.status('b')).clusterId);
  t.equal(brief(await cluster.until(cluster.client('a').get('lock'))), 'held');
}

t.test('beyond loopback, a founder that lost its disk serves only once its peers are back', async (t) => {
  const cluster = await grownCluster();
  cluster.crash('a');
  cluster.disk('a').lose();
  for (const name of ['b', 'c']) cluster.pause(name);
  for (let start = 0; start < 2; start++)
    await refusedStart(t, cluster, /no data and no --join.* --bootstrap$/);
  for (const name of ['b', 'c']) cluster.resume(name);
  configure(cluster, { founderWaitMs: 60_000 });
  await expectRejoin(t, cluster);
});

t.test('beyond loopback, so does a restored copy from before the cluster grew', async (t) => {
  let putBack = (): void => {};
  const cluster = await grownCluster(async (cluster) => {
    putBack = cluster.disk('a').copy();
  });
  cluster.crash('a');
  putBack();
  for (const name of ['b', 'c']) cluster.pause(name);
  // The node remembers the loss, and its own address is no seed.
  for (const options of [{ restored: true }, { restored: false }, { join: ['a:7400'] }]) {
    configure(cluster, options);
    await refusedStart(t, cluster, /damaged or restored.* --bootstrap$/);
  }
  for (const name of ['b', 'c']) cluster.resume(name);
  configure(cluster, { join: [], founderWaitMs: 60_000 });
  await expectRejoin(t, cluster);
});

t.test('beyond loopback, a single node needs --bootstrap only without intact data', async (t) => {
  const cluster = new Cluster({
    nodes: ['a'],
    options: { isExposed: true, founderWaitMs: 0, fsync: 'everysec' },
  });
  const starts = async (options: Partial<NodeOptions>): Promise<boolean> => {
    configure(cluster, { bootstrap: false, restored: false, ...options });
    const hasStarted = await cluster.until(
      cluster.start('a').then(
        () => true,
        () => false,
      ),
    );
    await cluster.run(30_000);
    if (hasStarted) cluster.losePower('a');
    else await cluster.stop('a');
    return hasStarted;
  };
  t.equal(await starts({}), false, 'empty');
  t.equal(await starts({ bootstrap: true }), true, 'empty, with the option');
  t.equal(await starts({}), true, 'after a power loss');
  t.equal(await starts({ restored: true }), false, 'restored');
  t.equal(await starts({ bootstrap: true }), true, 'restored, with the option');
  t.equal(await starts({}), true, 'recovered');
});

t.test('--bootstrap prevents no start, and is a condition once the cluster has grown', async (t) => {
  const hasCondition = async (cluster: Cluster) =>
    ownFindings(readStatus(await cluster.status('a'))).some(({ name }) => name === 'bootstrap-enabled');
  const cluster = await grownCluster(async (cluster) => void t.equal(await hasCondition(cluster), false));
  t.equal(await hasCondition(cluster), true);
  await cluster.run(10_000);
  t.ok(cluster.log.some((line) => line.includes('the cluster has grown, but --bootstrap')));
  for (const bootstrap of [true, false]) {
    await cluster.stop('a');
    configure(cluster, { bootstrap, join: ['b:7400'] });
    await expectRejoin(t, cluster);
    t.equal(await hasCondition(cluster), bootstrap);
  }
  cluster.loseDisk('a');
  configure(cluster, { bootstrap: true });
  await expectRejoin(t, cluster);
});
