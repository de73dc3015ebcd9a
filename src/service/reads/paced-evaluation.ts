/**
 * Applies read operations to the results of quorum reads, within the work and memory budgets. A postponed operation keeps the
 * record that it found (rule 2 of `shared-read.ts`). All operations that wait on one version of a key share one copy.
 */

import { latin1Bytes } from '../../base/bytes.ts';
import { VALUE_BYTES_MAX } from '../../base/limits.ts';
import { bindValue, type Collection, copyValue, isPaged } from '../../collections/collection.ts';
import { PagesMissing } from '../../collections/tree/page-source.ts';
import type { CommandArgs, CommandResult } from '../../ops/collections/operations.ts';
import { evaluate } from '../../ops/evaluate.ts';
import type { FoundKey } from '../../ops/key-view.ts';
import type { Operation } from '../../ops/table.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Coordinator } from '../../replication/coordinator.ts';
import type { PageScope } from '../../replication/pages/page-scope.ts';
import type { MemoryBudget } from '../../scheduling/memory/budget.ts';
import { UNRESERVED_BYTES_MAX } from '../../scheduling/memory/ledger.ts';
import type { Payer } from '../../scheduling/request-terms.ts';
import { ResultMemory } from '../../scheduling/result-memory.ts';
import { POSTPONED, Ticket, TOO_LONG, type WorkBudget } from '../../scheduling/work-budget.ts';
import type { Version } from '../../version/version.ts';
import type { Body } from '../../wire/body.ts';
import type { LongReads } from './long-reads.ts';
import { PagePrefetch } from './prefetch.ts';
import { probe } from './probe.ts';
import type { ReplyStreams } from './reply-streams.ts';

/** More than the result of a `get` adds to its value. */
const ENTRY_BYTES = 1024;

export interface ReadCall {
  /** The stored key in Latin-1. */
  readonly name: string;
  readonly operation: Operation;
  readonly terms: Payer;
}

export interface Answer<Result = Body> {
  readonly result: Result;
  /** The version of the record that was read. */
  readonly version: Version;
}

/** One read across its runs. It lacks the record, so that a wait does not keep the buffer of the quorum read alive. */
interface PacedRead extends Pick<ReadCall, 'name' | 'operation'> {
  readonly nowMs: number;
  readonly memory: ResultMemory;
  readonly ticket: Ticket;
  /** With `either`, it leaves the event loop once a run is too long. */
  thread: 'loop' | 'either' | 'worker';
}

export class PacedEvaluation {
  readonly #prefetch: PagePrefetch;
  readonly #coordinator: Coordinator;
  readonly #clock: Clock;
  readonly #work: WorkBudget;
  readonly #memory: MemoryBudget;
  readonly #streams: ReplyStreams | undefined;
  readonly #long: LongReads | undefined;
  readonly #held = new Map<string, { readonly found: FoundKey; readers: number }>();

  constructor(clock: Clock, coordinator: Coordinator, streams: ReplyStreams | undefined, long?: LongReads) {
    this.#long = long;
    this.#streams = streams;
    this.#prefetch = new PagePrefetch(coordinator);
    this.#coordinator = coordinator;
    this.#memory = coordinator.memory;
    this.#clock = clock;
    this.#work = coordinator.work;
  }

  /** @returns undefined if no pages were requested. */
  prefetch({ name, operation }: ReadCall): Promise<void> | undefined {
    return this.#prefetch.start(name, operation);
  }

