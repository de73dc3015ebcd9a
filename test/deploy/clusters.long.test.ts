/** The command lines and environments of the deployment files, as real processes, through what an orchestrator does to them. */
import t, { type Test } from 'tap';
import { testWith } from '../clients/tools.ts';
import { until } from '../process/program.ts';
import { inFull } from '../support/long.ts';
import { DeployedCluster } from './deployed-cluster.ts';
import { composeLaunches, kubernetesLaunches, printed, unitLaunch } from './printed.ts';

const NODES = [0, 1, 2];
const KEYS = Array.from({ length: 20 }, (_, i) => `key:${i}`);
const DRAIN_ATTEMPTS = 10;
const dockerfile = await printed('docker');

const DEPLOYMENTS: Record<string, (cluster: DeployedCluster) => Promise<void>> = {
  compose: async (cluster) => {
    const file = await printed('compose');
    await cluster.setUp(file, () => composeLaunches(file, dockerfile));
  },
  systemd: async (cluster) => {
    const unit = await printed('systemd', '--hosts', 'db1,db2,db3');
    await cluster.setUp(unit, (read) => ['n1', 'n2', 'n3'].map((name) => unitLaunch(unit, name, read)));
  },
  'kubernetes with TLS': async (cluster) => {
    const file = await printed('kubernetes', '--tls');
    await cluster.setUp(file, () => kubernetesLaunches(file, dockerfile));
  },
};

function write(cluster: DeployedCluster, node: number, value: string): Promise<unknown> {
  return until(`${value} is written`, () =>
    cluster.withClient(node, (client) => Promise.all(KEYS.map((key) => client.set(key, value)))),
  );
}

async function expectValue(t: Test, cluster: DeployedCluster, node: number, value: string): Promise<void> {
  const values = await until('the keys are read', () =>
    cluster.withClient(node, (client) => Promise.all(KEYS.map((key) => client.get(key)))),
  );
  t.strictSame(new Set(values), new Set([value]), value);
}

function awaitStatus(cluster: DeployedCluster, node: number, path: string, status: number): Promise<unknown> {
  return until(
    `${path} responds with ${status}`,
    async () => (await cluster.httpStatus(node, path)) === status,
  );
}

/** Stops the first node while a read waits for its paused peers. @returns the responses of `/readyz` and `/livez` after SIGTERM. */
async function probeDuringDrain(cluster: DeployedCluster): Promise<(string | undefined)[]> {
  const headers = { authorization: `Basic ${btoa(`default:${cluster.credential('password')}`)}` };
  const get = (path: string) =>
    fetch(cluster.httpUrl(0) + path, { headers })
      .then(async (response) => `${response.status} ${await response.text()}`)
      .catch(() => undefined);
  const [node, ...peers] = cluster.programs;
  for (const peer of peers) peer.kill('SIGSTOP');
  const read = get('/v1/kv/a?timeout=10s');
  await get('/metrics');
  node!.kill('SIGTERM');
  let ready = await get('/readyz');
  while (ready?.startsWith('200')) ready = await get('/readyz');
  const live = await get('/livez');
  await Promise.all([read, node!.ended()]);
  for (const peer of peers) peer.kill('SIGCONT');
  return [ready, live];
}

for (const [name, setUp] of Object.entries(DEPLOYMENTS)) {
  await testWith(
    t,
    ['curl'],
    `${name}: cold start, rolling restart, new addresses and a lost disk`,
    async (t) => {
      const cluster = new DeployedCluster(t);
      await setUp(cluster);

      for (const node of NODES) cluster.start(node);
      await cluster.awaitHealth();
      t.strictSame(
        cluster.programs.flatMap(({ said }) => said.filter((line) => line.startsWith('kvd: warning'))),
        [],
        'no option causes a warning',
      );
      t.equal(await cluster.httpStatus(0, '/v1/kv/a'), 401);
      t.equal(await cluster.httpStatus(0, '/metrics'), 401);

      for (const node of inFull(NODES, [2])) {
        t.equal(await cluster.stop(node), 0);
        await write(cluster, (node + 1) % 3, `written without node ${node}`);
        await cluster.start(node).says(/ serves on /);
        await awaitStatus(cluster, node, '/readyz', 200);
        await expectValue(t, cluster, node, `written without node ${node}`);
      }

      t.strictSame(await Promise.all(NODES.map((node) => cluster.stop(node))), [0, 0, 0]);
      await cluster.chooseAddresses();
      for (const node of NODES) cluster.start(node);
      await cluster.awaitHealth();
      await expectValue(t, cluster, 1, 'written without node 2');
      await write(cluster, 1, 'written at new addresses');

      await cluster.stop(0, 'SIGKILL');
      cluster.loseDisk(0);
      cluster.start(0);
      await cluster.awaitHealth();
      // Every quorum now includes the recovered node.
      await cluster.stop(1);
      await expectValue(t, cluster, 0, 'written at new addresses');
    },
  );
}

await testWith(
  t,
  ['curl'],
  'the probes do not depend on peers, and readiness fails first at SIGTERM',
  async (t) => {
    const cluster = new DeployedCluster(t);
    await DEPLOYMENTS.compose!(cluster);
    cluster.start(0);
    await awaitStatus(cluster, 0, '/livez', 200);
    t.equal(
      await cluster.httpStatus(0, '/readyz'),
      503,
      'a node that waits for its cluster is alive, and not ready',
    );
    for (const node of [1, 2]) cluster.start(node);
    await cluster.awaitHealth();

    // The drain lasts about a second, which a loaded machine can miss.
    let seen = await probeDuringDrain(cluster);
    for (let attempt = 0; seen.includes(undefined) && attempt < DRAIN_ATTEMPTS; attempt++) {
      cluster.start(0);
      await cluster.awaitHealth();
      seen = await probeDuringDrain(cluster);
    }
    t.strictSame(seen, ['503 process: the node is stopping\n', '200 ok\n']);

    for (const node of [1, 2]) await cluster.stop(node, 'SIGKILL');
    cluster.start(0);
    await awaitStatus(cluster, 0, '/readyz', 200);
    t.pass('a node that restarts without any peer becomes ready');
  },
);
