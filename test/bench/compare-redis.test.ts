/** `npm run bench -- compare redis` as a user runs it: its report, and that nothing of it stays behind. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import type { RedisComparison } from '../../bench/redis/result.js';
import { testWith } from '../clients/tools.js';
import { BOUND_MS, until } from '../process/program.js';
import { IS_LONG, inLong } from '../support/long.js';

const MAIN = fileURLToPath(new URL('../../bench/main.js', import.meta.url));
const LOADS = ['get 50×1', 'set 50×1', 'get 16×16', 'set 16×16', 'incr 50×1', 'hot-incr 200×1'];
/** Eight turns for each round, and the round that does not count. */
const RUN_MS = 4 * BOUND_MS;

/** One run of the command, with a directory of its own for the data of its servers. */
class Run {
  readonly data: string;
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;
  stdout = '';
  stderr = '';

  private constructor(data: string, options: readonly string[], env: NodeJS.ProcessEnv) {
    this.data = data;
    const args = [MAIN, 'compare', 'redis', '--data', data, '--keys', '500', ...options];
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text;
    });
    this.exited = once(child, 'close').then(([code]) => code);
  }

  static async start(t: Test, options: readonly string[], env = process.env): Promise<Run> {
    const data = await mkdtemp(join(tmpdir(), 'quoral-compare-'));
    const run = new Run(data, options, env);
    t.teardown(async () => {
      run.signal('SIGTERM');
      await run.exited;
      await rm(data, { recursive: true, force: true });
    });
    return run;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async says(pattern: RegExp): Promise<void> {
    await until(`the comparison says ${pattern}`, () => pattern.test(this.stderr), RUN_MS);
  }

  /** The processes that it has started and that run. */
  async children(): Promise<number[]> {
    const { pid } = this.#child;
    const text = await readFile(`/proc/${pid}/task/${pid}/children`, 'latin1');
    return text.trim().split(' ').map(Number);
  }
}

/** One that has ended may stay in the list until somebody asks how. */
function isRunning(pid: number): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  } catch {
    return false;
  }
}

testWith(t, ['redis-server'], 'both are measured under each load, without an error', async (t) => {
  const options = ['--rounds', '1', '--duration', inLong('1', '0.3'), '--warmup', '0', '--json', '-'];
  const run = await Run.start(t, [...options, '--floor']);
  t.equal(await run.exited, 0, run.stderr);
  const result: RedisComparison = JSON.parse(run.stdout);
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
    run.stderr.match(/^\S+ \S+(?= +Floor +Redis)/gm),
    ['get 50×1'],
    'the floor has single gets only',
  );
  t.matchStrict(run.stderr, /get 50×1 +Quoral +Redis +ratio/, 'the text is beside the JSON');
  t.strictSame(await readdir(run.data), [], 'no data is left');
});

/** Ends before their time, of which each starts six servers. */
if (IS_LONG) {
  testWith(t, ['redis-server'], 'what was started ends with it, however it ends', async (t) => {
    // Elsewhere than on Linux nobody says which processes they are.
    if (process.platform !== 'linux') return;
    const ways = [
      ['SIGINT', 130],
      ['SIGKILL', null],
    ] as const;
    for (const [signal, code] of ways) {
      const run = await Run.start(t, ['--duration', '60']);
      await run.says(/to warm up/);
      const pids = await run.children();
      // Three nodes, three servers of Redis, and what looks after each of these.
      t.equal(pids.length, 9, signal);
      run.signal(signal);
      t.equal(await run.exited, code, signal);
      await until(`nothing is left after ${signal}`, () => !pids.some(isRunning));
      if (signal === 'SIGINT') t.strictSame(await readdir(run.data), [], 'no data is left');
    }
  });

  testWith(t, ['redis-server'], 'a server that dies is a failure, and is named', async (t) => {
    if (process.platform !== 'linux') return;
    const run = await Run.start(t, ['--duration', '0.5']);
    await run.says(/to warm up/);
    const pids = await run.children();
    process.kill(pids[0]!, 'SIGKILL');
    t.equal(await run.exited, 1);
    t.matchStrict(run.stderr, /redis-server at 127\.0\.0\.1:\d+ has ended/);
    t.notOk(pids.some(isRunning));
    t.strictSame(await readdir(run.data), []);
  });
}

t.test('without redis-server one sentence names the package', async (t) => {
  const run = await Run.start(t, [], { PATH: '/nowhere' });
  t.equal(await run.exited, 1);
  t.matchStrict(
    run.stderr,
    /^bench: redis-server cannot be run here: install the package redis-server [^\n]*\n$/,
  );
  t.strictSame(await readdir(run.data), []);
});
