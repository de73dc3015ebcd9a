/**
 * Evaluates a read on the worker, if it is too long for the event loop and cannot be streamed. The worker gets the state that the quorum
 * read has found, so the read keeps its instant (rule 2 of `shared-read.ts`), and locks nothing.
 */
import { assert, definite, requireKvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { WorkMeter } from '../../base/work-meter.ts';
import { bindValue, isPaged } from '../../collections/collection.ts';
import type { PageRef } from '../../collections/tree/page-source.ts';
import { evaluate } from '../../ops/evaluate.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import { encodedBytesMax } from '../../ops/sequence.ts';
import type { Operation } from '../../ops/table.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Ask, WorkerMain } from '../../ports/worker.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { ResultMemory } from '../../scheduling/result-memory.ts';
import { workLimitError } from '../../scheduling/work-budget.ts';
import { Deadline } from '../../transactions/deadline.ts';
import { BlockingPages } from '../../transactions/long/blocking-pages.ts';
import {
  type PlainError,
  type PlainState,
  plainError,
  plainState,
  stateOf,
} from '../../transactions/long/messages.ts';
import type { LongQueue } from '../../transactions/long/queue.ts';
import type { Body } from '../../wire/body.ts';
import type { PinnedCollection } from './pinned-collection.ts';
import type { ReplyStreams } from './reply-streams.ts';

export interface LongRead {
  readonly key: Uint8Array;
  readonly operation: Operation;
  readonly nowMs: number;
  readonly memory: ResultMemory;
}

interface ReadTask {
  readonly read: Operation;
  readonly state: PlainState;
  readonly nowMs: number;
  readonly stepsMax: number;
  readonly pageBytes: number;
}

/** Empty if the reply comes in pieces. */
interface ReadReport {
  readonly result?: Body;
  readonly error?: PlainError;
  readonly isExhausted?: boolean;
}

const OVERDUE = 'the read timed out waiting behind long scripts; try again, or end them with SCRIPT KILL';

export class LongReads {
  readonly #clock: Clock;
  readonly #coordinator: Coordinator;
  readonly #queue: LongQueue;
  readonly #streams: ReplyStreams;

  constructor(clock: Clock, coordinator: Coordinator, queue: LongQueue, streams: ReplyStreams) {
    this.#clock = clock;
    this.#coordinator = coordinator;
    this.#queue = queue;
    this.#streams = streams;
  }

  /** Whether it is a command on a collection, and would get more steps on the worker. Any other read costs little more than a copy of its value. */
  accepts(operation: Operation): boolean {
    const { loopSteps, atomicSteps } = this.#coordinator.work.limits;
    return operation.op === 'readCollection' && loopSteps < atomicSteps;
  }

  /**
   * @param found its bytes must not change.
   * @returns undefined if the reply comes in pieces, which only the event loop can make.
   * @throws KvError, definite, such as `PagesGone`.
   */
  async run(read: LongRead, found: FoundKey): Promise<Body | undefined> {
    const { result, error, isExhausted } = await (isPaged(found.value)
      ? this.#streams.whilePinned(read.key, found.value, (tree) => this.#onWorker(read, found, tree))
      : this.#onWorker(read, found));
    if (isExhausted === true) this.#coordinator.work.counters.refusals++;
    else this.#queue.onProgress();
    if (error !== undefined) throw definite(error[0], error[1]);
    read.memory.cover(encodedBytesMax(result));
    return result;
  }

  async #onWorker(
    { operation, nowMs, memory }: LongRead,
    found: FoundKey,
    tree?: PinnedCollection,
  ): Promise<ReadReport> {
    const { work, pages, roundTrips } = this.#coordinator;
    const task: ReadTask = {
      read: operation,
      state: plainState(found),
      nowMs,
      stepsMax: work.limits.atomicSteps,
      pageBytes: pages.pageBytes,
    };
    const deadline = new Deadline(this.#clock, this.#clock.monotonicMs(), OVERDUE, roundTrips);
    deadline.followProgress(REQUEST_TIMEOUT_MS_MAX, Number.POSITIVE_INFINITY, OVERDUE);
    const job = {
      user: '',
      isScript: false,
      owner: { deadline, memory },
      stoppedBy: undefined,
    };
    // The library extends its default timeout meanwhile.
    const endWait = memory.presence.beginWait(() => {});
    try {
      return (await this.#queue.run(job, {
        task,
        answer: (refs) => {
          memory.requireClient();
          return tree!.pages(refs as PageRef[]);
        },
      })) as ReadReport;
    } finally {
      endWait();
      this.#queue.forget(job);
    }
  }
}

/** The worker's side. It passes every task but a read to `other`. */
export function withLongReads(other: WorkerMain): WorkerMain {
  return (task, ask) => ('read' in (task as object) ? runRead(task as ReadTask, ask) : other(task, ask));
}

function runRead({ read, state, nowMs, stepsMax, pageBytes }: ReadTask, ask: Ask): ReadReport {
  const pages = new BlockingPages(
    {
      pages: (_key, refs) => ask(refs) as Uint8Array[],
      hash() {
        assert(false, 'a read names no page');
      },
    },
    { onLeaf() {} },
    { pageBytes, plainStringBytesMax: Infinity, serial: [0, 0] },
  );
  const found = stateOf(state);
  const value = isPaged(found.value) ? bindValue(found.value, pages.sourceOf('')) : found.value;
  const meter = new WorkMeter({
    kind: 'whole',
    stepsMax,
    batchSteps: stepsMax,
    error: workLimitError(stepsMax),
  });
  try {
    const result: Body = meter.measure(() => evaluate(read, { ...found, value }, nowMs)).result;
    if (meter.isExhausted) throw meter.allowance.error;
    return result.rest === undefined ? { result } : {};
  } catch (error) {
    return { error: plainError(requireKvError(error)), isExhausted: meter.isExhausted };
  }
}
