/** The plots of transactions reach their points, and the explorer notices an intent that is left behind. */
import t from 'tap';
import { ONE_PLOT, transactionBug } from '../simulation/planted/explored-transaction-bugs.ts';
import { explore, type Outcome, replay } from './exploration.ts';
import { TRANSACTION_PLAYING, transactionPlanOf } from './transaction-plan.ts';

const RUNS_MAX = 40;

function run(seed: number, strategy: string): Promise<Outcome> {
  return explore(transactionPlanOf(seed, { ...ONE_PLOT, strategy }));
}

async function firstSeed(strategy: string, isWanted: (outcome: Outcome) => boolean): Promise<number> {
  for (let seed = 1; seed <= RUNS_MAX; seed++) if (isWanted(await run(seed, strategy))) return seed;
  throw new Error(`none of ${RUNS_MAX} runs of "${strategy}" has the wanted outcome`);
}

for (const { name } of TRANSACTION_PLAYING)
  t.test(`the plot "${name}" reaches its point`, async (t) => {
    const seed = await firstSeed(name, ({ taken }) => taken.has(`point ${name.replaceAll(' ', '-')}`));
    t.ok(seed > 0, `with seed ${seed}`);
  });

t.test('planted: an intent that the sweeper leaves is found, though a read would resolve it', async (t) => {
  const plan = transactionPlanOf(1, { ...ONE_PLOT, strategy: 'chance', nodes: 3, keys: ['k1', 'k2'] });
  const steps = [
    'transact a multi set:k1:v1 set:k2:v1',
    'until locked:k1',
    'until reading:a',
    'crash a stored',
  ];
  t.strictSame(await replay(plan, steps), []);
  t.teardown(transactionBug('does not look for intents in storage').plant());
  t.matchStrict((await replay(plan, steps)).join(), /^left after \d+ ms of rest: an intent for k\d on /);
});