  /** Never throws. @param found holds no paged collection, and is not used after the call. */
  apply(call: ReadCall, found: FoundKey): Answer | Promise<Answer> {
    const read = this.#begin(call, new ResultMemory(call.terms, { recordBytes: found.value?.length ?? 0 }));
    const outcome = this.#attempt(read, found);
    if (outcome !== POSTPONED) return outcome;
    return this.#withCopy(call.name, found, (copy) =>
      this.#finish(read, copy, () => this.#runOnLoop(read, () => copy)),
    );
  }

  /** {@link apply} for a root, whose bytes must not change. The operation keeps no pages while it waits for its result's memory. */
  applyToTree(
    call: ReadCall,
    found: FoundKey,
    prefetched: Promise<void> | undefined,
  ): Answer | Promise<Answer> {
    const { pages } = this.#coordinator;
    const read = this.#begin(call, new ResultMemory(call.terms));
    const boundTo = (scope: PageScope) => ({
      ...found,
      value: bindValue(found.value!, scope.source(latin1Bytes(call.name))),
    });
    const loadAndRun = () =>
      this.#finish(read, found, () =>
        pages.using((scope) => scope.run(() => this.#runOnLoop(read, () => boundTo(scope))), read.memory),
      );
    if (prefetched !== undefined) return prefetched.then(loadAndRun);
    const first = pages.open(read.memory);
    const outcome = this.#attempt(read, boundTo(first));
    first.close();
    return outcome === POSTPONED ? loadAndRun() : outcome;
  }

  /** {@link applyToTree} for a result that may be discarded. Undefined unless the operation is small and succeeds. */
  async probe({ name, operation }: ReadCall, found: FoundKey): Promise<Answer | undefined> {
    const nowMs = this.#clock.wallMs();
    const result = await probe(this.#coordinator, { key: latin1Bytes(name), operation, found, nowMs });
    return result && { result, version: found.version };
  }

  /**
   * Replaces the continuation of an answer with a stream.
   * @param found the root from which the answer came.
   * @throws KvError, such as `PagesGone`
   */
  async stream(
    { name, operation, terms }: ReadCall,
    found: FoundKey,
    { result, version }: Answer,
  ): Promise<Answer> {
    const { rest, ...others } = result as CommandResult;
    const read = {
      operation: operation as CommandArgs,
      rest: rest!,
      account: terms.account,
    };
    const stream = await this.#streams!.open(latin1Bytes(name), found.value as Collection, read);
    return { result: { ...others, stream }, version };
  }

  #begin({ name, operation }: ReadCall, memory: ResultMemory): PacedRead {
    const thread = this.#long?.accepts(operation) === true ? 'either' : 'loop';
    return { name, operation, nowMs: this.#clock.wallMs(), memory, ticket: new Ticket('read'), thread };
  }

  /** Ends the reservation, unless the operation must wait for work, memory, pages or the worker. */
  #attempt(read: PacedRead, found: FoundKey): Answer | Promise<never> | typeof POSTPONED {
    const { ticket, memory } = read;
    const run = () => answerOf(read, found);
    let outcome: Answer | Promise<never> | typeof POSTPONED | typeof TOO_LONG;
    try {
      outcome =
        read.thread === 'loop' ? this.#work.attempt(ticket, run) : this.#work.attemptIfShort(ticket, run);
    } catch (error) {
      outcome = error instanceof PagesMissing || memory.mayRetry(error) ? POSTPONED : Promise.reject(error);
    }
    if (outcome === TOO_LONG) {
      read.thread = 'worker';
      return POSTPONED;
    }
    if (outcome !== POSTPONED) memory.end();
    return outcome;
  }

  #runOnLoop(read: PacedRead, stateOf: () => FoundKey): Promise<Answer | typeof TOO_LONG> {
    const run = () => answerOf(read, stateOf());
    return read.thread === 'loop'
      ? this.#work.run(run, read.ticket)
      : this.#work.runIfShort(run, read.ticket);
  }

  /** @param found its bytes must not change. */
  #finish(
    read: PacedRead,
    found: FoundKey,
    onLoop: () => Promise<Answer | typeof TOO_LONG>,
  ): Promise<Answer> {
    const attempt = async (): Promise<Answer> => {
      const answer = read.thread === 'worker' ? TOO_LONG : await onLoop();
      if (answer !== TOO_LONG) return answer;
      read.thread = 'worker';
      const result = await this.#long!.run({ ...read, key: latin1Bytes(read.name) }, found);
      if (result !== undefined) return { result, version: found.version };
      read.thread = 'loop';
      return attempt();
    };
    return read.memory.run(attempt);
  }

  #withCopy<T>(name: string, found: FoundKey, use: (copy: FoundKey) => Promise<T>): Promise<T> {
    const bytes = found.value?.length ?? 0;
    const id = `${found.version.time} ${found.version.node} ${found.value?.length} ${name}`;
    if (!this.#held.has(id)) {
      this.#memory.addKept(bytes);
      this.#held.set(id, { found: { ...found, value: found.value && copyValue(found.value) }, readers: 0 });
    }
    const held = this.#held.get(id)!;
    held.readers++;
    return use(held.found).finally(() => {
      if (--held.readers > 0) return;
      this.#held.delete(id);
      this.#memory.addKept(-bytes);
    });
  }
}

/** Such a read waits for its memory before it loads and copies anything, or it would do that twice. */
function returnsWholeTree(operation: Operation, { value }: FoundKey): boolean {
  if (operation.op !== 'get' || !isPaged(value)) return false;
  const { anyType, limit, contentsMax = VALUE_BYTES_MAX } = operation;
  return (
    value.isString ||
    (anyType === true && limit === undefined && value.length <= Math.min(contentsMax, VALUE_BYTES_MAX))
  );
}

function answerOf({ operation, nowMs, memory }: PacedRead, found: FoundKey): Answer {
  if (returnsWholeTree(operation, found)) memory.cover(found.value!.length + ENTRY_BYTES);
  if ((found.value?.length ?? 0) > UNRESERVED_BYTES_MAX) memory.coverLikeEarlier();
  return { result: evaluate(operation, found, nowMs, memory).result, version: found.version };
}
