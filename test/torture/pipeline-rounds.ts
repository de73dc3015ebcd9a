/**
 * Redis connections that pipeline in the default mode, with observers and blind writers on other nodes and protocols. A *round* is a few
 * of their steps on fresh keys. The simulator's `--pipelines` uses the same commands and the same check.
 */
import type { Random } from '../../src/ports/random.ts';
import { findDisorder, type Remainder } from '../support/pipelines/check.ts';
import { type Command, CommandSource, RoundKeys } from '../support/pipelines/commands.ts';
import { type Ending, SentPipeline } from '../support/pipelines/sent-pipeline.ts';
import { RecordedTransaction } from '../support/recorded-transaction.ts';
import type { Episode } from './availability.ts';
import type { Worker } from './worker.ts';
import type { Protocol, Workload } from './workloads.ts';

const WRITERS = 2;
const WORKERS: readonly Protocol[] = ['redis', 'redis', 'redis', 'library', 'http'];
const STEPS_PER_ROUND = 4 * WORKERS.length;
const OBSERVATIONS = 3;
const ENDINGS: readonly Ending[] = ['read', 'read', 'read', 'read', 'read', 'read', 'half-close', 'close'];

export class PipelineRound {
  readonly #keys: RoundKeys;
  readonly #sent: { readonly pipeline: SentPipeline; readonly ending: Ending }[] = [];
  readonly #others: RecordedTransaction[] = [];
  /** The writers' last pipeline. */
  #latest: readonly Command[] = [];
  readonly #period = { startMs: Infinity, endMs: -Infinity };
  #lastReadMs = Infinity;

  constructor(prefix: string, random: Random) {
    this.#keys = new RoundKeys(prefix, WRITERS, random);
  }

  /** @param index the worker's, in {@link WORKERS}. */
  async step(worker: Worker, index: number): Promise<void> {
    const { random, history } = worker;
    const source = new CommandSource(this.#keys, index % WRITERS, random);
    this.#period.startMs = Math.min(this.#period.startMs, history.nowMs());
    if (index < WRITERS) {
      this.#latest = source.pipeline();
      await this.#send(worker, this.#latest, ENDINGS[random.below(ENDINGS.length)]!);
    } else if (WORKERS[index] === 'redis') {
      for (let i = 0; i < OBSERVATIONS; i++)
        await this.#send(worker, source.observation(this.#latest), 'read');
    } else {
      for (const instruction of source.blindSteps(0.5)) {
        const record = new RecordedTransaction(worker.name, () => history.nowMs());
        this.#others.push(record);
        await worker.client.transact([instruction], record, random);
      }
    }
    this.#period.endMs = history.nowMs();
  }

  /** Reads every key that may have been written. @returns whether that succeeded. */
  async readAll(worker: Worker): Promise<boolean> {
    const records = [...this.#sent.flatMap(({ pipeline }) => pipeline.records), ...this.#others];
    const reads = this.#keys.readsOf(records.flatMap(({ accesses }) => accesses));
    this.#lastReadMs = worker.history.nowMs();
    return (await this.#send(worker, reads, 'read')).records.every(({ outcome }) => outcome === 'ok');
  }

  /** @returns undefined if the round is correct. */
  check(episodes: readonly Episode[]): string | undefined {
    const { startMs, endMs } = this.#period;
    const met = episodes.filter((episode) => episode.startMs <= endMs && episode.endMs >= startMs);
    const errors = this.#sent.flatMap(({ pipeline }) => pipeline.records.flatMap(({ error }) => error ?? []));
    const isCalm = met.length === 0 && errors.length === 0;
    // A definite error does not stop a pipeline. Where one client has seen such an error, another may have missed one.
    const mayHaveGaps = errors.some((error) => !/ABORT|it may have happened/.test(error));
    const remainderOf = ({ isAnswered }: SentPipeline, ending: Ending): Remainder => {
      if (met.length > 1 || met[0]?.hasSeveralFailures || (mayHaveGaps && !isAnswered)) return 'any';
      // On a busy machine, a node may drop a closed connection's commands, and only a half-closed client is told.
      return isCalm && ending === 'half-close' ? 'all' : 'prefix';
    };
    return findDisorder({
      pipelines: this.#sent.map(({ pipeline, ending }) => ({
        commands: pipeline.records,
        remainder: remainderOf(pipeline, ending),
      })),
      others: this.#others,
      hasExactDeletes: isCalm,
      endedAt: this.#lastReadMs,
    });
  }

  async #send(worker: Worker, commands: readonly Command[], ending: Ending): Promise<SentPipeline> {
    const pipeline = new SentPipeline(worker.name, commands, () => worker.history.nowMs());
    this.#sent.push({ pipeline, ending });
    await worker.client.sendInOrder!(pipeline, ending);
    return pipeline;
  }
}

/** @param rounds gets each round as it begins. */
export function createPipelineWorkload(rounds: PipelineRound[], intervalMs = 200): Workload {
  const workers: Worker[] = [];
  let steps = 0;
  return {
    workers: WORKERS,
    intervalMs,
    step(worker) {
      if (!workers.includes(worker)) workers.push(worker);
      if (steps++ % STEPS_PER_ROUND === 0)
        rounds.push(new PipelineRound(`round${rounds.length}`, worker.random));
      return rounds.at(-1)!.step(worker, workers.indexOf(worker));
    },
  };
}
