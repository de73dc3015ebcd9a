/** `--bootstrap-expect` on virtual clusters: what a node waits for, and what it does after disks are lost. */
import t from 'tap';
import { FLOOR_LEVEL, storedLevelOf } from '../../src/membership/config/feature-level.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { addressOf, Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { OTHER_SECRET, SECRET } from '../support/peer-login.ts';

const FOUNDERS = ['a', 'b', 'c'];
const SAME = { join: FOUNDERS.map(addressOf), bootstrapExpect: 3 };

function newCluster(ofC: Partial<NodeOptions> = {}, nodes = FOUNDERS): Cluster {
  return new Cluster({ nodes, options: SAME, optionsOf: (name) => (name === 'c' ? ofC : {}) });
}

function startAll(cluster: Cluster, names = cluster.names): Promise<unknown> {
  return Promise.all(names.map((name) => cluster.start(name)));
}

function configsOf(cluster: Cluster, names = cluster.names) {
  return names.map((name) => cluster.machine(name).node?.config);
}

function logged(cluster: Cluster, pattern: RegExp): Promise<void> {
  return cluster.eventually(() => cluster.log.some((line) => pattern.test(line)));
}

function wipe(cluster: Cluster, ...names: string[]): void {
  for (const name of names) {
    cluster.crash(name);
    cluster.disk(name).lose();
  }
}

t.test('the founders start with their own weights and zones, at the level that all agree to', async (t) => {
  const cluster = newCluster({ weight: 2, zone: 'z', holdFeatureLevel: true, join: SAME.join.toReversed() });
  await cluster.until(startAll(cluster));
  const [config, ...others] = configsOf(cluster);
  t.strictSame(others, [config, config]);
  const shares = config!.members.map(
    ({ name, number, weight, zone }) => `${number} ${name} ${weight} ${zone}`,
  );
  t.strictSame(shares, ['1 a 1 ', '2 b 1 ', '3 c 2 z']);
  t.strictSame([config!.epoch, storedLevelOf(config)], [1, FLOOR_LEVEL]);
});

t.test('two founders and an unlisted node wait for the third, and refuse writes', async (t) => {
  const cluster = newCluster({}, [...FOUNDERS, 'd']);
  const started = startAll(cluster, ['a', 'b', 'd']);
  await cluster.run(30_000);
  t.equal(brief(await cluster.until(cluster.client('a').set('k', 'v'))), 'NOT_A_MEMBER!');
  t.equal(
    cluster.log.filter((line) => /^a info waiting to form.*"waitingFor":"c:7400"/.test(line)).length,
    1,
  );
  await cluster.until(Promise.all([started, cluster.start('c')]));
  t.equal(new Set(configsOf(cluster).map((config) => config!.clusterId)).size, 1);
});

const CONFLICTS: [ofC: Partial<NodeOptions>, reason: RegExp][] = [
  [{ replicas: 2 }, /c has --replicas 2, but this node has 3/],
  [{ writeQuorum: 3 }, /c has --write-quorum 3, but this node has 0/],
  [{ bootstrapExpect: 2, join: ['b:7400', 'c:7400'] }, /c has --bootstrap-expect 2, but this node has 3/],
  [{ join: ['a:7400', 'c:7400', 'x:7400'] }, /c has not found the same nodes yet/],
  [{ bootstrapExpect: 0 }, /started without --bootstrap-expect/],
  [{ name: 'b' }, /two nodes are named b/],
  [{ advertise: 'x:7400' }, /cannot reach c at its advertised address x:7400/],
  [{ advertise: 'b:7400' }, /advertised address b:7400: another node replies there/],
];

for (const [ofC, reason] of CONFLICTS) {
  t.test(
    `no cluster forms while one node has ${JSON.stringify(ofC)}, and the log has the reason`,
    async (t) => {
      const cluster = newCluster(ofC);
      startAll(cluster).catch(() => {});
      await cluster.run(1500);
      t.matchStrict(cluster.log.filter((line) => line.startsWith('a ')).join('\n'), reason);
      t.strictSame(configsOf(cluster), [undefined, undefined, undefined]);
    },
  );
}

t.test('a node with the wrong secret blocks the others until it has the right one', async (t) => {
  const credentials = (secret: string) => ({ clusterSecrets: [Buffer.from(secret)], passwords: [] });
  const cluster = new Cluster({ options: SAME, credentials: credentials(SECRET) });
  cluster.machine('c').credentials = credentials(OTHER_SECRET);
  const started = startAll(cluster, ['a', 'b']);
  cluster.start('c').catch(() => {});
  await logged(cluster, /^a info waiting to form.*wrong cluster secret for c/);
  cluster.machine('c').credentials = credentials(SECRET);
  await cluster.restart('c');
  await cluster.until(started);
  t.equal(new Set(configsOf(cluster).map((config) => config!.clusterId)).size, 1);
});

t.test('two nodes that lost their disks wait for the last member, and recover its data', async (t) => {
  const cluster = newCluster();
  await cluster.until(startAll(cluster));
  await cluster.linked();
  await cluster.until(cluster.client('c').set('k', 'v'));
  const { clusterId } = await cluster.status('c');
  await cluster.stop('c');
  wipe(cluster, 'a', 'b');
  const started = startAll(cluster, ['a', 'b']);
  await cluster.run(60_000);
  t.strictSame(configsOf(cluster, ['a', 'b']), [undefined, undefined]);
  await cluster.until(Promise.all([started, cluster.start('c')]));
  t.equal((await cluster.status('a')).clusterId, clusterId);
  await cluster.eventually(async () => brief(await cluster.until(cluster.client('a').get('k'))) === 'v');
});

t.test('a node does not choose between two clusters in its list', async (t) => {
  const cluster = new Cluster({
    optionsOf: (name) => (name === 'c' ? SAME : { join: [], founderWaitMs: 0 }),
  });
  await cluster.until(startAll(cluster, ['a', 'b']));
  const started = cluster.start('c');
  await logged(cluster, /^c info waiting to form.*another listed node is in a different one/);
  t.strictSame(configsOf(cluster, ['c']), [undefined]);
  await cluster.stop('b');
  await cluster.until(started);
  t.equal((await cluster.status('c')).clusterId, (await cluster.status('a')).clusterId);
});

t.test('empty founders do not form a cluster once an unlisted member has dialled them', async (t) => {
  const cluster = newCluster({}, [...FOUNDERS, 'd']);
  await cluster.until(startAll(cluster));
  await cluster.linked();
  const { clusterId } = await cluster.status('d');
  wipe(cluster, ...FOUNDERS);
  startAll(cluster, ['a', 'b']).catch(() => {});
  await logged(cluster, /^a info waiting to form.*"waitingFor":"d:7400"/);
  await cluster.until(cluster.start('c'));
  t.equal((await cluster.status('c')).clusterId, clusterId);
});

t.test('a stop cancels the requests of a round, and leaves no timer', async (t) => {
  const cluster = newCluster();
  startAll(cluster, ['b', 'c']).catch(() => {});
  await cluster.run(100);
  for (const name of ['b', 'c']) cluster.pause(name);
  const started = cluster.start('a');
  const outcome = started.catch((error) => error.code);
  await cluster.run(100);
  const { node, clock } = cluster.machine('a');
  await cluster.until(node!.stop());
  t.equal(await cluster.until(outcome, 100), 'CLOSED');
  t.strictSame([clock.pendingTimers, cluster.network.socketCount('a')], [0, 0]);
});
