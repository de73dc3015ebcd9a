/**
 * Applies read operations to the results of quorum reads, within the work budget.
 *
 * A postponed operation keeps the record that it found. Reading again could return a newer state than a later command of its
 * connection has seen. All operations that wait on one version of a key share one copy.
 */
import { latin1 } from '../base/bytes.js';
import type { Origin } from '../base/origin.js';
import { copyValue } from '../collections/collection.js';
import { type FoundKey, foundByRead } from '../ops/key-view.js';
import { applyOperation, type Operation, type ResultOf } from '../ops/table.js';
import type { Clock } from '../ports/clock.js';
import type { Responder } from '../replication/peer.js';
import { PromiseResponder } from '../replication/promise-responder.js';
import { POSTPONED, Ticket, type WorkBudget } from '../scheduling/work-budget.js';
import type { Executed } from './executor.js';

/** Beyond this, an operation on a further record runs at once. */
const HELD_BYTES_MAX = 64 * 1024 * 1024;

export class PacedReads {
  /** The size of the values that postponed operations hold. */
  heldBytes = 0;
  readonly #clock: Clock;
  readonly #work: WorkBudget;
  readonly #held = new Map<string, { readonly found: FoundKey; readers: number }>();

  constructor(clock: Clock, work: WorkBudget) {
    this.#clock = clock;
    this.#work = work;
  }

  /** Applies an operation to the record that `read` passes to its responder. @param key the stored key; it is copied. */
  applyToRead<O extends Operation>(
    key: Uint8Array,
    operation: O,
    origin: Origin,
    read: (responder: Responder) => void,
  ): Promise<Executed<ResultOf<O>>> {
    const name = latin1(key);
    return new Promise((resolve, reject) => {
      const responder = new PromiseResponder(origin, reject);
      responder.onRead = (_token, bytes, start, length) =>
        resolve(this.apply(name, operation, foundByRead(bytes, start, length)));
      read(responder);
    });
  }

  /** Never throws. @param name the stored key in Latin-1. @param found not used after the call. */
  apply<O extends Operation>(
    name: string,
    operation: O,
    found: FoundKey,
  ): Executed<ResultOf<O>> | Promise<Executed<ResultOf<O>>> {
    const run = runnerOf(operation, this.#clock.wallMs());
    const ticket = new Ticket('read');
    try {
      const executed = this.#work.attempt(ticket, () => run(found));
      return executed === POSTPONED ? this.#later(name, found, ticket, run) : executed;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #later<T>(name: string, found: FoundKey, ticket: Ticket, run: (found: FoundKey) => T): T | Promise<T> {
    const bytes = found.value?.length ?? 0;
    const id = `${found.version.time} ${found.version.node} ${found.value?.length} ${name}`;
    if (!this.#held.has(id)) {
      if (this.heldBytes + bytes > HELD_BYTES_MAX) return this.#work.runNow(run.bind(undefined, found));
      this.#held.set(id, { found: { ...found, value: found.value && copyValue(found.value) }, readers: 0 });
      this.heldBytes += bytes;
    }
    const held = this.#held.get(id)!;
    held.readers++;
    return this.#work
      .run(() => run(held.found), ticket)
      .finally(() => {
        if (--held.readers > 0) return;
        this.#held.delete(id);
        this.heldBytes -= bytes;
      });
  }
}

/** Created apart from the record, so that a waiting closure does not keep the buffer of the read alive. */
function runnerOf<O extends Operation>(
  operation: O,
  nowMs: number,
): (found: FoundKey) => Executed<ResultOf<O>> {
  return (found) => ({ result: applyOperation(operation, found, nowMs).result, version: found.version });
}
