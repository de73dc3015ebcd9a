/** Runs of the simulator with the seeds of `simulator.txt` and the faults that they draw, and one run without faults. */
import t from 'tap';
import { longTest } from '../support/long-test.ts';
import { sampledSeeds } from '../support/seeds.ts';
import type { GivenOptions } from './options.ts';
import { LENGTH, runAll } from './seed-runs.ts';
import { simulate } from './simulator.ts';

t.test('fixed seeds, some faults each', (t) => runAll(t, sampledSeeds('simulator', 2), LENGTH));

longTest('keys with the same hash', (t) => runAll(t, [2], { colliding: true, nodes: 3, virtualSeconds: 15 }));

t.test('no faults: nothing fails', async (t) => {
  // Requests have enough time, no table is full, and no operator asks a node to repair what it does not keep.
  const ample: GivenOptions = { budgetMs: [300, 1800], requestsMax: 100_000, repairEveryMs: 0 };
  const result = await simulate(1, { faults: [], virtualSeconds: 20, ...ample });
  t.strictSame(result.failures, []);
  const failed = [...result.outcomes].filter(([name]) => !name.endsWith(' ok'));
  t.strictSame(failed, []);
});
