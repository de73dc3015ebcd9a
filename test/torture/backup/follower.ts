/** A real `kvcli backup --follow`, which is killed at random times and started again, as a supervisor would. */
import { watch } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Chain } from '../../../cli/backup/chain/chain.ts';
import type { Random } from '../../../src/ports/random.ts';
import { Program, type ProgramName, until } from '../../process/program.ts';

const EVERY = '500ms';
const LIFE_MS = [1000, 4000, 8000];
const DOWN_MS = [0, 0, 2000];

export interface FollowerOptions {
  readonly kvcli: ProgramName;
  readonly directory: string;
  readonly addresses: () => readonly string[];
  readonly random: Random;
}

export class KilledFollower {
  kills = 0;
  readonly #options: FollowerOptions;
  readonly #programs: Program[] = [];
  readonly #noMoreKills = new AbortController();
  #killing: Promise<void> | undefined;

  /** Starts kvcli at once. */
  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#start();
  }

  /** What all its processes have printed. */
  get output(): string {
    return this.#programs.map(({ stderr }) => stderr).join('');
  }

  startKilling(): void {
    const { signal } = this.#noMoreKills;
    this.#killing = this.#killRepeatedly(signal).catch((error) => {
      if (!signal.aborted) throw error;
    });
  }

  /** Leaves kvcli running. */
  async stopKilling(): Promise<void> {
    this.#noMoreKills.abort();
    await this.#killing;
  }

  /** Waits for a moment after this time. @throws Error if none comes, or kvcli has exited by itself. */
  async reaches(timeMs: number): Promise<void> {
    const exited = () => this.#programs.find(({ exit }) => exit !== undefined && exit.signal !== 'SIGKILL');
    await until('the backup has a new moment', async () => {
      const { moments } = await Chain.list(this.#options.directory, undefined);
      return exited() !== undefined || (moments.at(-1)?.atMs ?? 0) > timeMs;
    });
    if (exited() !== undefined) throw new Error(`kvcli backup --follow has exited\n${exited()!.tail()}`);
  }

  async close(): Promise<void> {
    await this.stopKilling();
    await this.#kill();
  }

  async #killRepeatedly(signal: AbortSignal): Promise<void> {
    const { random } = this.#options;
    const pick = (choices: readonly number[]) => choices[random.below(choices.length)]!;
    for (;;) {
      await sleep(pick(LIFE_MS) + random.below(1000), undefined, { signal });
      // A random time is seldom within an increment, so most kills wait until its file is begun, or has got its name.
      const suffix = [undefined, /\.tmp-/, /\.increment$/][random.below(3)];
      if (suffix !== undefined) await this.#untilFile(suffix, signal);
      await this.#kill();
      this.kills++;
      await sleep(pick(DOWN_MS));
      this.#start();
    }
  }

  async #untilFile(pattern: RegExp, signal: AbortSignal): Promise<void> {
    for await (const { filename } of watch(this.#options.directory, { signal }))
      if (pattern.test(filename ?? '')) return;
  }

  #start(): void {
    const { kvcli, directory, addresses } = this.#options;
    const args = ['-h', addresses().join(','), 'backup', '--follow', directory, '--every', EVERY];
    this.#programs.push(new Program(kvcli, args));
  }

  async #kill(): Promise<void> {
    const program = this.#programs.at(-1)!;
    program.kill('SIGKILL');
    await program.exited;
  }
}
