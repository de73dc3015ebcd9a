/** The torture test's rounds of pipelines pass in the default mode, and catch `fenced`. The nodes run in this process. */
import t, { type Test } from 'tap';
import { launchCluster } from '../../cli/embed/cluster.ts';
import { planCluster } from '../../cli/embed/options.ts';
import { Startup } from '../../cli/embed/startup.ts';
import * as library from '../../src/client/index.ts';
import { until } from '../process/program.ts';
import { closedWith } from '../support/embedded.ts';
import { History } from './history.ts';
import { Load } from './load.ts';
import { createPipelineWorkload, type PipelineRound } from './pipeline-rounds.ts';

const INTERVAL_MS = 5;
const ROUNDS = 10;
const CATCH_MS_MAX = 300_000;

function problemsOf(rounds: readonly PipelineRound[]): string[] {
  return rounds.flatMap((round) => round.check([]) ?? []);
}

/** Runs rounds on a fresh cluster until they are conclusive. @returns their problems. */
async function play(
  t: Test,
  redisPipeline: 'auto' | 'fenced',
  isConclusive: (rounds: readonly PipelineRound[]) => boolean,
): Promise<string[]> {
  const plan = await planCluster({ nodes: 4, http: '127.0.0.1:0', redisPipeline });
  const { nodes } = await closedWith(
    t,
    Startup.run(plan, (startup) => launchCluster(plan.nodes, startup)),
  );
  const endpoints = nodes.map(({ address, httpAddress }) => ({ address, httpAddress: httpAddress! }));
  const load = new Load({ cluster: { endpoints }, library, history: new History(), seed: 1 });
  t.teardown(() => load.close());
  const rounds: PipelineRound[] = [];
  await load.start([createPipelineWorkload(rounds, INTERVAL_MS)]);
  await until('the rounds are conclusive', () => isConclusive(rounds), CATCH_MS_MAX).finally(() =>
    load.stop(),
  );
  await load.readRounds(rounds);
  return problemsOf(rounds);
}

t.test('the default mode passes', async (t) => {
  t.strictSame(await play(t, 'auto', (rounds) => rounds.length > ROUNDS), []);
});

t.test('fenced is caught', async (t) => {
  const isDisorder = (problem: string) => problem.startsWith('acknowledged commands are out of order');
  // The last rounds are still running.
  const problems = await play(t, 'fenced', (rounds) => problemsOf(rounds.slice(-5, -3)).some(isDisorder));
  t.ok(problems.some(isDisorder));
});
