/** The server processes of a rival store and their temporary data directory, for the duration of a comparison. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { definite } from '../../src/base/errors.ts';
import type { Address } from '../../src/ports/network.ts';
import { pause } from '../../src/ports/pause.ts';
import type { Shell } from '../harness/shell.ts';
import { type Program, ServerProcess } from './server-process.ts';

const READY_TIMEOUT_MS = 60_000;
const POLL_MS = 50;

export class ServerGroup {
  readonly shell: Shell;
  readonly #program: Program;
  readonly directory: string;
  #servers: ServerProcess[] = [];
  #stopping: Promise<void> | undefined;

  constructor(program: Program, directory: string, shell: Shell) {
    this.#program = program;
    this.directory = directory;
    this.shell = shell;
  }

  get addresses(): Address[] {
    return this.#servers.map(({ address }) => address);
  }

  get pids(): number[] {
    return this.#servers.map(({ pid }) => pid);
  }

  /** Describes a server that exited unexpectedly; undefined if all are running. */
  get problem(): string | undefined {
    const exited = this.#servers.find(({ hasExited }) => hasExited);
    return exited && `${this.#program.name} at ${exited.address} exited\n${exited.output.trimEnd()}`;
  }

  /** Starts a server. `args` builds its command line from its new, empty data directory. */
  async add(address: Address, args: (data: string) => readonly string[]): Promise<void> {
    const data = join(this.directory, `${this.#servers.length + 1}`);
    await mkdir(data, { mode: 0o700 });
    if (this.#stopping !== undefined)
      throw definite('CLOSED', `stopped while starting ${this.#program.name}`);
    this.#servers.push(ServerProcess.withWatchdog(this.#program, address, args(data)));
  }

  /**
   * Polls until `check` returns undefined instead of a reason why the group is not ready.
   * @throws KvError `CONNECT_FAILED` with a server's last output, if a server exits or the wait times out.
   */
  async untilReady(check: () => Promise<string | undefined>): Promise<void> {
    const { clock } = this.shell;
    const deadlineMs = clock.monotonicMs() + READY_TIMEOUT_MS;
    for (let reason = await check(); reason !== undefined; reason = await check()) {
      if (this.problem !== undefined) throw definite('CONNECT_FAILED', this.problem);
      if (clock.monotonicMs() > deadlineMs) {
        const message = `${this.#program.name} was not ready after ${READY_TIMEOUT_MS / 1000} s: ${reason}`;
        throw definite('CONNECT_FAILED', `${message}\n${this.#servers.at(-1)!.output.trimEnd()}`);
      }
      await pause(clock, POLL_MS);
    }
  }

  /** Kills one server on purpose. It leaves the group, so its exit is not a {@link problem}. */
  async kill(address: Address): Promise<void> {
    const victim = this.#servers.find((server) => server.address === address)!;
    this.#servers = this.#servers.filter((server) => server !== victim);
    await victim.kill();
  }

  /** The server stops responding, and its connections stay open. */
  pause(address: Address): void {
    this.#servers.find((server) => server.address === address)!.signal('SIGSTOP');
  }

  /** Kills the servers and removes their data. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stopAll();
    return this.#stopping;
  }

  async #stopAll(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill()));
    await rm(this.directory, { recursive: true, force: true });
  }
}
