/** Runs of the simulator with long outages, with the seeds of `outages.txt`. */
import t from 'tap';
import { sampledSeeds } from '../support/seeds.ts';
import { FAULT_NAMES } from './faults.ts';
import type { GivenOptions } from './options.ts';
import { failureText, Report } from './report.ts';
import { simulate } from './simulator.ts';

t.test('long outages under all faults', async (t) => {
  const report = new Report(() => performance.now());
  for (const seed of sampledSeeds('outages')) {
    const given: GivenOptions = {
      outages: true,
      nodes: 4,
      clients: 3,
      faults: FAULT_NAMES,
      virtualSeconds: 35,
      ...(seed % 2 === 0 && { pages: true, watch: true, ordered: true }),
    };
    const result = await simulate(seed, given);
    report.add(result);
    if (!result.ok) t.fail(failureText(result, given));
  }
  t.comment(report.summary());
  for (const what of ['excusals', 'collections', 'resyncs']) t.ok(report.outageActivity.get(what), what);
});
