/** The time that the liveness check allows for the final transactions. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { Cluster } from '../../support/cluster.ts';
import { History } from '../history.ts';
import { keysOf } from '../keys.ts';
import { drawOptions, type GivenOptions, roundTripMs } from '../options.ts';
import { pageOptionsOf } from '../pages/page-watch.ts';
import { errorAnswer, RedisPort } from '../redis-port.ts';
import { Transcript } from '../transcript.ts';
import { Values } from '../values.ts';
import { groupsOf } from './groups.ts';
import { isFailure } from './port.ts';
import { RedisTransactionPort } from './redis-port.ts';
import { TransactionWorkload } from './workload.ts';

/** Its clients often choose WATCH, the only method whose reads are streamed. */
const SEED = 4;
/** In tiny pieces, a read of this many outlasts the timeout of an ordinary client. */
const ELEMENTS = 120;

/** Runs them without faults. Times are in round trips. */
async function finalTransactions(given: GivenOptions, pieceBytes?: number) {
  const options = drawOptions(SEED, { transactions: true, pages: true, delayMs: [0.1, 60], ...given });
  const cluster = await Cluster.joined({
    seed: options.seed,
    nodes: [...'abcdef'],
    delayMs: options.delayMs,
    options: { ...pageOptionsOf(options), pieceBytes, cacheBytes: 4096 },
  });
  const port = new RedisTransactionPort(new RedisPort(cluster, new SeededRandom(1), 'writer', 'a'));
  for (const key of groupsOf(options).flatMap(({ keys }) => keys)) {
    const outcome = await cluster.until(port.runAlone({ kind: 'append', key, value: 'x'.repeat(ELEMENTS) }));
    if (isFailure(outcome)) throw new Error(outcome.message);
  }
  const { latencyMs } = options;
  if (latencyMs !== undefined) {
    cluster.network.distanceMs = (a, b) => (a.length + b.length === 2 ? latencyMs / 2 : 0);
    await cluster.run(10_000);
  }
  const transcript = new Transcript(cluster.clock, undefined);
  const context = { options, cluster, keys: keysOf(options), history: new History(3), transcript, endMs: 0 };
  const workload = new TransactionWorkload(context, new Values());
  const fixed = workload.finalRoundTrips;
  const problems: string[] = [];
  const startMs = cluster.clock.monotonicMs();
  await cluster.until(
    workload.useEverywhere((problem) => {
      problems.push(problem);
      return false;
    }),
    600_000,
  );
  const taken = (cluster.clock.monotonicMs() - startMs) / roundTripMs(options);
  return { fixed, taken, allowed: workload.finalRoundTrips, problems };
}

t.test('whole replies fit the fixed allowance, and add nothing to it', async (t) => {
  const { fixed, taken, allowed } = await finalTransactions({});
  t.ok(taken <= fixed, `${taken} of ${fixed} round trips`);
  t.equal(allowed, fixed);
});

t.test('replies in tiny pieces need more, and get it', async (t) => {
  const { fixed, taken, allowed, problems } = await finalTransactions({ large: true }, 48);
  t.strictSame(problems, [], 'no time went into failed attempts');
  t.ok(taken > fixed, `${taken} round trips exceed ${fixed}`);
  t.ok(taken <= allowed, `and stay within ${allowed}`);
});

t.test('the reads of a failed attempt add nothing, so retries cannot postpone the limit', async (t) => {
  const { prototype } = RedisTransactionPort;
  t.capture(prototype, 'multi', async () => errorAnswer('BUSY try again'));
  const steps = t.capture(prototype, 'runAlone', prototype.runAlone);
  const { fixed, allowed } = await finalTransactions({ large: true }, 200);
  t.ok(
    steps().some(({ args }) => args[0].kind === 'get'),
    'an attempt read a collection before its EXEC failed',
  );
  t.equal(allowed, fixed);
});

t.test('across regions, the final client waits as long as the nodes may take', async (t) => {
  const { problems } = await finalTransactions({ latencyMs: 400 });
  t.strictSame(problems, []);
});
