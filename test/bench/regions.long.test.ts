/** Runs `npm run bench -- regions` briefly. Delays give lower bounds, which hold on a slow host too. */
import { readdir } from 'node:fs/promises';
import t from 'tap';
import type { regionsSuite } from '../../bench/suites/regions/suite.ts';
import { testWith } from '../clients/tools.ts';
import { Run } from './bench-run.ts';

const ROUND_TRIP_MS = 20;

testWith(t, ['etcd'], 'every operation of both stores waits for another region', async (t) => {
  const run = await Run.start(t, `regions --duration 0.1 --latency ${ROUND_TRIP_MS} --json -`.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.strictSame(await readdir(run.data), []);
  const { healthy }: Awaited<ReturnType<typeof regionsSuite.run>> = JSON.parse(run.stdout);
  const latenciesMs = healthy.flatMap(({ regions }) => regions.map(({ p50Ms }) => p50Ms!));
  t.equal(latenciesMs.length, 2 * 4 * 3);
  t.ok(Math.min(...latenciesMs) >= ROUND_TRIP_MS);
});
