/**
 * Applies read operations to the results of quorum reads, within the work and memory budgets.
 *
 * A postponed operation keeps the record that it found. Reading again could return a newer state than a later command of its
 * connection has seen. All operations that wait on one version of a key share one copy. Only one whose pages are gone reads
 * again (`operation-read.ts`).
 */

import { latin1Bytes } from '../base/bytes.js';
import { bindValue, copyValue } from '../collections/collection.js';
import { PagesMissing } from '../collections/tree/page-source.js';
import { evaluate } from '../ops/evaluate.js';
import type { FoundKey } from '../ops/key-view.js';
import type { Operation, ResultOf } from '../ops/table.js';
import type { Clock } from '../ports/clock.js';
import type { Coordinator } from '../replication/coordinator.js';
import type { PageScope } from '../replication/pages/page-scope.js';
import type { MemoryBudget } from '../scheduling/memory/budget.js';
import { UNRESERVED_BYTES_MAX } from '../scheduling/memory/ledger.js';
import { ResultMemory } from '../scheduling/memory/result-memory.js';
import { POSTPONED, Ticket, type WorkBudget } from '../scheduling/work-budget.js';
import type { Executed } from './executor.js';
import { OperationRead, type ReadCall, type Reader } from './operation-read.js';
import { PagePrefetch } from './page-prefetch.js';
import { probe } from './read-probe.js';

export class PacedReads {
  readonly prefetch: PagePrefetch;
  readonly coordinator: Coordinator;
  readonly #clock: Clock;
  readonly #work: WorkBudget;
  readonly #memory: MemoryBudget;
  readonly #held = new Map<string, { readonly found: FoundKey; readers: number }>();

  constructor(clock: Clock, coordinator: Coordinator) {
    this.prefetch = new PagePrefetch(coordinator);
    this.coordinator = coordinator;
    this.#memory = coordinator.memory;
    this.#clock = clock;
    this.#work = coordinator.work;
  }

  /** Applies an operation to the record that `read` passes to its responder. @param name the stored key in Latin-1. */
  applyToRead<O extends Operation>(
    name: string,
    operation: O,
    reader: Reader,
    read: ReadCall['read'],
  ): Promise<Executed<ResultOf<O>>> {
    return new Promise<Executed>((resolve, reject) =>
      read(new OperationRead(this, { name, operation, reader, read, resolve, reject })),
    ) as Promise<Executed<ResultOf<O>>>;
  }

  /** Never throws. @param found holds no paged collection, and is not used after the call. */
  apply({ name, operation, reader }: ReadCall, found: FoundKey): Executed | Promise<Executed> {
    const memory = new ResultMemory(reader, { recordBytes: found.value?.length ?? 0 });
    const run = runnerOf(operation, this.#clock.wallMs(), memory);
    const ticket = new Ticket('read');
    const outcome = this.#attempt(ticket, memory, run.bind(undefined, found));
    if (outcome !== POSTPONED) return outcome;
    return this.#withCopy(name, found, (copy) => memory.run(() => this.#work.run(() => run(copy), ticket)));
  }

  /** {@link apply} for a root, whose bytes must not change. The operation keeps no pages while it waits for its result's memory. */
  applyToTree(
    { name, operation, reader }: ReadCall,
    found: FoundKey,
    prefetched: Promise<void> | undefined,
  ): Executed | Promise<Executed> {
    const { pages } = this.coordinator;
    const memory = new ResultMemory(reader);
    const run = runnerOf(operation, this.#clock.wallMs(), memory);
    const runIn = (scope: PageScope) => () =>
      run({ ...found, value: bindValue(found.value!, scope.source(latin1Bytes(name))) });
    const ticket = new Ticket('read');
    const loadAndRun = () =>
      memory.run(() => pages.using((scope) => scope.run(() => this.#work.run(runIn(scope), ticket))));
    if (prefetched !== undefined) return prefetched.then(loadAndRun);
    const first = pages.open();
    const outcome = this.#attempt(ticket, memory, runIn(first));
    first.close();
    return outcome === POSTPONED ? loadAndRun() : outcome;
  }

  /** {@link applyToTree} for a result that may be discarded. Undefined unless the operation is small and succeeds. */
  async probe({ name, operation }: ReadCall, found: FoundKey): Promise<Executed | undefined> {
    const nowMs = this.#clock.wallMs();
    const result = await probe(this.coordinator, { key: latin1Bytes(name), operation, found, nowMs });
    return result && { result, version: found.version };
  }

  /** Ends the reservation, unless the operation must wait for work, memory or pages. */
  #attempt(
    ticket: Ticket,
    memory: ResultMemory,
    run: () => Executed,
  ): Executed | Promise<never> | typeof POSTPONED {
    let outcome: Executed | Promise<never> | typeof POSTPONED;
    try {
      outcome = this.#work.attempt(ticket, run);
    } catch (error) {
      outcome = error instanceof PagesMissing || memory.mayRetry(error) ? POSTPONED : Promise.reject(error);
    }
    if (outcome !== POSTPONED) memory.end();
    return outcome;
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

/** Created apart from the record, so that a waiting closure does not keep the buffer of the read alive. */
function runnerOf<O extends Operation>(
  operation: O,
  nowMs: number,
  memory: ResultMemory,
): (found: FoundKey) => Executed<ResultOf<O>> {
  return (found) => {
    if ((found.value?.length ?? 0) > UNRESERVED_BYTES_MAX) memory.coverLikeEarlier();
    const { result } = evaluate(operation, found, nowMs, memory);
    return { result, version: found.version };
  };
}
