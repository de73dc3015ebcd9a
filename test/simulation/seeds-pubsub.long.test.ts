/** Runs of the simulator with transactions that publish: the seeds of `pubsub.txt`. */
import t from 'tap';
import { fixedSeeds } from '../support/seeds.ts';
import { FAULT_NAMES } from './faults.ts';
import { runAll } from './seed-runs.ts';

t.test('a message arrives at most once under all faults, and in order after them', async (t) => {
  const given = { pubsub: true, nodes: 3, clients: 1, virtualSeconds: 10, faults: FAULT_NAMES } as const;
  await runAll(t, fixedSeeds('pubsub'), given);
});
