/** Contended keys produce no errors while a majority of their replicas is up, and no long waits when one replica pauses. */
import t from 'tap';
import { show } from '../clients/resp-reply.ts';
import { Cluster } from '../support/cluster.ts';
import { type Contention, contend, MIX_NAMES, type Mix } from '../support/contention.ts';
import { inFull, inLong } from '../support/long.ts';
import { RespClient } from '../support/resp-client.ts';

const ALL = ['a', 'b', 'c'];
const HEALTHY = ['b', 'c'];
const LOAD_MS = inLong(600, 200);
/** Long enough for replicas to trust their memory after the cluster has formed. */
const QUIET_MS = 11_000;

async function quietCluster(): Promise<Cluster> {
  const cluster = await Cluster.formed({ delayMs: [0.5, 4] });
  await cluster.run(QUIET_MS);
  return cluster;
}

/** Runs clients on each of the nodes until `during` resolves. */
async function load(
  cluster: Cluster,
  nodes: readonly string[],
  mixes: readonly Mix[],
  during: () => Promise<unknown>,
  perNode = 2,
): Promise<Contention[]> {
  const nowMs = () => cluster.clock.monotonicMs();
  let isOver = false;
  const loads: Promise<Contention>[] = [];
  for (const mix of mixes) {
    const connections: RespClient[] = [];
    for (let i = 0; i < perNode; i++)
      for (const node of nodes) connections.push(await RespClient.connect(cluster, node));
    const clients = connections.map((each) => each.ask.bind(each));
    loads.push(contend({ clients, key: mix, mix, nowMs, isOver: () => isOver }));
  }
  await during();
  isOver = true;
  return cluster.until(Promise.all(loads));
}

const errorsOf = (results: readonly Contention[]) => results.flatMap(({ errors }) => errors);

t.test('no command fails with all nodes up, or with one node down', async (t) => {
  const cluster = await quietCluster();
  const up = await load(cluster, ALL, MIX_NAMES, () => cluster.run(LOAD_MS));
  t.strictSame(errorsOf(up), []);
  cluster.crash('a');
  await cluster.run(QUIET_MS);
  const down = await load(cluster, HEALTHY, MIX_NAMES, () => cluster.run(LOAD_MS));
  t.strictSame(errorsOf(down), []);
  for (const { acknowledged } of [...up, ...down]) t.ok(acknowledged > 20, `${acknowledged} commands`);
});

t.test('with one node down, concurrent SETs after a completed DEL both succeed', async (t) => {
  const cluster = await quietCluster();
  cluster.crash('a');
  const [b, c] = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
  const replies = new Set<string>();
  for (let i = 0; i < 20; i++) {
    await b.lines(`SET k${i} 1`, `DEL k${i}`);
    const both = await cluster.until(Promise.all([b, c].map((each) => each.ask('SET', `k${i}`, '2'))));
    for (const reply of both) replies.add(show(reply!));
  }
  t.strictSame([...replies], ['+OK']);
});

t.test('with one node paused, one of two simultaneous SET NX wins within a second', async (t) => {
  const cluster = await quietCluster();
  const clients = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
  cluster.pause('a');
  const startMs = cluster.clock.monotonicMs();
  const replies = await cluster.until(Promise.all(clients.map((each) => each.ask('SET', 'k', '1', 'NX'))));
  t.strictSame(replies.map((reply) => reply!.kind).sort(), ['null', 'simple']);
  t.ok(cluster.clock.monotonicMs() - startMs < 1000);
});

t.test('when a node pauses, writes with an undecided conflict end within a second', async (t) => {
  const cluster = await quietCluster();
  const clients = [await RespClient.connect(cluster, 'b'), await RespClient.connect(cluster, 'c')];
  const setBoth = async (key: string) => {
    const replies = await cluster.until(Promise.all(clients.map((each) => each.ask('SET', key, '1'))));
    return replies.map((reply) => show(reply!).replace(/^-.*(it may have happened)$/, '$1')).sort();
  };
  // Each node then stores its own write before it hears of the other.
  cluster.network.setDelay('b', 'c', [5, 5]);
  cluster.pause('a');
  const startMs = cluster.clock.monotonicMs();
  t.strictSame(await setBoth('first'), ['+OK', 'it may have happened']);
  t.ok(cluster.clock.monotonicMs() - startMs < 1000);
  t.strictSame(await setBoth('second'), ['+OK', '+OK'], 'later writes do not depend on the stalled node');
});

t.test('when any node pauses under load, no client waits for a second', async (t) => {
  for (const paused of inLong(ALL, ['c'])) {
    const cluster = await quietCluster();
    const others = ALL.filter((name) => name !== paused);
    const pause = async () => {
      await cluster.run(200);
      cluster.pause(paused);
      await cluster.run(inLong(2600, 1200));
    };
    const results = await load(cluster, others, MIX_NAMES, pause, 1);
    const slowestMs = Math.max(...results.map((result) => result.slowestMs));
    t.ok(slowestMs < 1000, `${paused}: ${Math.round(slowestMs)} ms`);
    for (const { errors } of results)
      t.ok(
        errors.length <= 1 && errors.every((error) => error.endsWith('it may have happened')),
        'on each key, only a command that was in flight can fail',
      );
  }
});

t.test('increments through all nodes of a new cluster are all acknowledged, and counted once', async (t) => {
  for (const seed of inFull([1, 2, 3, 4, 5, 6, 7, 8, 15, 24], [1, 2, 15])) {
    const cluster = new Cluster({ seed, delayMs: [0.1, 2] });
    for (const name of ALL) await cluster.until(cluster.start(name));
    const [result] = await load(cluster, ALL, ['INCR'], () => cluster.settled(), 3);
    t.strictSame(result!.errors, [], `seed ${seed}`);
    const client = await RespClient.connect(cluster, 'a');
    t.equal(await client.run('INCRBY', 'INCR', '0'), `:${result!.acknowledged}`);
  }
});

t.test('no command fails while a node joins and the replica count changes', async (t) => {
  const cluster = await quietCluster();
  cluster.add('d');
  const rebalance = async () => {
    await cluster.run(100);
    await cluster.until(cluster.start('d'));
    await cluster.settled();
    for (const replicas of inLong([4, 3], [4])) {
      t.equal(await cluster.change('a', 'replicas', { replicas }), 'done');
      await cluster.settled();
    }
  };
  t.strictSame(errorsOf(await load(cluster, ALL, MIX_NAMES, rebalance, 1)), []);
});
