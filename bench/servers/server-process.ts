/** A server that runs as a child process. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { definite } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';

/** Blocks on a pipe from this process, and kills the given pid at end of file. */
const WATCHDOG = 'read -r _; kill -9 "$1"';
const OUTPUT_CHARACTERS_KEPT = 4000;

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
  hasExited = true;
  /** The tail of its standard output and standard error, across restarts. */
  output = '';
  protected exitReason = 'was not started';
  protected exited: Promise<void> = Promise.resolve();
  #child: ChildProcess | undefined;

  constructor(address: Address) {
    this.address = address;
  }

  /** Neither Redis nor etcd exits with its parent, so a watchdog shell kills the server if the benchmark dies. */
  static withWatchdog(
    { name, env }: Pick<Program, 'name' | 'env'>,
    address: Address,
    args: readonly string[],
  ): ServerProcess {
    const server = new ServerProcess(address);
    server.attach(spawn(name, args, { stdio: ['ignore', 'pipe', 'pipe'], env }));
    if (server.pid === 0) return server;
    // In its own session, so that signals from the terminal do not reach it.
    const watchdog = spawn('sh', ['-c', WATCHDOG, 'sh', `${server.pid}`], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    void server.exited.then(() => watchdog.kill('SIGKILL'));
    return server;
  }

  /** 0 if the process could not be started. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.exited;
  }

  protected attach(child: ChildProcess): void {
    this.#child = child;
    this.hasExited = false;
    const keep = (text: string) => {
      this.output = (this.output + text).slice(-OUTPUT_CHARACTERS_KEPT);
    };
    child.stdout?.setEncoding('utf8').on('data', keep);
    child.stderr?.setEncoding('utf8').on('data', keep);
    this.exited = new Promise((resolve) => {
      const end = (reason: string) => {
        this.hasExited = true;
        this.exitReason = reason;
        resolve();
      };
      child.once('error', (error) => end(`could not be started: ${error.message}`));
      child.once('exit', (code, signal) => end(`exited with ${signal ?? `code ${code}`}`));
    });
  }
}
