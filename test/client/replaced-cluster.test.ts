/** A client stays with its cluster, even if it connects to a node before that node has one. */
import t from 'tap';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

t.test('a write does not reach a cluster that has replaced the original', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'] });
  const kv = await connected(cluster);
  for (const name of cluster.names) {
    cluster.crash(name);
    cluster.disk(name).lose();
  }
  const joined = cluster.start('b');
  await cluster.run(500);
  t.matchStrict(await outcome(cluster, kv.get('k')), /^(CONNECT_FAILED|NOT_A_MEMBER)/);
  t.equal((await cluster.until(kv.status('b'))).name, 'b', 'a joining node still reports its status');
  await cluster.until(Promise.all([cluster.start('a'), joined]));
  await cluster.run(15_000);
  t.matchStrict(await outcome(cluster, kv.set('k', 'v')), /belongs to another cluster/);
  t.strictSame(cluster.storedValues('k'), ['', '']);
  await cluster.run(15_000);
  const increment = kv.beginIncrement({ follower: 'f', since: 'm', isDue: true });
  t.matchStrict(await outcome(cluster, increment), /^PROTOCOL/, 'a continuous backup gives up');
  await cluster.until(kv.close());
  await cluster.run(100);
  t.equal(cluster.network.socketCount('library'), 0);
});

t.test('a node without a cluster gets requests again once it has rejoined', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect();
  const { config, nodes } = cluster;
  cluster.config = { ...config, clusterId: '' };
  nodes[0]!.drop();
  await cluster.pass(10);
  const read = kv.get('k');
  await cluster.pass(300);
  t.equal(cluster.received.length, 0);
  cluster.config = config;
  t.equal(await cluster.run(read), null);
  t.equal(nodes[0]!.openLinks.length, 1);
});

t.test('the ring of another cluster is ignored, unless a lone founder has rejoined it', async (t) => {
  for (const nodes of [1, 3]) {
    const cluster = new ScriptedCluster({ nodes });
    const kv = await cluster.connect();
    const foreign = cluster.addNode('foreign');
    cluster.reconfigure([foreign]);
    cluster.config = { ...cluster.config, clusterId: 'other' };
    await cluster.run(kv.ring());
    await cluster.run(kv.get('k'));
    t.equal(foreign.received.length, nodes === 1 ? 1 : 0);
  }
});
