/** The event loop's side of a transaction's long runs: builds each task, answers the worker, and turns its report into a run. */

import { latin1Bytes } from '../../base/bytes.ts';
import type { KvError } from '../../base/errors.ts';
import { spend } from '../../base/work-meter.ts';
import { type PageRef, PagesMissing } from '../../collections/tree/page-source.ts';
import type { KeyEvent } from '../../ops/key-events.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import type { Random } from '../../ports/random.ts';
import type { PageLoader } from '../../replication/pages/page-loader.ts';
import type { WorkBudget } from '../../scheduling/work-budget.ts';
import { DroppedState } from '../dropped-state.ts';
import { EXPIRED, hasExpired } from '../expiry.ts';
import { type LocalStates, UNKNOWN } from '../local-states.ts';
import { writtenState } from '../long/lent-values.ts';
import { errorOf, plainState, type Questions, type RunReport, type RunTask } from '../long/messages.ts';
import type { LongJob, LongQueue } from '../long/queue.ts';
import { entryBytesOf } from '../pages/sizes.ts';
import type { Registers } from '../protocol/registers.ts';
import type { WorkerProgram } from '../request.ts';
import { failedRun, type LacksKeys, lacksListings, NOTHING_WRITTEN, type Run } from '../run-end.ts';
import { copyOf } from '../snapshot.ts';
import type { ViewStates } from '../view.ts';
import type { RunInput, RunOwner } from './run.ts';

export interface LongRunParts {
  readonly queue: LongQueue;
  readonly pages: PageLoader;
  readonly work: WorkBudget;
  readonly random: Random;
  readonly registers: Registers;
  readonly local: LocalStates;
  readonly enabledEvents: () => readonly KeyEvent[] | undefined;
  readonly counters: { longRuns: number };
}

type Answers = {
  [Name in keyof Questions]: (
    ...args: Parameters<Questions[Name]>
  ) => ReturnType<Questions[Name]> | Promise<ReturnType<Questions[Name]>>;
};

const BLOCK_BYTES = 128 * 1024;
/** A block takes one read for each dropped value, and a run may need only one of them. */
const DROPPED_BYTES_MIN = BLOCK_BYTES / 32;
/** What the event loop spends on each key that crosses. */
const KEY_STEPS = 100;
/** What the quorum read of a dropped value costs. */
const RELOAD_STEPS = 4000;
const RELOAD_STEPS_PER_BYTE = 4;

export class LongRuns<R> implements LongJob {
  readonly owner: RunOwner;
  readonly user: string;
  readonly isScript: boolean;
  readonly functionName: string | undefined;
  stoppedBy: KvError | undefined;
  readonly #program: WorkerProgram<R>;
  readonly #parts: LongRunParts;
  readonly #seed: number;

  constructor(job: RunOwner, program: WorkerProgram<R>, parts: LongRunParts) {
    this.user = program.user;
    this.isScript = program.isScript;
    this.functionName = program.functionName;
    this.owner = job;
    this.#program = program;
    this.#parts = parts;
    this.#seed = parts.random.u32();
  }

