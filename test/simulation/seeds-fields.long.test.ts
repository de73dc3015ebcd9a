/** Runs of the simulator with TTLs on hash fields: the seeds of `fields.txt`. */
import t from 'tap';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { CLOCK_FAULTS, FAULT_NAMES } from './faults.ts';
import { failureText } from './report.ts';
import { runAll } from './seed-runs.ts';
import { simulate } from './simulator.ts';

const SMALL = {
  fields: true,
  nodes: 3,
  clients: 1,
  thinkMs: 100,
  faultEveryMs: 2000,
  virtualSeconds: 10,
} as const;

t.test('under all faults, no expired field of a paged hash returns', async (t) => {
  const given = { ...SMALL, pages: true, faults: FAULT_NAMES } as const;
  let swept = 0;
  for (const seed of coveringSeeds(fixedSeeds('fields'), () => swept > 0)) {
    const result = await simulate(seed, given);
    t.ok(result.ok, result.ok ? `seed ${seed}` : failureText(result, given));
    swept += result.pageActivity.get('swept')!;
  }
  t.ok(swept > 0, `${swept} pages were freed`);
});

t.test('with right clocks, fields expire on time, and the sweep frees them', async (t) => {
  const faults = FAULT_NAMES.filter((name) => !CLOCK_FAULTS.includes(name));
  await runAll(t, fixedSeeds('fields'), { ...SMALL, faults });
});
