/** The library's waits in a cluster whose members are far apart. */
import t from 'tap';
import { defaultTimeoutMs } from '../../src/base/limits.ts';
import { Cluster } from '../support/cluster.ts';
import { longTest } from '../support/long-test.ts';
import { connected, outcome } from './on-cluster.ts';

const ROUND_TRIP_MS = 300;
const LAN_DELAY_MS = [1, 1] as const;

/** The client is next to node a. */
async function distantCluster() {
  const cluster = await Cluster.formed({ delayMs: [ROUND_TRIP_MS / 2, ROUND_TRIP_MS / 2] });
  cluster.network.setDelay('library', 'a', LAN_DELAY_MS);
  await cluster.run(11_000);
  const kv = await connected(cluster);
  await cluster.run(3000);
  return { cluster, kv };
}

t.test('a transaction with four sequential reads commits beside a plain writer', async (t) => {
  const { cluster, kv } = await distantCluster();
  let isOver = false;
  const writing = (async () => {
    while (!isOver) await kv.set('hot', 'plain');
  })();
  const transaction = kv.transaction(async (tx) => {
    for (const key of ['hot', 'x', 'y', 'z']) await tx.get(key);
    tx.set('hot', 'transaction');
    return 'committed';
  });
  t.equal(await outcome(cluster, transaction), 'committed');
  isOver = true;
  await cluster.until(writing);
});

longTest('only a node that reaches a majority shortens the timeouts', async (t) => {
  const { cluster, kv } = await distantCluster();
  const shortestTimeoutMs = async () => {
    let shortestMs = kv.timeoutMs;
    for (let i = 0; i < 40; i++) {
      await outcome(cluster, kv.get('k'));
      await cluster.run(1000);
      shortestMs = Math.min(shortestMs, kv.timeoutMs);
    }
    return shortestMs;
  };
  cluster.cut('a', 'b');
  cluster.cut('a', 'c');
  t.ok((await shortestTimeoutMs()) >= defaultTimeoutMs(ROUND_TRIP_MS), 'a is cut off');

  cluster.heal();
  for (const [from, to] of ['ab', 'ac', 'bc']) cluster.network.setDelay(from!, to!, LAN_DELAY_MS);
  t.equal(await shortestTimeoutMs(), defaultTimeoutMs(0), 'the members have moved together');
});
