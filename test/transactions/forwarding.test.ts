/** Transactions between distant nodes: their round trips, and forwarding under contention and failures. */
import t from 'tap';
import { runConditional } from '../../src/service/programs/conditional-transaction.ts';
import { Job } from '../../src/transactions/job.ts';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { Cluster } from '../support/cluster.ts';
import { sampleOf } from '../support/long.ts';
import { longTest } from '../support/long-test.ts';
import { bytes, countersOn, get, type Session, sessionOn, transfer } from './rig.ts';

const ROUND_TRIP_MS = 150;

async function distantCluster(options = {}) {
  const cluster = await Cluster.formed({ delayMs: [ROUND_TRIP_MS / 2, ROUND_TRIP_MS / 2], options });
  await cluster.run(10_000);
  return cluster;
}

async function incrementBoth(session: Session) {
  const operations = ['x', 'y'].map(
    (key) => ({ key: bytes(key), operation: { op: 'increment', by: '1' } }) as const,
  );
  const outcome = await runConditional(session, { conditions: [], operations }, 0);
  return 'results' in outcome ? Number(outcome.results[0]!.value) : Number.NaN;
}

/** Starts a client on each of these nodes. The returned function stops them, and gives their results in ascending order. */
function startClients(cluster: Cluster, names: string, act = incrementBoth) {
  const results: number[] = [];
  let isRunning = true;
  const clients = [...names].map(async (name) => {
    const session = sessionOn(cluster, name);
    while (isRunning) results.push(await act(session));
  });
  return async () => {
    isRunning = false;
    await cluster.until(Promise.all(clients));
    return results.sort((x, y) => x - y);
  };
}

const countingUp = (results: readonly number[]) => results.map((_, i) => i + 1);

t.test('a transaction takes four round trips, three on its own keys, and six without a lane', async (t) => {
  const cluster = await distantCluster();
  const roundTrips = async (from: string, to: string) => {
    const startMs = cluster.clock.monotonicMs();
    await cluster.until(transfer(sessionOn(cluster, 'b'), from, to));
    const count = Math.round((cluster.clock.monotonicMs() - startMs) / ROUND_TRIP_MS);
    // Long enough for the sweepers to look at the spare lane.
    await cluster.run(4000);
    return count;
  };
  t.strictSame(
    [await roundTrips('p', 'q'), await roundTrips('x', 'y'), await roundTrips('x', 'y')],
    [6, 4, 3],
  );
});

for (const hasReaders of sampleOf([false, true], 2))
  t.test(`12 clients in three regions share two keys${hasReaders ? ', beside readers' : ''}`, async (t) => {
    const cluster = await distantCluster();
    const stop = startClients(cluster, 'abc'.repeat(4));
    const stopReaders = startClients(cluster, hasReaders ? 'abc' : '', (session) =>
      get(session, 'x').then(Number),
    );
    await cluster.run(30_000);
    const results = await stop();
    await stopReaders();
    t.strictSame(results, countingUp(results));
    t.ok(results.length >= 30 * 10, `${results.length} commits in 30 virtual seconds`);
  });

t.test('nodes that cannot forward take turns instead', async (t) => {
  t.teardown(patch(Job.prototype, { mayBeForwarded: false }));
  const cluster = await distantCluster();
  const stop = startClients(cluster, 'abc'.repeat(4));
  await cluster.run(15_000);
  const results = await stop();
  t.strictSame(results, countingUp(results));
  t.equal(countersOn(cluster, 'b').forwarded + countersOn(cluster, 'c').forwarded, 0);
});

longTest('a node stops forwarding when the contention has ended', async (t) => {
  const cluster = await distantCluster();
  const [stop, stopOthers] = [startClients(cluster, 'bb'), startClients(cluster, 'ac')];
  await cluster.run(10_000);
  await stopOthers();
  await cluster.run(15_000);
  const { forwarded } = countersOn(cluster, 'b');
  await cluster.run(5000);
  await stop();
  t.ok(forwarded > 0);
  t.equal(countersOn(cluster, 'b').forwarded, forwarded);
});

for (const step of sampleOf(['lock', 'commit', 'release'] as const, 3))
  for (const fault of ['crash', 'pause'] as const)
    t.test(`each transaction runs once after a ${fault} of the arbiter at its ${step}`, async (t) => {
      const cluster = await distantCluster();
      const stop = startClients(cluster, 'bcbc');
      await cluster.eventually(() => countersOn(cluster, 'a').attempts >= 5);
      const real = Steps.prototype[step] as (...args: unknown[]) => never;
      const undo = patch(Steps.prototype, {
        [step](...args: unknown[]) {
          undo();
          cluster[fault]('a');
          return real.apply(this, args);
        },
      });
      await cluster.run(8000);
      if (fault === 'pause') cluster.resume('a');
      await cluster.run(4000);
      const results = await stop();
      t.strictSame(results, countingUp(results));
      t.equal(await cluster.until(get(sessionOn(cluster, 'b'), 'y')), String(results.length));
    });
