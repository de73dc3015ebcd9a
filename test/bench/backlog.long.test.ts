/** Runs `npm run bench -- backlog` at a tiny size. Asserts nothing about speed. */
import { readdir } from 'node:fs/promises';
import t from 'tap';
import { LatencyHistogram } from '../../bench/load/histogram.ts';
import { type BacklogRow, backlogSuite } from '../../bench/suites/backlog/suite.ts';
import { Run } from './bench-run.ts';
import { reportOf } from './suites.ts';

t.test('each result is printed as it comes, and again in the table', async (t) => {
  const run = await Run.start(t, 'backlog --only multi --nodes 0,1 --scale 0.01'.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.matchStrict(run.stderr, /^multi, 100, Redis, time .*\nmulti, 100, 1 nodes, time /m);
  t.matchStrict(run.stdout, /^multi +100 +1 nodes .* [1-9]\d+ MiB .* (ok|misses \S+)$/m);
  t.strictSame(await readdir(run.data), []);
});

t.test('a situation that fails does not stop the next, and fails the run', async (t) => {
  const run = await Run.start(
    t,
    'backlog --only lpos,multi --nodes 0 --scale 0.01 --timeout 0.01'.split(' '),
  );
  t.equal(await run.exited, 1);
  t.matchStrict(run.stdout, /^! lpos, Redis: at 1,000: over 0.01 s\n! multi, Redis: at 100: over 0.01 s$/m);
  t.strictSame(await readdir(run.data), []);
});

t.test('the report names the aims that a cluster misses', async (t) => {
  const cases: [nodes: number, ratio: number, peakMib: number, p99: number, outcome: string][] = [
    [3, 12, 512, 99_999, 'ok'],
    [3, 12.1, 512, 1, 'misses ratio'],
    [5, 1, 513, 100_000, 'misses RSS+p99'],
    [0, 1, 513, 100_000, 'ok'],
  ];
  for (const [nodes, ratio, peakMib, p99, outcome] of cases) {
    const latencyUs = { ...new LatencyHistogram().summary(), p99 };
    const measured = { elapsedUs: 1, cpuUs: 1, peakMib, latencyUs };
    const row: BacklogRow = { name: 'drain', size: 1, nodes, ratio, measured };
    const line = reportOf(backlogSuite, { redisVersion: null, rows: [row] }).split('\n')[1]!;
    t.equal(line.split(/ {3,}/).at(-1), outcome);
  }
});
