/**
 * The rounds of a run with `--pipelines`. A pipeline lasts a few round trips, so a random fault rarely meets one. The workload therefore
 * starts faults itself, in the middle of a round and mostly one at a time.
 */
import type { SeededRandom } from '../../../src/base/seeded-random.ts';
import { pause } from '../../../src/ports/pause.ts';
import { randomStream } from '../../support/random-stream.ts';
import { pick, shuffled } from '../fault.ts';
import type { Nemesis } from '../faults.ts';
import { openLibrary } from '../port.ts';
import { LibraryTransactionPort } from '../transactions/library-port.ts';
import type { WorkloadContext } from '../workload.ts';
import { DATABASE } from './connection.ts';
import { AFTERMATH_MS, FailureWatch, SINGLE_FAULTS } from './failures.ts';
import { OBSERVERS, Round, WRITERS_MAX } from './round.ts';

/** A writer has more commands in flight than an ordinary client, and the connections of a round outlast it. */
export const PIPELINE_CLIENTS = 2 * WRITERS_MAX + OBSERVERS + 2;
const THINK_MS = 900;
const LIBRARY_TIMEOUT_MS = 3000;
const RETRY_MS = 500;
const FINAL_READS_MAX = 40;
/** The chance that a round gets a fault, while none lasts and beside another. */
const STRIKE_CHANCE = { first: 0.5, further: 0.03 };
/** These end or stall a coordinator between two steps, so they strike most often. */
const SUDDEN = ['crash', 'power', 'pause', 'isolate'];
/** A fault begins within so many replicated writes. */
const STRIKE_STEPS = 8;

export class PipelineWorkload {
  readonly #context: WorkloadContext;
  readonly #nemesis: () => Nemesis;
  readonly #random: SeededRandom;
  readonly #rounds: Round[] = [];
  readonly #failures: FailureWatch;
  #isOver = false;

  constructor(context: WorkloadContext, nemesis: () => Nemesis) {
    this.#context = context;
    this.#nemesis = nemesis;
    this.#random = randomStream(context.options.seed, 'pipelines');
    this.#failures = new FailureWatch(context.cluster, () => nemesis().strikes);
  }

  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    this.#failures.start(() => this.#isOver);
    const client = await openLibrary(cluster, this.#random, 'blind', { db: DATABASE });
    const library = new LibraryTransactionPort(client, () => LIBRARY_TIMEOUT_MS);
    const settling: Promise<void>[] = [];
    while (cluster.clock.monotonicMs() < endMs) {
      const round = new Round(`r${this.#rounds.length}`, this.#context, this.#random);
      this.#rounds.push(round);
      this.#aimAt(round);
      await round.play(library);
      settling.push(this.#settle(round));
      await pause(cluster.clock, this.#random.next() * THINK_MS);
    }
    await Promise.all(settling);
    await library.close();
  }

  /** The cluster must have recovered. It reads all keys from all replicas, which shows late and lost writes and leaves the replicas equal.
   * @returns a sentence for each wrong round. */
  async finish(): Promise<string[]> {
    const { cluster, history, options } = this.#context;
    this.#isOver = true;
    const problems: string[] = [];
    for (const round of this.#rounds) {
      if (!(await this.#readAll(round, FINAL_READS_MAX, options.replicas)))
        return [`the keys of ${round.name} cannot be read after the faults`];
      const failures =
        options.outages || options.mishaps
          ? 'several'
          : this.#failures.during(round.startMs, round.settledMs);
      history.count(`round with failures: ${failures},`, { kind: 'absent' }, cluster.clock.monotonicMs());
      const problem = round.check(failures);
      if (problem !== undefined)
        problems.push(
          `${problem}, in ${round.name} at ${Math.round(round.startMs)} ms (failures: ${failures})`,
        );
    }
    return problems;
  }

  /** The first reads come when the commands of closed connections have run. */
  async #settle(round: Round): Promise<void> {
    await pause(this.#context.cluster.clock, AFTERMATH_MS / 4);
    await this.#readAll(round, 4);
    await pause(this.#context.cluster.clock, AFTERMATH_MS);
    round.noteErrors();
  }

  async #readAll(round: Round, attempts: number, quorum = 0): Promise<boolean> {
    for (let left = attempts; left > 0; left--) {
      if (await round.readAll(quorum)) return true;
      await pause(this.#context.cluster.clock, RETRY_MS);
    }
    return false;
  }

  /** Some faults come in pairs. */
  #aimAt(round: Round): void {
    const random = this.#random;
    const isCalm = this.#failures.during(round.startMs, round.startMs) === 'none';
    if (random.next() >= (isCalm ? STRIKE_CHANCE.first : STRIKE_CHANCE.further)) return;
    for (let left = random.below(6) === 0 ? 2 : 1; left > 0; left--) void this.#strike(round);
  }

  /** Strikes a writer's node, or one of the others. Mostly that is while a group's commit is late on some replicas. */
  async #strike(round: Round): Promise<void> {
    const { cluster } = this.#context;
    const random = this.#random;
    const staging = random.below(4) > 0 ? await round.firstGroup : undefined;
    const steps = staging === undefined ? random.next() ** 2 * STRIKE_STEPS : 1 + random.next() * 3;
    await pause(cluster.clock, steps * round.stepMs);
    const coordinator = staging ?? pick(round.coordinators, random);
    const other = shuffled(cluster.names, random).find((name) => name !== coordinator)!;
    this.#nemesis().strikeAt(
      random.below(4) === 0 ? [other, coordinator] : [coordinator, other],
      this.#drawFault(),
    );
    // A crash alone loses the frames of only some links.
    if (staging !== undefined && !cluster.isRunning(staging))
      for (const name of cluster.names) cluster.network.reset(staging, name);
  }

  /** @returns undefined for any of the run's faults. */
  #drawFault(): string | undefined {
    const kinds = this.#context.options.faults
      .filter((name) => SINGLE_FAULTS.includes(name))
      .flatMap((name): string[] => Array(SUDDEN.includes(name) ? 4 : 1).fill(name));
    return this.#random.below(8) === 0 || kinds.length === 0 ? undefined : pick(kinds, this.#random);
  }
}
