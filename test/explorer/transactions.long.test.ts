/** The plots of transactions reach their points, and explorations catch planted bugs of the protocol. */
import t from 'tap';
import type { PlantedBug } from '../simulation/planted/planted-bug.js';
import { TRANSACTION_BUGS } from '../simulation/planted/transaction-bugs.js';
import { explore, type GivenPlan, ORDER_ONLY, type Outcome, replay } from './exploration.js';
import { TRANSACTION_PLAYING, transactionPlanOf } from './transaction-plan.js';

const RUNS_MAX = 40;
/** Each run has one plot, and little besides. */
const SHORT: GivenPlan = { steps: 45, engine: 'level', weights: ORDER_ONLY };

const CATCHES: readonly [bug: string, strategy: string][] = [
  ['a transaction does not validate its locks', 'half locked'],
  ['read-only transaction makes no second pass', 'half read'],
  ['commits though its record is no longer pending', 'stalled while locked'],
];

function bugWith(part: string): PlantedBug {
  return TRANSACTION_BUGS.find(({ name }) => name.includes(part))!;
}

function run(seed: number, strategy: string): Promise<Outcome> {
  return explore(transactionPlanOf(seed, { ...SHORT, strategy }));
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

for (const [part, strategy] of CATCHES) {
  const bug = bugWith(part);
  t.test(`planted: ${bug.name}`, async (t) => {
    const remove = bug.plant();
    const seed = await firstSeed(strategy, ({ problems }) =>
      problems.some((each) => each.startsWith('violation')),
    ).finally(remove);
    t.strictSame((await run(seed, strategy)).problems, [], `without the bug, seed ${seed} passes`);
  });
}

t.test('planted: an intent that the sweeper leaves is found, though a read would resolve it', async (t) => {
  const plan = transactionPlanOf(1, { ...SHORT, strategy: 'chance', nodes: 3, keys: ['k1', 'k2'] });
  const steps = [
    'transact a multi set:k1:v1 set:k2:v1',
    'until locked:k1',
    'until reading:a',
    'crash a stored',
  ];
  t.strictSame(await replay(plan, steps), []);
  t.teardown(bugWith('does not look for intents in storage').plant());
  t.matchStrict((await replay(plan, steps)).join(), /^left after \d+ ms of rest: an intent for k\d on /);
});
