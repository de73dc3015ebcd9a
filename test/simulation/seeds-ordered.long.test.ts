/** Runs of the simulator with listings, with the seeds of `ordered.txt`. */
import t from 'tap';
import { sampledSeeds } from '../support/seeds.ts';
import { FAULT_NAMES } from './faults.ts';
import type { GivenOptions } from './options.ts';
import { failureText } from './report.ts';
import { simulate } from './simulator.ts';

const LISTINGS_MIN = 10;

for (const seed of sampledSeeds('ordered'))
  t.test(`listings, seed ${seed}`, async (t) => {
    const given: GivenOptions = {
      ordered: true,
      nodes: 4,
      faults: FAULT_NAMES,
      virtualSeconds: 12,
      ...(seed % 2 === 1 && { transactions: true }),
    };
    const result = await simulate(seed, given);
    if (!result.ok) t.fail(failureText(result, given));
    const completed = result.outcomes.get('listing ok') ?? 0;
    t.ok(completed >= LISTINGS_MIN, `${completed} listings were completed during the faults`);
  });
