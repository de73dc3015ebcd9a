/**
 * Applies read operations to the results of quorum reads, within the work and memory budgets.
 *
 * A postponed operation keeps the record that it found. Reading again could return a newer state than a later command of its
 * connection has seen. All operations that wait on one version of a key share one copy.
 */

import { latin1 } from '../base/bytes.js';
import type { Origin } from '../base/origin.js';
import { copyValue } from '../collections/collection.js';
import { evaluate } from '../ops/evaluate.js';
import { type FoundKey, foundByRead } from '../ops/key-view.js';
import type { Operation, ResultOf } from '../ops/table.js';
import type { Clock } from '../ports/clock.js';
import type { Responder } from '../replication/peer.js';
import { PromiseResponder } from '../replication/promise-responder.js';
import type { Payer } from '../scheduling/memory/account.js';
import type { MemoryBudget } from '../scheduling/memory/budget.js';
import { UNRESERVED_BYTES_MAX } from '../scheduling/memory/ledger.js';
import { ResultMemory } from '../scheduling/memory/result-memory.js';
import { POSTPONED, Ticket, type WorkBudget } from '../scheduling/work-budget.js';
import type { Executed } from './executor.js';

export interface Reader extends Payer {
  readonly origin: Origin;
}

export class PacedReads {
  readonly #clock: Clock;
  readonly #work: WorkBudget;
  readonly #memory: MemoryBudget;
  readonly #held = new Map<string, { readonly found: FoundKey; readers: number }>();

  constructor(clock: Clock, work: WorkBudget, memory: MemoryBudget) {
    this.#memory = memory;
    this.#clock = clock;
    this.#work = work;
  }

  /** Applies an operation to the record that `read` passes to its responder. @param key the stored key; it is copied. */
  applyToRead<O extends Operation>(
    key: Uint8Array,
    operation: O,
    reader: Reader,
    read: (responder: Responder) => void,
  ): Promise<Executed<ResultOf<O>>> {
    const name = latin1(key);
    return new Promise((resolve, reject) => {
      const responder = new PromiseResponder(reader.origin, reject, reader);
      responder.onRead = (_token, bytes, start, length) =>
        resolve(this.apply(name, operation, foundByRead(bytes, start, length), reader));
      read(responder);
    });
  }

  /** Never throws. @param name the stored key in Latin-1. @param found not used after the call. */
  apply<O extends Operation>(
    name: string,
    operation: O,
    found: FoundKey,
    payer: Payer,
  ): Executed<ResultOf<O>> | Promise<Executed<ResultOf<O>>> {
    const memory = new ResultMemory(payer, { recordBytes: found.value?.length ?? 0 });
    const run = runnerOf(operation, this.#clock.wallMs(), memory);
    const ticket = new Ticket('read');
    let outcome: Executed<ResultOf<O>> | Promise<never> | typeof POSTPONED;
    try {
      outcome = this.#work.attempt(ticket, run.bind(undefined, found));
    } catch (error) {
      outcome = memory.mayRetry(error) ? POSTPONED : Promise.reject(error);
    }
    if (outcome === POSTPONED)
      return this.#withCopy(name, found, (copy) => memory.run(() => this.#work.run(() => run(copy), ticket)));
    memory.end();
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
