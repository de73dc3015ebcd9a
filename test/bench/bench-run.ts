/** Runs a subcommand of `npm run bench` as a child process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { BOUND_MS, until } from '../process/program.ts';

const MAIN = join(import.meta.dirname, '../../bench/main.js');
/** Covers starting six servers and writing the keys. */
const RUN_MS = 4 * BOUND_MS;

/** One run, with its own directory for the servers' data. */
export class Run {
  readonly data: string;
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;
  stdout = '';
  stderr = '';

  private constructor(data: string, options: readonly string[], env: NodeJS.ProcessEnv) {
    this.data = data;
    const args = [MAIN, ...options, '--data', data];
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

  /** @param options the subcommand, then its options. */
  static async start(t: Test, options: readonly string[], env = process.env): Promise<Run> {
    const data = await mkdtemp(join(tmpdir(), 'quoral-bench-run-'));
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

  async untilPrinted(pattern: RegExp): Promise<void> {
    await until(`the benchmark prints ${pattern}`, () => pattern.test(this.stderr), RUN_MS);
  }

  /** The pids of its running child processes. Linux only. */
  async children(): Promise<number[]> {
    const { pid } = this.#child;
    const text = await readFile(`/proc/${pid}/task/${pid}/children`, 'latin1');
    return text.trim().split(' ').map(Number);
  }
}
