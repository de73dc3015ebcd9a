/** Batched pipelines through all nodes while nodes stall, checked with the torture test's model of pipeline order. */
import t from 'tap';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { HeldCommands } from '../../../src/gateway/redis/pipeline/held-commands.ts';
import { PIPELINE_MODES } from '../../../src/options/redis-modes.ts';
import type { Reply } from '../../clients/resp-reply.ts';
import { numberOf, textOf } from '../../simulation/redis-port.ts';
import { Cluster } from '../../support/cluster.ts';
import { inLong } from '../../support/long.ts';
import { RespClient } from '../../support/resp-client.ts';
import type { Outcome, Pipeline, PipelineMode } from '../../torture/history.ts';
import { checkPipelines } from '../../torture/pipeline-order.ts';

const SEEDS = inLong(10, 1);
const KEYS = ['x', 'y'];
const STALLS = 3;
/** Longer than a request's timeout. */
const STALL_MS = 2300;

function outcomeOf(reply: Reply | undefined): Outcome {
  if (reply === undefined) throw new Error('the connection has closed');
  if (reply.kind === 'error')
    return { status: reply.text.endsWith('it may have happened') ? 'unknown' : 'failed', error: reply.text };
  if (reply.kind === 'null') return { status: 'ok', reply: 0 };
  return { status: 'ok', reply: reply.kind === 'bulk' ? Number(textOf(reply)) : numberOf(reply) };
}

/** @returns the violations, and the number of indeterminate outcomes. */
async function simulate(mode: PipelineMode, seed: number) {
  const cluster = await Cluster.formed({ seed, delayMs: [1, 10], options: { redisPipeline: mode } });
  const random = new SeededRandom(seed);
  const sleep = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve));
  const pipelines: Pipeline[] = [];
  let isRunning = true;
  const work = async (client: RespClient, name: string): Promise<void> => {
    while (isRunning) {
      const startMs = cluster.clock.monotonicMs();
      const steps: Promise<Pipeline['steps'][number]>[] = [];
      for (let i = 0, key = KEYS[0]!; i < 12; i++) {
        if (random.below(4) === 0) key = KEYS[random.below(KEYS.length)]!;
        const step = { key, command: { kind: random.below(3) === 0 ? 'get' : 'increment' } } as const;
        const reply = client.ask(step.command.kind === 'get' ? 'GET' : 'INCR', key);
        steps.push(reply.then((each) => ({ ...step, outcome: outcomeOf(each) })));
      }
      pipelines.push({ client: name, mode, startMs, steps: await Promise.all(steps) });
      await sleep(random.below(20));
    }
  };
  // Two nodes stall, so the requests of the third time out.
  const stall = async (): Promise<void> => {
    for (let i = 0; i < STALLS; i++) {
      await sleep(150 + random.below(100));
      const stalled = cluster.names.toSpliced(i % 3, 1);
      for (const name of stalled) cluster.pause(name);
      await sleep(STALL_MS);
      for (const name of stalled) cluster.resume(name);
    }
    isRunning = false;
  };
  const clients: RespClient[] = [];
  for (const name of cluster.names) clients.push(await RespClient.connect(cluster, name));
  await cluster.until(Promise.all([stall(), ...clients.map((client, i) => work(client, `c${i}`))]));
  await cluster.linked();

  const problems = checkPipelines(pipelines);
  const increments = pipelines
    .flatMap(({ steps }) => steps)
    .filter(({ command }) => command.kind === 'increment');
  const countOf = (status: string, key?: string) =>
    increments.filter((step) => step.outcome.status === status && step.key === (key ?? step.key)).length;
  for (const key of KEYS) {
    const value = Number(JSON.parse(await clients[0]!.run('GET', key)));
    const [least, most] = [countOf('ok', key), countOf('ok', key) + countOf('unknown', key)];
    if (!(value >= least && value <= most)) problems.push(`${key} is ${value}, not ${least} to ${most}`);
  }
  return { problems, unknown: countOf('unknown') };
}

for (const mode of PIPELINE_MODES)
  t.test(`${mode}: commands stay in order, and a definite error means no effect`, async (t) => {
    let indeterminate = 0;
    for (let seed = 1; seed <= SEEDS || (indeterminate === 0 && seed <= SEEDS + 10); seed++) {
      const { problems, unknown } = await simulate(mode, seed);
      t.strictSame(problems, [], `seed ${seed}`);
      indeterminate += unknown;
    }
    t.ok(indeterminate > 0, 'the stalls caused indeterminate outcomes');
  });

t.test('the check catches held commands that run behind an indeterminate outcome', async (t) => {
  t.capture(HeldCommands.prototype, 'abortBehind');
  let problems: string[] = [];
  for (let seed = 1; seed <= 10 && problems.length === 0; seed++)
    ({ problems } = await simulate('fenced', seed));
  t.matchStrict(problems[0], /ran behind an unknown outcome/);
});
