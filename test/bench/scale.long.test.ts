/** `npm run bench -- scale` on real processes, at a tiny size. It checks that rows are measured, not their figures. */
import { readdir } from 'node:fs/promises';
import t from 'tap';
import { isRunning } from '../../bench/servers/is-running.ts';
import type { ScaleResult } from '../../bench/suites/scale/report.ts';
import { skip } from '../support/skip.ts';
import { Run } from './bench-run.ts';

// One connection, because nodes that share their cores with other tests shed a heavier load.
const TINY = 'scale --keys 1000 --duration 0.1 --wait 30 --rate 200 --connections 1'.split(' ');

if (process.platform !== 'linux') skip(t, 'scale reads /proc');
else {
  t.test('measures the selected rows, and skips Redis if it is missing', async (t) => {
    const rows = ['--only', 'scan,mget,del,rebuild,steady', '--minutes', '0.05', '--json', '-'];
    const run = await Run.start(t, [...TINY, ...rows], { PATH: '/nowhere' });
    t.equal(await run.exited, 0, run.stderr);
    const { cells, steady, redis }: ScaleResult = JSON.parse(run.stdout);
    const rowsAt = (size: number) => cells.filter(({ keys }) => keys === size).map(({ row }) => row);
    t.strictSame(rowsAt(100), ['load', 'set', 'get', 'scan', 'mget', 'del', 'rebuild']);
    t.strictSame(rowsAt(1000), ['load', 'set', 'get', 'scan', 'mget', 'del']);
    t.equal(steady?.intervals.length, 3);
    t.ok(steady!.intervals.at(-1)!.dbsize > 1000, 'DBSIZE counts the short-lived keys');
    t.matchStrict(redis, /Redis skipped: cannot run redis-server/);
    t.strictSame(await readdir(run.data), []);
  });

  t.test('restarts the nodes for the rows that need other options', async (t) => {
    const names = ['cold-del', 'cached-get', 'evicted-get', 'restart'];
    const run = await Run.start(t, [...TINY, '--no-redis', '--only', names.join(','), '--json', '-']);
    t.equal(await run.exited, 0, run.stderr);
    const { cells }: ScaleResult = JSON.parse(run.stdout);
    const measured = cells.filter(({ keys, value }) => keys === 1000 && value! > 0).map(({ row }) => row);
    t.strictSame(measured, ['load', 'set', 'get', ...names]);
  });

  t.test('SIGINT leaves no process and no data', async (t) => {
    const run = await Run.start(t, [...TINY, '--no-redis']);
    await run.untilPrinted(/^set, Quoral/m);
    const children = await run.children();
    run.signal('SIGINT');
    t.equal(await run.exited, 130);
    t.equal(children.length, 3);
    t.strictSame(children.filter(isRunning), []);
    t.strictSame(await readdir(run.data), []);
  });
}
