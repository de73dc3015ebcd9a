/** Runs `npm run bench -- compare queue` at a tiny size. Asserts nothing about speed. */
import { readdir } from 'node:fs/promises';
import t from 'tap';
import { Run } from './bench-run.ts';

t.test('two builds run jobs, a promotion and a flow', async (t) => {
  const size =
    '--nodes 1 --concurrency 4 --delayed 5 --children 5 --rounds 1 --duration 0.1 --warmup 0 --jit-warmup 0';
  const run = await Run.start(t, `compare queue --self ${size}`.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  const tables = [...run.stdout.matchAll(/^1 nodes, (.*?) +Quoral .*\n +(\S+) +[\d.,]+( m?s)? +\d/gm)];
  t.strictSame(
    tables.map(([, load, metric]) => `${load}: ${metric}`),
    [
      'concurrency 4: jobs/s',
      'concurrency 1: jobs/s',
      'promoting 5 delayed jobs: time',
      'adding a flow of 5 children: time',
    ],
  );
  t.strictSame(await readdir(run.data), []);
});
