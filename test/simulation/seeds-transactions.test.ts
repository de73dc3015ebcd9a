/** Runs of the simulator with transactions: with the seeds of `transactions.txt` in the long form, and without faults. */
import t from 'tap';
import { Steps } from '../../src/transactions/protocol/steps.ts';
import { IS_LONG, inLong } from '../support/long.ts';
import { sampledSeeds } from '../support/seeds.ts';
import type { GivenOptions } from './options.ts';
import { patch } from './planted/planted-bug.ts';
import { ALL_FAULTS, runAll } from './seed-runs.ts';
import { simulate } from './simulator.ts';

const { isUnchanged } = Steps.prototype;

if (IS_LONG) {
  const seeds = sampledSeeds('transactions', 1);
  t.test('transactions, some faults each', (t) => runAll(t, seeds, { transactions: true }));
  t.test('transactions, all faults', async (t) => {
    let reads = 0;
    t.teardown(
      patch(Steps.prototype, {
        isUnchanged(...args) {
          reads++;
          return isUnchanged.apply(this, args);
        },
      }),
    );
    await runAll(t, seeds, { ...ALL_FAULTS, transactions: true });
    t.ok(reads > 0, `${reads} keys were read without a lock`);
  });
}

t.test('transactions without faults: none fails, except that WATCH fires', async (t) => {
  const ample: GivenOptions = {
    budgetMs: [1800, 1800],
    delayMs: [0.1, 1],
    requestsMax: 100_000,
    repairEveryMs: 0,
  };
  const result = await simulate(1, {
    transactions: true,
    faults: [],
    nodes: 3,
    virtualSeconds: inLong(20, 5),
    ...ample,
  });
  t.strictSame(result.failures, []);
  const outcomes = [...result.outcomes.keys()];
  t.strictSame(
    outcomes.filter((name) => !/ (ok|CHANGED!)$/.test(name)),
    [],
  );
  t.ok(
    outcomes.some((name) => name.startsWith('transfer by')),
    'transfers have run',
  );
});
