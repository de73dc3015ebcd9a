/** A key whose records are damaged at most of its replicas can be written, and does not hold up the others. */
import t from 'tap';
import { REQUEST_TIMEOUT_MS_MAX } from '../../src/base/limits.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief, type FrameClient } from '../support/frame-client.ts';

async function ask(
  cluster: Cluster,
  at: string,
  what: (client: FrameClient) => ReturnType<FrameClient['get']>,
) {
  const client = cluster.client(at);
  const answer = await cluster.until(what(client));
  client.close();
  return brief(answer);
}

/** `k` is damaged at these nodes, which have started again since. */
async function damagedAt(...names: readonly string[]): Promise<Cluster> {
  const cluster = await Cluster.formed();
  await ask(cluster, 'a', (client) => client.set('k', 'right', { quorum: 3 }));
  await cluster.run(3000);
  for (const name of names) cluster.crash(name);
  for (const name of names) cluster.disk(name).corrupt(cluster.engineKey('k'), 19);
  for (const name of names) await cluster.until(cluster.start(name));
  await cluster.linked();
  return cluster;
}

t.test('a key that is corrupt on two of three replicas can be written but not read', async (t) => {
  const cluster = await damagedAt('a', 'b');
  t.equal(await ask(cluster, 'c', (client) => client.get('k')), 'QUORUM_UNAVAILABLE!');
  t.equal(await ask(cluster, 'c', (client) => client.set('k', 'new')), 'done');
  for (const name of cluster.names) t.equal(await ask(cluster, name, (client) => client.get('k')), 'new');
  await cluster.run(50);
  t.strictSame(cluster.storedValues('k'), ['new', 'new', 'new']);
});

t.test('a key that is corrupt on all replicas can be deleted', async (t) => {
  const cluster = await damagedAt('a', 'b', 'c');
  t.equal(await ask(cluster, 'b', (client) => client.delete('k')), 'done');
  for (const name of cluster.names) t.equal(await ask(cluster, name, (client) => client.get('k')), 'absent');
});

t.test('a key that is corrupt on one replica can be written while another is down', async (t) => {
  const cluster = await damagedAt('a');
  cluster.crash('c');
  await cluster.run(3000);
  t.equal(await ask(cluster, 'b', (client) => client.set('k', 'new')), 'done');
  t.equal(await ask(cluster, 'a', (client) => client.get('k')), 'new');
});

t.test('a replica with a corrupt record votes on the key again at once', async (t) => {
  const cluster = await damagedAt('a');
  t.equal(await ask(cluster, 'a', (client) => client.get('k')), 'right');
  await cluster.run(1000);
  t.ok(cluster.isSound('a', 'k'));
  cluster.crash('c');
  await cluster.run(1000);
  t.equal(await ask(cluster, 'b', (client) => client.get('k')), 'right');
});

t.test('corrupt records that no client reads are found and repaired from the peers', async (t) => {
  const cluster = await Cluster.formed();
  const client = cluster.client('a');
  for (const key of ['cold', 'lost']) await cluster.until(client.set(key, 'v', { quorum: 3 }));
  await cluster.run(3000);
  // With what it holds in memory it would write them again; and who has started last reads last.
  for (const name of ['a', 'b', 'c']) {
    await cluster.stop(name);
    await cluster.until(cluster.start(name));
    await cluster.run(1000);
  }
  cluster.disk('a').corrupt(cluster.engineKey('cold'), 8);
  // On the disk, the key stands before the record.
  cluster.disk('a').corrupt(cluster.engineKey('lost'), -4);
  await cluster.run(6 * 60_000);
  t.ok(cluster.isSound('a', 'cold'));
  t.ok(cluster.isSound('a', 'lost'));
  t.strictSame(
    ['cold', 'lost'].flatMap((key) => cluster.storedValues(key, ['a'])),
    ['v', 'v'],
  );
  t.matchStrict(await cluster.status('a'), {
    storage: { scrub: { passes: 1, percent: null, records: Number } },
  });
  const { damaged } = ((await cluster.status('a')).storage as { scrub: { damaged: number } }).scrub;
  t.equal(damaged, 2);
});

t.test('corrupt on one of two replicas, below an abandoned promise: the key recovers', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  await ask(cluster, 'a', (client) => client.set('k', 'right'));
  await cluster.run(3000);
  // The proposer never receives the promise.
  cluster.network.cutOneWay('a', 'b');
  void cluster.client('b').call(CHANGE, { op: 'delete' }, 'k');
  await cluster.run(20);
  for (const name of cluster.names) cluster.crash(name);
  cluster.heal();
  cluster.disk('a').corrupt(cluster.engineKey('k'), 19);
  await cluster.until(Promise.all(cluster.names.map((name) => cluster.start(name))));
  await cluster.run(30_000);
  t.ok(cluster.isSound('a', 'k'));
  t.equal(await ask(cluster, 'a', (client) => client.get('k')), 'right');
  t.equal(await ask(cluster, 'b', (client) => client.set('k', 'new')), 'done');
});

t.test('a key that is corrupt for a second time waits again before it is fetched', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'], options: { cacheBytes: 0 } });
  for (const value of ['first', 'second']) {
    await ask(cluster, 'a', (client) => client.set('k', value));
    // These evict it from the cache.
    for (let i = 0; i < 500; i++) await ask(cluster, 'a', (client) => client.set(`k${i}`, value.repeat(200)));
    await cluster.run(REQUEST_TIMEOUT_MS_MAX * 2);
    cluster.disk('a').garble(cluster.engineKey('k'));
    t.equal(await ask(cluster, 'a', (client) => client.get('k')), 'QUORUM_UNAVAILABLE!');
    await cluster.run(1000);
    t.notOk(cluster.isSound('a', 'k'), `${value} corruption`);
  }
  await cluster.run(REQUEST_TIMEOUT_MS_MAX * 2);
  t.equal(await ask(cluster, 'a', (client) => client.get('k')), 'second');
});
