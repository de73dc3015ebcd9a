/** Runs `npm run bench -- transactions` and `regions` briefly. Delays give lower bounds, which hold on a slow host too. */
import { readdir } from 'node:fs/promises';
import t, { type Test } from 'tap';
import type { regionsSuite } from '../../bench/suites/regions/suite.ts';
import type { transactionsSuite } from '../../bench/suites/transactions/suite.ts';
import { testWith } from '../clients/tools.ts';
import { Run } from './bench-run.ts';

const ROUND_TRIP_MS = 20;

async function resultOf<S extends typeof regionsSuite | typeof transactionsSuite>(
  t: Test,
  command: string,
): Promise<Awaited<ReturnType<S['run']>>> {
  const run = await Run.start(t, `${command} --duration 0.1 --latency ${ROUND_TRIP_MS} --json -`.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.strictSame(await readdir(run.data), []);
  return JSON.parse(run.stdout);
}

testWith(t, ['redis-server'], 'the chosen rows run, and transactions cross delayed links', async (t) => {
  const rows = 'jobs-pipelined,hot-script,sum-or-0,new-keys,own-keys';
  const { scripts, delayed } = await resultOf<typeof transactionsSuite>(
    t,
    `transactions --warmup 0 --only ${rows}`,
  );
  t.equal([...scripts, ...delayed].map(({ name }) => name).join(), rows);
  for (const { name, p50Ms } of delayed) t.ok(p50Ms! >= 2 * ROUND_TRIP_MS, name);
});

testWith(t, ['etcd'], 'every operation of both stores waits for another region', async (t) => {
  const { healthy } = await resultOf<typeof regionsSuite>(t, 'regions');
  const latenciesMs = healthy.flatMap(({ regions }) => regions.map(({ p50Ms }) => p50Ms!));
  t.equal(latenciesMs.length, 2 * 4 * 3);
  t.ok(Math.min(...latenciesMs) >= ROUND_TRIP_MS);
});
