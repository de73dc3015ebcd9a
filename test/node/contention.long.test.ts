/** Contended keys produce no errors while a majority of their replicas is up, and no long waits when one replica pauses. */
import t, { type Test } from 'tap';
import { latin1 } from '../../src/base/bytes.ts';
import { userKey } from '../../src/base/databases.ts';
import type { PeerLink } from '../../src/links/peer-link.ts';
import { isResponsive } from '../../src/replication/peer.ts';
import { CHANGES } from '../../src/service/execution/forwarded-batch.ts';
import type { RequestOf } from '../../src/wire/peer-rpc.ts';
import { show } from '../clients/resp-reply.ts';
import { Cluster } from '../support/cluster.ts';
import { type Ask, type Contention, contend, MIX_NAMES, type Mix } from '../support/contention.ts';
import { inFull, inLong } from '../support/long.ts';
import { RespClient } from '../support/resp-client.ts';

const ALL = ['a', 'b', 'c'];
const HEALTHY = ['b', 'c'];
const LOAD_MS = inLong(600, 200);
/** Long enough for replicas to trust their memory after the cluster has formed. */
const QUIET_MS = 11_000;
/** The running replicas disagree about a write, so only the paused one could decide it. */
const CONFLICT_UNDECIDED =
  /^-QUORUM_UNAVAILABLE 1 of 2 acks .*; no response from 1 of the replicas; it may have happened$/;
/** The paused node may have run a forwarded command, and a plain write since then would have removed its receipt. */
const RECEIPT_ERASED = /^-QUORUM_CONTESTED the key has no receipt for this request; it may have happened$/;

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
  wrap = (ask: Ask, _node: string) => ask,
): Promise<Contention[]> {
  const nowMs = () => cluster.clock.monotonicMs();
  let isOver = false;
  const loads: Promise<Contention>[] = [];
  for (const mix of mixes) {
    const clients: Ask[] = [];
    for (let i = 0; i < perNode; i++)
      for (const node of nodes) {
        const connection = await RespClient.connect(cluster, node);
        clients.push(wrap(connection.ask.bind(connection), node));
      }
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

/** Adds the keys of the batches that the node forwards over this link, until their reply arrives. */
function noteUnanswered(t: Test, link: PeerLink, keys: Set<string>): void {
  const { call } = link;
  t.capture(link, 'call', function (this: PeerLink, ...args: Parameters<typeof call>) {
    const reply = call.apply(this, args);
    if (args[0] !== CHANGES) return reply;
    const key = latin1(userKey((args[1] as RequestOf<typeof CHANGES>).key));
    keys.add(key);
    reply.then(
      () => keys.delete(key),
      () => {},
    );
    return reply;
  });
}

t.test(
  'when any node pauses under load, no client waits for a second, and only commands sent to it fail',
  async (t) => {
    for (const paused of inLong(ALL, ['c'])) {
      const cluster = await quietCluster();
      const others = ALL.filter((name) => name !== paused);
      let isPaused = false;
      const pause = async () => {
        await cluster.run(200);
        cluster.pause(paused);
        isPaused = true;
        await cluster.run(inLong(2600, 1200));
      };
      const unexplained: string[] = [];
      // A node has one client for each key, so a batch for that key holds only this client's command.
      const explaining = (ask: Ask, node: string): Ask => {
        const link = [...cluster.machine(node).parts!.peers.links()].find(({ name }) => name === paused)!;
        const unanswered = new Set<string>();
        noteUnanswered(t, link, unanswered);
        return async (...words) => {
          const key = words[1]!;
          const wasTrusted = isResponsive(link);
          unanswered.delete(key);
          const reply = await ask(...words);
          if (reply?.kind !== 'error') return reply;
          const cause = unanswered.has(key) ? RECEIPT_ERASED : CONFLICT_UNDECIDED;
          if (!(isPaused && wasTrusted && cause.test(show(reply))))
            unexplained.push(`${words.join(' ')} at ${node}: ${show(reply)}`);
          return reply;
        };
      };
      const results = await load(cluster, others, MIX_NAMES, pause, 1, explaining);
      const slowestMs = Math.max(...results.map((result) => result.slowestMs));
      t.ok(slowestMs < 1000, `${paused}: ${Math.round(slowestMs)} ms`);
      t.strictSame(
        unexplained,
        [],
        'each failed command went to the paused node before that counted as stalled',
      );
    }
  },
);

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
