/** Runs of the simulator with the seeds of `simulator.txt` and `transactions.txt`; the short form has the first of `simulator.txt`. */

import t, { type Test } from 'tap';
import { IS_LONG, inLong } from '../support/long.js';
import { fixedSeeds } from '../support/seeds.js';
import { FAULT_NAMES } from './faults.js';
import type { GivenOptions } from './options.js';
import { failureText, Report } from './report.js';
import { simulate } from './simulator.js';

const SEEDS = fixedSeeds('simulator').slice(0, inLong(undefined, 1));
const LENGTH: GivenOptions = inLong({}, { virtualSeconds: 20 });
const ALL_FAULTS: GivenOptions = { ...LENGTH, faults: FAULT_NAMES };
/** What a run has at least, whatever goes wrong in it: less would say that it tests nothing. */
const OPERATIONS_MIN = 100;

async function runAll(t: Test, seeds: readonly number[], given: GivenOptions): Promise<void> {
  const report = new Report(() => performance.now());
  for (const seed of seeds) {
    const result = await simulate(seed, given);
    report.add(result);
    if (!result.ok) t.fail(failureText(result, given));
    if (result.operations < OPERATIONS_MIN) t.fail(`seed ${seed} had ${result.operations} operations`);
  }
  t.comment(report.summary());
  t.equal(report.runs - report.failed.length, seeds.length, 'seeds that passed');
}

t.test('fixed seeds, some faults each', (t) => runAll(t, SEEDS, LENGTH));

t.test('fixed seeds, all faults', (t) => runAll(t, SEEDS, ALL_FAULTS));

if (IS_LONG) {
  const seeds = fixedSeeds('transactions');
  t.test('transactions, some faults each', (t) => runAll(t, seeds, { transactions: true }));
  t.test('transactions, all faults', (t) => runAll(t, seeds, { ...ALL_FAULTS, transactions: true }));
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

t.test('no faults: nothing fails', async (t) => {
  // Requests have enough time, no table is full, and nobody asks a node to repair what it does not keep.
  const ample: GivenOptions = { budgetMs: [300, 1800], requestsMax: 100_000, repairEveryMs: 0 };
  const result = await simulate(1, { faults: [], virtualSeconds: 20, ...ample });
  t.strictSame(result.failures, []);
  const failed = [...result.outcomes].filter(([name]) => !name.endsWith(' ok'));
  t.strictSame(failed, []);
});
