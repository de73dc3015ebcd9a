/**
 * One server process of a rival store. Neither Redis nor etcd exits with its parent, so a watchdog shell kills the server if
 * the benchmark dies without calling {@link ServerProcess.kill}.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { definite } from '../../src/base/errors.js';
import type { Address } from '../../src/ports/network.js';

/** Blocks on a pipe from this process, and kills the given pid at end of file. */
const WATCHDOG = 'read -r _; kill -9 "$1"';
const OUTPUT_CHARACTERS_KEPT = 2000;

export interface Program {
  readonly name: string;
  /** Captures the version in the output of `--version`. */
  readonly versionPattern: RegExp;
  readonly installAdvice: string;
  /** This process's environment by default. */
  readonly env?: NodeJS.ProcessEnv;
}

/** @throws KvError `CONNECT_FAILED` with installation advice if the program cannot be run. */
export function programVersion({ name, versionPattern, installAdvice, env }: Program): string {
  const { error, stdout } = spawnSync(name, ['--version'], { encoding: 'utf8', env });
  if (error !== undefined) throw definite('CONNECT_FAILED', `cannot run ${name}: ${installAdvice}`, error);
  return versionPattern.exec(stdout)?.[1] ?? '(unknown version)';
}

export class ServerProcess {
  /** The address that serves clients. */
  readonly address: Address;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #hasExited = false;
  #output = '';

  constructor({ name, env }: Program, address: Address, args: readonly string[]) {
    this.address = address;
    const child = spawn(name, args, { stdio: ['ignore', 'pipe', 'pipe'], env });
    this.#child = child;
    const keep = (text: string) => {
      this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS_KEPT);
    };
    child.stdout.setEncoding('utf8').on('data', keep);
    child.stderr.setEncoding('utf8').on('data', keep);
    const watchdog = child.pid === undefined ? undefined : startWatchdog(child.pid);
    this.#exited = once(child, 'exit')
      .catch((error: Error) => keep(error.message))
      .finally(() => {
        this.#hasExited = true;
        watchdog?.kill('SIGKILL');
      });
  }

  get hasExited(): boolean {
    return this.#hasExited;
  }

  /** 0 if the process could not be started. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** The tail of its standard output and standard error. */
  get output(): string {
    return this.#output.trimEnd();
  }

  /** Sends SIGKILL and waits for the exit. The data is disposable, so there is no graceful shutdown. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}

/** The watchdog runs in its own session, so that signals from the terminal do not reach it. */
function startWatchdog(pid: number): ChildProcess {
  return spawn('sh', ['-c', WATCHDOG, 'sh', `${pid}`], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
}
