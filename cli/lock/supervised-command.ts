/**
 * A command in a session of its own, so that its children can be stopped too. It shares kvcli's standard streams, gets the
 * signals that kvcli receives, and does not outlive kvcli. Windows has no sessions, so only the command is stopped there.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import type { Clock } from '../../src/ports/clock.ts';
import { LOCK_WATCHDOG } from '../lock-watchdog-path.ts';
import { ProcessSession, type StopOutcome } from './process-session.ts';

const HAS_SESSIONS = process.platform !== 'win32';
const FORWARDED = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'] as const;
/**
 * Its input ends when kvcli does, even by SIGKILL. It suspends the command at once, because Node.js takes a while to start,
 * and kills the command's group itself in case Node.js fails.
 */
const WATCHDOG =
  'read leader && { read _; kill -s STOP -- "-$leader"; "$@" "$leader" || kill -s KILL -- "-$leader"; }';

export class SupervisedCommand {
  /** The command's exit code, or as in a shell, 128 plus the number of the signal. Rejects if it cannot be started. */
  readonly exited: Promise<number>;
  #session: ProcessSession | undefined;
  readonly #watchdog: ChildProcess | undefined;
  readonly #forwarded: readonly NodeJS.Signals[];
  readonly #forward = (signal: NodeJS.Signals) => this.#session?.forward(signal);

  constructor(
    words: readonly string[],
    env: NodeJS.ProcessEnv,
    { forwardsHangUp }: { forwardsHangUp: boolean },
  ) {
    this.#forwarded = FORWARDED.filter((signal) => forwardsHangUp || signal !== 'SIGHUP');
    for (const signal of this.#forwarded) process.on(signal, this.#forward);
    // Ctrl-Z would suspend kvcli alone, and leave the command unsupervised.
    process.on('SIGTSTP', ignore);
    if (HAS_SESSIONS)
      this.#watchdog = spawn('/bin/sh', ['-c', WATCHDOG, 'sh', process.execPath, LOCK_WATCHDOG], {
        detached: true,
        stdio: ['pipe', 'ignore', 'ignore'],
        // An option such as --inspect-brk would stall the watchdog.
        env: { ...process.env, NODE_OPTIONS: '' },
      });
    // An image without a shell has no watchdog.
    this.#watchdog?.on('error', ignore).stdin?.on('error', ignore);
    this.exited = this.#run(words, env);
  }

  /** Sends SIGTERM to whatever is left of the session, and SIGKILL after `graceMs`. */
  async stop(clock: Clock, graceMs: number): Promise<StopOutcome> {
    const outcome = (await this.#session?.stop(clock, graceMs)) ?? { wasRunning: false, survivors: [] };
    if (this.#watchdog?.pid !== undefined) this.#watchdog.kill('SIGKILL');
    for (const signal of this.#forwarded) process.off(signal, this.#forward);
    process.off('SIGTSTP', ignore);
    return outcome;
  }

  async #run([file, ...args]: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
    const command = spawn(file!, args, { detached: HAS_SESSIONS, stdio: 'inherit', env });
    if (command.pid !== undefined) {
      this.#watchdog?.stdin?.write(`${command.pid}\n`);
      this.#session = new ProcessSession(command.pid);
    }
    const [code, signal] = (await once(command, 'exit')) as [number | null, NodeJS.Signals];
    return code ?? 128 + constants.signals[signal];
  }
}

function ignore(): void {}
