/** One node of a development cluster: its command line and process state. */
import { resolve } from 'node:path';
import { EXIT_REMOVED } from '../node/run-node.ts';
import { shellWord } from '../text/shell-word.ts';
import type { ChildExit, ChildListeners, ChildNode, SpawnNode } from './child-node.ts';

export class DevNode {
  readonly name: string;
  readonly address: string;
  readonly data: string;
  readonly #listen: string;
  readonly #options: readonly string[];
  #child: ChildNode | undefined;
  #exit: ChildExit | undefined;
  #isServing = false;
  #settled: Promise<void> = Promise.resolve();

  /** `listen` differs from `address` behind a proxy. `options` are further command-line arguments. */
  constructor(fields: {
    name: string;
    address: string;
    listen: string;
    data: string;
    options: readonly string[];
  }) {
    this.name = fields.name;
    this.address = fields.address;
    this.data = fields.data;
    this.#listen = fields.listen;
    this.#options = fields.options;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get isRunning(): boolean {
    return this.#child !== undefined && this.#exit === undefined;
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  /** Undefined until the process has exited. */
  get exit(): ChildExit | undefined {
    return this.#exit;
  }

  /** Whether the node exited because it was removed from the cluster. */
  get hasLeft(): boolean {
    return this.#exit?.code === EXIT_REMOVED;
  }

  /** Resolves when the node is serving or has exited. */
  get settled(): Promise<void> {
    return this.#settled;
  }

  start(spawn: SpawnNode, join: readonly string[], onLog: ChildListeners['onLog']): void {
    this.#settled = new Promise((resolve) => {
      const onOutput = (line: string) => {
        if (!line.startsWith(`kvd: ${this.name} serves on `)) return onLog(line);
        this.#isServing = true;
        resolve();
      };
      const child = spawn(this.args(join), { onOutput, onLog });
      this.#child = child;
      void child.exited.then((exit) => {
        this.#exit = exit;
        resolve();
      });
    });
  }

  /** Resolves when the node exits for a reason other than {@link hasLeft}. */
  failed(): Promise<void> {
    return new Promise((resolve) => {
      void this.#child?.exited.then(() => {
        if (!this.hasLeft) resolve();
      });
    });
  }

  /** Resolves when the node has exited, or immediately if it was never started. */
  async ended(): Promise<void> {
    await this.#child?.exited;
  }

  kill(signal: 'SIGTERM' | 'SIGKILL'): void {
    if (this.isRunning) this.#child?.kill(signal);
  }

  args(join: readonly string[], data = this.data): string[] {
    const own = ['--name', this.name, '--listen', this.#listen, '--data', data];
    return [...own, ...(join.length > 0 ? ['--join', join.join(',')] : []), ...this.#options];
  }

  /** A shell command that restarts the node from any directory. `kvd` is the command that runs kvd. */
  command(kvd: string, join: readonly string[]): string {
    return [kvd, ...this.args(join, resolve(this.data)).map(shellWord)].join(' ');
  }
}

/** For example `was killed by SIGKILL` or `exited with code 1`. */
export function describeExit({ code, signal, problem }: ChildExit): string {
  if (problem !== undefined) return `could not be started: ${problem}`;
  return signal === null ? `exited with code ${code}` : `was killed by ${signal}`;
}
