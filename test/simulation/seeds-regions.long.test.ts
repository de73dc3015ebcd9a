/** Runs of the simulator across regions, with the seeds of `regions.txt`. */
import t from 'tap';
import { LATENCY_MS_MAX } from '../../cli/dev/latency.ts';
import { fixedSeeds } from '../support/seeds.ts';
import type { GivenOptions } from './options.ts';
import { failureText } from './report.ts';
import { simulate } from './simulator.ts';

/** The fewest successes of each kind, since a history of errors passes every checker. */
const RUNS: readonly [name: string, given: GivenOptions, successesMin: Record<string, number>][] = [
  ['single keys', { virtualSeconds: 30 }, { get: 30, set: 30 }],
  [
    'transactions and watches',
    { transactions: true, watch: true },
    { transfer: 8, update: 20, snapshot: 20, watch: 50 },
  ],
];

for (const seed of fixedSeeds('regions'))
  for (const [name, workloads, successesMin] of RUNS)
    t.test(`${name}, seed ${seed}`, async (t) => {
      const given = { ...workloads, nodes: 3, latencyMs: LATENCY_MS_MAX };
      const result = await simulate(seed, given);
      if (!result.ok) t.fail(failureText(result, given));
      for (const [kind, min] of Object.entries(successesMin)) {
        const successes = [...result.outcomes]
          .filter(([outcome]) => outcome.startsWith(kind) && outcome.endsWith(' ok'))
          .reduce((sum, [, count]) => sum + count, 0);
        t.ok(successes >= min, `${kind}: ${successes} successes, at least ${min}`);
      }
    });
