/** Runs of the simulator with blocking pops and streams: the seeds of `queues.txt`, and a run without faults. */
import t from 'tap';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { fixedSeeds } from '../support/seeds.ts';
import type { GivenOptions } from './options.ts';
import { failureText, Report } from './report.ts';
import { ALL_FAULTS } from './seed-runs.ts';
import { simulate } from './simulator.ts';

const EVIDENCE = [
  'jobs popped',
  'pops undone',
  'entries acknowledged',
  'waits: timeout',
  'waits: unblocked',
  'waits: lost',
];

t.test('under all faults, each job is delivered or still there', async (t) => {
  const report = new Report(() => performance.now());
  const isCovered = () => EVIDENCE.every((what) => report.queueActivity.get(what));
  for (const seed of coveringSeeds(fixedSeeds('queues'), isCovered)) {
    const given: GivenOptions = {
      ...ALL_FAULTS,
      queues: true,
      nodes: 3,
      virtualSeconds: 15,
      ...(seed % 2 === 0 && { pages: true }),
    };
    const result = await simulate(seed, given);
    report.add(result);
    t.ok(result.ok, result.ok ? `seed ${seed}` : failureText(result, given));
  }
  for (const what of EVIDENCE) t.ok(report.queueActivity.get(what), what);
});

t.test('without faults, no wait fails and no outcome is in doubt', async (t) => {
  const { failures, queueActivity } = await simulate(1, {
    queues: true,
    faults: [],
    nodes: 3,
    replicas: 3,
    virtualSeconds: 4,
    delayMs: [0.1, 10],
    requestsMax: 100_000,
    changeEveryMs: 0,
  });
  t.strictSame(failures, []);
  t.strictSame(
    ['waits: error', 'waits: lost', 'outcomes in doubt'].filter((what) => queueActivity.get(what)),
    [],
  );
});
