/** Runs of the simulator with TTLs on hash fields: the seeds of `fields.txt`. */
import t from 'tap';
import { fixedSeeds } from '../support/seeds.js';
import { CLOCK_FAULTS, FAULT_NAMES } from './faults.js';
import { runAll } from './seed-runs.js';

const SMALL = { fields: true, nodes: 3, virtualSeconds: 15 } as const;

t.test('under all faults, no expired field of a paged hash returns', async (t) => {
  await runAll(t, fixedSeeds('fields'), { ...SMALL, pages: true, faults: FAULT_NAMES });
});

t.test('with right clocks, fields expire on time, and the sweep frees them', async (t) => {
  const faults = FAULT_NAMES.filter((name) => !CLOCK_FAULTS.includes(name));
  await runAll(t, fixedSeeds('fields'), { ...SMALL, faults });
});
