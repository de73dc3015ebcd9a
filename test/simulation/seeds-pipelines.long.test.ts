/** Runs of the simulator with Redis pipelines: the seeds of `pipelines.txt`. */
import t from 'tap';
import { inLong } from '../support/long.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { FAULT_NAMES } from './faults.ts';
import { runAll } from './seed-runs.ts';

const SEEDS = fixedSeeds('pipelines');

t.test('on three and five nodes, commands keep their order under aimed faults', async (t) => {
  await runAll(t, inLong(SEEDS, SEEDS.slice(0, 2)), {
    pipelines: true,
    isAlone: true,
    ...inLong({}, { virtualSeconds: 12 }),
  });
});

t.test('beside the other clients and the audit, they do so under all faults', async (t) => {
  await runAll(t, SEEDS.slice(0, 1), {
    pipelines: true,
    nodes: 3,
    virtualSeconds: inLong(30, 6),
    faults: FAULT_NAMES,
  });
});
