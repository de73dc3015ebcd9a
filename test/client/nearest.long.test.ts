/** Where the library sends its requests when the nodes are in several zones or regions. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.ts';
import { Cluster } from '../support/cluster.ts';
import { countTraffic, dispersedCluster } from '../support/distances.ts';
import { longTest } from '../support/long-test.ts';
import { connected } from './on-cluster.ts';

const NODES = ['ap1', 'eu1', 'us1'];
const APPS = ['ap-app', 'eu-app', 'us-app'];
const KEYS = Array.from({ length: 20 }, (_, i) => `item:${i}`);

/** The nodes to which the client on `us-app` sends keys during `work`. */
async function targets(cluster: Cluster, work: () => Promise<unknown>): Promise<string[]> {
  const counts = await countTraffic(cluster, { from: 'us-app', text: 'item:' }, work);
  return Object.keys(counts).sort();
}

function targetsOf(cluster: Cluster, request: (key: string) => Promise<unknown>): Promise<string[]> {
  return targets(cluster, () => cluster.until(Promise.all(KEYS.map(request))));
}

async function keepReading(cluster: Cluster, kv: KvClient, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    await cluster.until(kv.get('other'));
    await cluster.run(1000);
  }
}

t.test('every kind of request goes to the nearest region, whose nodes share the load', async (t) => {
  const cluster = await dispersedCluster({ nodes: [...NODES, 'us2'] }, APPS);
  const kv = await connected(cluster, 'us-app');
  await cluster.run(1000);
  const requests: Record<string, (key: string) => Promise<unknown>> = {
    set: (key) => kv.set(key, '1'),
    get: (key) => kv.get(key),
    increment: (key) => kv.increment(key),
    command: (key) => kv.hashSet(`${key}:hash`, { a: '1' }),
    transaction: (key) => kv.transaction(async (tx) => tx.set(`${key}:copy`, (await tx.get(key))!)),
    scan: (key) => kv.scan({ prefix: key }).next(),
  };
  for (const [name, request] of Object.entries(requests))
    t.strictSame(await targetsOf(cluster, request), ['us1', 'us2'], name);
  t.matchStrict((await targetsOf(cluster, (key) => kv.watch(key).next())).join(), /^us\d$/, 'watch');

  cluster.network.setDelay('us-app', 'us1', [40, 100]);
  await keepReading(cluster, kv, 15);
  t.strictSame(await targetsOf(cluster, requests.get!), ['us1', 'us2'], 'a queue is no distance');
});

t.test('a zone overrides the distance, unless no member has it', async (t) => {
  const cluster = await dispersedCluster({ nodes: NODES }, APPS);
  for (const [zone, node] of [
    ['ap', 'ap1'],
    ['mars', 'us1'],
  ]) {
    const kv = await connected(cluster, 'us-app', { zone });
    await cluster.run(1000);
    t.strictSame(await targetsOf(cluster, (key) => kv.get(key)), [node]);
  }
});

longTest('requests and watches fail over to the next nearest node, and back', async (t) => {
  const cluster = await dispersedCluster({ nodes: NODES }, APPS);
  const kv = await connected(cluster, 'us-app');
  await cluster.run(1000);
  const watch = kv.watch('item:watched');
  await cluster.until(watch.next());
  const faults = [
    { begin: () => cluster.crash('us1'), end: () => cluster.until(cluster.start('us1')) },
    { begin: () => cluster.cut('us-app', 'us1'), end: () => cluster.heal() },
  ];
  const expectAt = async (node: string, seconds: number) => {
    t.strictSame(await targets(cluster, () => keepReading(cluster, kv, seconds)), [node], `watch at ${node}`);
    t.strictSame(await targetsOf(cluster, (key) => kv.set(key, 'v')), [node], `requests at ${node}`);
    await cluster.until(kv.set('item:watched', node));
    t.equal((await cluster.until(watch.next())).value?.valueText, node);
  };
  for (const { begin, end } of faults) {
    begin();
    await expectAt('eu1', 6);
    await end();
    await expectAt('us1', 22);
  }
  cluster.isolate('us1');
  await cluster.run(5000);
  await keepReading(cluster, kv, 15);
  t.equal(await cluster.until(kv.increment('n')), 1, 'a near node without a quorum fails no request');
});

longTest('clients in all regions that contend for a key meet at one node', async (t) => {
  const cluster = await dispersedCluster({ nodes: NODES }, APPS);
  const clients: KvClient[] = [];
  for (const app of APPS) clients.push(await connected(cluster, app));
  await cluster.run(1000);
  const sums: number[] = [];
  const count = async (kv: KvClient) => {
    for (let i = 0; i < 50; i++) sums.push(await kv.increment('hot'));
  };
  await cluster.until(Promise.all([...clients, ...clients].map(count)));
  t.strictSame([new Set(sums).size, Math.max(...sums)], [300, 300]);
  const first = (await cluster.until(clients[0]!.owners('hot'))).owners[0]!.name;
  const targetsOfHot = async () => {
    const found: string[] = [];
    for (const [i, from] of APPS.entries()) {
      const increment = () => cluster.until(clients[i]!.increment('hot'));
      found.push(...Object.keys(await countTraffic(cluster, { from, text: 'hot' }, increment)));
    }
    return found;
  };
  t.strictSame(await targetsOfHot(), [first, first, first]);
  await cluster.run(60_000);
  t.strictSame(await targetsOfHot(), NODES, 'they part once the contention is over');

  const reservers = new Set<string>();
  cluster.network.onWrite = ({ host, peerHost }, bytes) => {
    if (APPS.includes(host) && Buffer.from(bytes).includes('reserve')) reservers.add(peerHost);
  };
  const add = (kv: KvClient) => kv.transaction(async (tx) => tx.set('sum', `${await tx.get('sum')}+`));
  await cluster.until(Promise.all([...clients, ...clients].map(add)));
  t.equal(reservers.size, 1, 'reservations');
});

t.test(
  'on a LAN, a key goes to its first replica however slow that is, unless a zone is given',
  async (t) => {
    const cluster = await Cluster.formed({ optionsOf: (name) => ({ zone: name }) });
    cluster.network.setDelay('us-app', 'b', [20, 60]);
    for (const other of ['a', 'c']) cluster.network.setDelay(other, 'b', [0.1, 30]);
    const kv = await connected(cluster, 'us-app');
    await keepReading(cluster, kv, 15);
    for (const key of KEYS) {
      const { owners } = await cluster.until(kv.owners(key));
      t.strictSame(await targets(cluster, () => cluster.until(kv.increment(key))), [owners[0]!.name]);
    }
    const zoned = await connected(cluster, 'us-app', { zone: 'b' });
    await cluster.run(1000);
    t.strictSame(await targetsOf(cluster, (key) => zoned.get(key)), ['b']);
  },
);
