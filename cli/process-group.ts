/**
 * A command in a process group of its own, so that a signal reaches its children too. It shares kvcli's standard streams,
 * gets the signals that kvcli receives, and does not outlive kvcli. Windows has no groups, so only the command is stopped there.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Clock } from '../src/ports/clock.js';
import { pause } from './session.js';

const HAS_GROUPS = process.platform !== 'win32';
const FORWARDED = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'] as const;
const POLL_MS = 10;
/** Its input ends when kvcli does, even by SIGKILL. */
const WATCHDOG = 'read group && { read _; kill -s KILL -- "-$group"; }';

export class ProcessGroup {
  /** The command's exit code, or as in a shell, 128 plus the number of the signal. Rejects if it cannot be started. */
  readonly exited: Promise<number>;
  #command: ChildProcess | undefined;
  readonly #watchdog: ChildProcess | undefined;
  readonly #forward = (signal: NodeJS.Signals) => void this.#send(signal);

  constructor(words: readonly string[], env: NodeJS.ProcessEnv) {
    for (const signal of FORWARDED) process.on(signal, this.#forward);
    // Ctrl-Z would suspend kvcli alone, and leave the command unsupervised.
    process.on('SIGTSTP', ignore);
    if (HAS_GROUPS)
      this.#watchdog = spawn('/bin/sh', ['-c', WATCHDOG], {
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore'],
      });
    // An image without a shell has no watchdog.
    this.#watchdog?.on('error', ignore).stdin?.on('error', ignore);
    this.exited = this.#run(words, env);
  }

  /** Sends SIGTERM to whatever is left of the group, and SIGKILL after `graceMs`. */
  async stop(clock: Clock, graceMs: number): Promise<void> {
    const deadlineMs = clock.monotonicMs() + graceMs;
    let isRunning = this.#send('SIGTERM');
    while (isRunning && clock.monotonicMs() < deadlineMs) {
      await pause(clock, POLL_MS);
      isRunning = this.#send(0);
    }
    if (isRunning) this.#send('SIGKILL');
    await Promise.allSettled([this.exited]);
    if (this.#watchdog?.pid !== undefined) this.#watchdog.kill('SIGKILL');
    for (const signal of FORWARDED) process.off(signal, this.#forward);
    process.off('SIGTSTP', ignore);
  }

  async #run([file, ...args]: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
    this.#command = spawn(file!, args, { detached: HAS_GROUPS, stdio: 'inherit', env });
    if (this.#command.pid !== undefined) this.#watchdog?.stdin?.write(`${this.#command.pid}\n`);
    const [code, signal] = (await once(this.#command, 'exit')) as [number | null, NodeJS.Signals];
    return code ?? 128 + constants.signals[signal];
  }

  /** @returns false if the group has no process left that may be signalled. */
  #send(signal: NodeJS.Signals | 0): boolean {
    const pid = this.#command?.pid;
    try {
      return pid !== undefined && process.kill(HAS_GROUPS ? -pid : pid, signal);
    } catch {
      return false;
    }
  }
}

function ignore(): void {}
