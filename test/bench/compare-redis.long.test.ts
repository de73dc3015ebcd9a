/** Runs `npm run bench -- compare redis` as a user does, and checks its report and its cleanup. */
import { readdir } from 'node:fs/promises';
import t from 'tap';
import { isRunning } from '../../bench/servers/is-running.ts';
import type { LoadResult } from '../../bench/suites/compare/result.ts';
import { testWith } from '../clients/tools.ts';
import { until } from '../process/program.ts';
import { IS_LONG, inFull } from '../support/long.ts';
import { Run } from './bench-run.ts';

const LOADS = ['get 50×1', 'set 50×1', 'get 16×16', 'set 16×16', 'incr 50×1', 'hot-incr 200×1'];

testWith(t, ['redis-server'], 'both stores are measured under each load without errors', async (t) => {
  const options = ['--rounds', '1', '--duration', inFull('1', '0.3'), '--warmup', '0', '--json', '-'];
  const only = ['--only', 'get,set,incr,hot-incr'];
  const run = await Run.start(t, ['compare', 'redis', '--keys', '500', ...only, ...options, '--floor']);
  t.equal(await run.exited, 0, run.stderr);
  const result: { loads: LoadResult<'redis'>[] } = JSON.parse(run.stdout);
  t.strictSame(
    result.loads.map(({ load }) => load.name),
    LOADS,
  );
  for (const { load, rounds } of result.loads) {
    t.equal(rounds.length, 1, load.name);
    for (const turn of Object.values(rounds[0]!)) {
      t.matchStrict(turn, { connectionsLost: 0 }, load.name);
      t.strictSame(Object.keys(turn.errors), [], load.name);
      t.ok(turn.operationsPerSecond > 0 && turn.p50Us > 0 && turn.p99Us >= turn.p50Us, load.name);
    }
  }
  t.strictSame(
    run.stderr.match(/^\S+ \S+(?= +Baseline +Redis)/gm),
    ['get 50×1'],
    'the baseline runs only unpipelined gets',
  );
  t.matchStrict(run.stderr, /get 50×1 +Quoral +Redis +ratio/, 'the text is beside the JSON');
  t.strictSame(await readdir(run.data), [], 'no data is left');
});

/** Aborted runs. Each starts six servers. */
if (IS_LONG) {
  testWith(t, ['redis-server'], 'all servers exit when the benchmark is interrupted or killed', async (t) => {
    // Only Linux lists the children of a process.
    if (process.platform !== 'linux') return;
    const ways = [
      ['SIGINT', 130],
      ['SIGKILL', null],
    ] as const;
    for (const [signal, code] of ways) {
      const run = await Run.start(t, ['compare', 'redis', '--keys', '500', '--duration', '60']);
      await run.untilPrinted(/warm-up round/);
      const pids = await run.children();
      // Three nodes, three Redis servers and their three watchdogs.
      t.equal(pids.length, 9, signal);
      run.signal(signal);
      t.equal(await run.exited, code, signal);
      await until(`nothing is left after ${signal}`, () => !pids.some(isRunning));
      if (signal === 'SIGINT') t.strictSame(await readdir(run.data), [], 'no data is left');
    }
  });

  testWith(t, ['redis-server'], 'a server that dies fails the run and is named', async (t) => {
    if (process.platform !== 'linux') return;
    const run = await Run.start(t, 'compare redis --keys 500 --duration 0.5 --max-warmup 0'.split(' '));
    await run.untilPrinted(/warm-up round/);
    const pids = await run.children();
    process.kill(pids[0]!, 'SIGKILL');
    t.equal(await run.exited, 1);
    t.matchStrict(run.stderr, /redis-server at 127\.0\.0\.1:\d+ exited/);
    t.notOk(pids.some(isRunning));
    t.strictSame(await readdir(run.data), []);
  });
}

t.test('without redis-server the error names the package', async (t) => {
  const run = await Run.start(t, ['compare', 'redis', '--keys', '500'], { PATH: '/nowhere' });
  t.equal(await run.exited, 1);
  t.matchStrict(run.stderr, /^bench: cannot run redis-server: install the package redis-server [^\n]*\n$/);
  t.strictSame(await readdir(run.data), []);
});