  /** Adds the keys that the run has missed or guessed. @throws KvError, definite. */
  async run(input: RunInput, mayPeek: boolean): Promise<Run<R> | LacksKeys> {
    const { queue, random, pages, work, counters } = this.#parts;
    const { keys, isReadOnly, limits } = this.owner;
    const { blocks, blockStates, reloadSteps } = await this.#blocksOf(input.states);
    const task: RunTask = {
      program: this.#program.input,
      lent: this.#program.lent ?? [],
      isScript: this.isScript,
      seed: this.#seed,
      nowMs: input.nowMs,
      isReadOnly,
      limits,
      steps: work.limits.longSteps,
      keyCount: keys.size,
      blocks,
      reloadSteps,
      hasPredictions: input.states.hasPredictions === true,
      missingMin: input.states.missingMin,
      mayPeek,
      enabledEvents: this.#parts.enabledEvents(),
      mayGuess: input.states.assumeAbsent !== undefined,
      paging: {
        pageBytes: pages.pageBytes,
        plainStringBytesMax: pages.plainStringBytesMax,
        serial: [random.u32(), random.u32()],
      },
    };
    const answers = this.#answersFor(input, (index) =>
      plainBlock(blocks[index]!, blockStates[index]!, input.states),
    );
    const answer = (question: unknown): unknown => {
      const [name, ...args] = question as [keyof Questions, ...never[]];
      return (answers[name] as (...args: never[]) => unknown)(...args);
    };
    counters.longRuns++;
    const report = (await queue.run(this, { task, answer })) as RunReport;
    await this.#forEach(report.guessed ?? [], (name) => {
      this.owner.addKeys([name]);
      input.states.assumeAbsent!(name);
    });
    return this.#runOf(report);
  }

  /** SCRIPT KILL no longer finds the transaction, unless it runs again. */
  end(): void {
    this.#parts.queue.forget(this);
  }

  async #blocksOf(states: ViewStates) {
    const blocks: string[][] = [];
    const blockStates: FoundKey[][] = [];
    const reloadSteps: number[] = [];
    let bytes = BLOCK_BYTES;
    await this.#forEach(this.owner.keys.keys(), (name) => {
      const state = states.get(name);
      if (state === undefined) return;
      if (bytes >= BLOCK_BYTES) {
        blocks.push([]);
        blockStates.push([]);
        reloadSteps.push(0);
        bytes = 0;
      }
      bytes += entryBytesOf(name, state.value);
      if (state instanceof DroppedState) {
        bytes += Math.max(DROPPED_BYTES_MIN, state.bytes);
        reloadSteps[blocks.length - 1]! += RELOAD_STEPS + RELOAD_STEPS_PER_BYTE * state.bytes;
      }
      blocks.at(-1)!.push(name);
      blockStates.at(-1)!.push(state);
    });
    return { blocks, blockStates, reloadSteps };
  }

  #answersFor({ nowMs, stateBytes }: RunInput, block: Answers['block']): Answers {
    const { pages, registers, local } = this.#parts;
    const probable = (found: FoundKey | undefined) => {
      if (found === undefined || found.isProvisional === true) return undefined;
      return plainState(hasExpired(found, nowMs) ? EXPIRED : copyOf(found));
    };
    return {
      block,
      peek(name) {
        const key = latin1Bytes(name);
        const found = local.peek(key);
        // It must not wait for an intent, because its own attempt may hold keys.
        return found === UNKNOWN ? registers.read(key, probable) : probable(found);
      },
      pages: (name, refs) => this.#pagesOf(latin1Bytes(name), refs),
      hash: (name) => pages.keyRef(latin1Bytes(name)).hashLo,
      keep: (bytes) => this.owner.memory?.cover(stateBytes + this.owner.listedBytes + bytes),
      listing: (query) => this.owner.listingSource().find(query),
      positions: async (names) => {
        const positions: (number | undefined)[] = [];
        await this.#forEach(names, (name) =>
          positions.push(...this.owner.listingSource().positionsOf([name])),
        );
        return positions;
      },
      randomPosition: () => this.owner.listingSource().randomPosition(),
      program: (question) => this.#program.answer(question),
    };
  }

  #pagesOf(key: Uint8Array, refs: readonly PageRef[]): Uint8Array[] | Promise<Uint8Array[]> {
    const { pages } = this.#parts;
    this.owner.memory?.requireClient();
    const keyRef = pages.keyRef(key);
    const cached = refs.map((ref) => pages.get(keyRef, ref));
    if (!cached.includes(undefined)) return cached as Uint8Array[];
    return pages.using(async (scope) => {
      const source = scope.source(keyRef);
      const absent = refs.filter((_, i) => cached[i] === undefined);
      await scope.load(new PagesMissing(source, absent));
      return refs.map((ref, i) => cached[i] ?? source.get(ref)!);
    });
  }

  async #runOf({
    missing,
    wanted,
    error,
    writes: written,
    buffers,
    result,
    events,
  }: RunReport): Promise<Run<R> | LacksKeys> {
    if (error === undefined) this.#parts.queue.onProgress();
    if (missing !== undefined) {
      await this.#forEach(missing, (name) => this.owner.addKeys([name]));
      return { kind: 'lacks keys', writes: NOTHING_WRITTEN };
    }
    if (this.stoppedBy !== undefined) throw this.stoppedBy;
    if (wanted !== undefined) return lacksListings(wanted);
    this.end();
    if (error !== undefined) return failedRun(errorOf(error, this.owner.limits));
    const writes = new Map<string, FoundKey>();
    const lent = [...(this.#program.lent ?? []), ...(buffers ?? [])];
    await this.#forEach(written, (write) => writes.set(write[0], writtenState(write, lent)));
    return {
      kind: 'finished',
      writes,
      events,
      outcome: () => ({ isCommitted: true, result: this.#program.resultOf(result) }),
    };
  }

  #forEach<T>(items: Iterable<T>, visit: (item: T) => void): Promise<void> {
    return this.#parts.work.forEach(items, (item) => {
      spend(KEY_STEPS);
      visit(item);
    });
  }
}

function plainBlock(names: readonly string[], held: readonly FoundKey[], states: ViewStates) {
  const dropped = names.filter((_, i) => held[i] instanceof DroppedState);
  if (dropped.length === 0) return held.map(plainState);
  return states.reload!(dropped).then((reloaded) =>
    held.map((state, i) => plainState(state instanceof DroppedState ? reloaded.get(names[i]!)! : state)),
  );
}
