/** Runs of the simulator with watchers, with the seeds of `watch.txt`. */
import t from 'tap';
import { sampledSeeds } from '../support/seeds.ts';
import { runAll } from './seed-runs.ts';

for (const seed of sampledSeeds('watch'))
  t.test(`watches, seed ${seed}`, (t) =>
    runAll(t, [seed], {
      watch: true,
      nodes: 3,
      virtualSeconds: 10,
      ...(seed % 2 === 1 ? { transactions: true } : {}),
    }),
  );
