/**
 * One read operation, as the responder of its quorum read. The pages of a paged collection may be swept before they are
 * loaded, and the key must then be read again. That moves the operation to a later instant, so a caller whose reads have
 * an order passes roots to {@link OperationRead.offer}, and repeats the quorum read itself.
 */

import type { Origin } from '../base/origin.js';
import { copyValue, isPaged } from '../collections/collection.js';
import { type FoundKey, foundByRead } from '../ops/key-view.js';
import type { Operation } from '../ops/table.js';
import { PagesGone } from '../replication/pages/page-scope.js';
import { PromiseResponder } from '../replication/promise-responder.js';
import type { Payer } from '../scheduling/memory/account.js';
import type { Executed } from './executor.js';
import type { PacedReads } from './paced-reads.js';

/** If the pages of a fresh root keep being gone, they are lost or out of reach. */
const REREADS_MAX = 3;

export interface Reader extends Payer {
  readonly origin: Origin;
}

export interface ReadCall {
  /** The stored key in Latin-1. */
  readonly name: string;
  readonly operation: Operation;
  readonly reader: Reader;
  /** Starts a quorum read. */
  readonly read: (responder: OperationRead) => void;
  readonly resolve: (executed: Executed | Promise<Executed>) => void;
  readonly reject: (error: unknown) => void;
}

export class OperationRead extends PromiseResponder {
  readonly #reads: PacedReads;
  readonly call: ReadCall;
  #rereads = 0;
  #prefetched: Promise<void> | undefined;
  #ahead: { readonly record: Uint8Array; readonly executed: Promise<Executed | undefined> } | undefined;

  constructor(reads: PacedReads, call: ReadCall) {
    super(call.reader.origin, call.reject, call.reader);
    this.#reads = reads;
    this.call = call;
    this.onRead = (_token, bytes, start, length) => this.onFound(foundByRead(bytes, start, length));
  }

  /** Asks a replica for the operation's pages, if this node probably lacks them. Call it before the quorum read. */
  prefetch(): void {
    this.#prefetched = this.#reads.prefetch.start(this.call.name, this.call.operation);
  }

  /** @param found not used after the call. */
  onFound(found: FoundKey): void {
    const call = this.call;
    if (!isPaged(found.value)) return call.resolve(this.#reads.apply(call, found));
    this.#answer(
      this.#reads.applyToTree(call, { ...found, value: copyValue(found.value!) }, this.#prefetched),
    )
      ?.then((isAnswered) => isAnswered || call.read(this))
      .catch(call.reject);
  }

  /**
   * @param record holds a root, and must not change.
   * @returns undefined if the operation is answered. Otherwise a promise, which is false if it needs a newer record.
   */
  offer(record: Uint8Array): Promise<boolean> | undefined {
    const apply = () =>
      this.#reads.applyToTree(this.call, foundByRead(record, 0, record.length), this.#prefetched);
    return this.#answer(
      this.#ahead?.record === record ? this.#ahead.executed.then((executed) => executed ?? apply()) : apply(),
    );
  }

  /** Loads pages while earlier reads load theirs. The result counts only if the same record is offered afterwards. */
  runAhead(record: Uint8Array): void {
    if (this.#ahead?.record === record) return;
    // The evaluation in its turn reports any error.
    const executed = this.#reads
      .probe(this.call, foundByRead(record, 0, record.length))
      .catch(() => undefined);
    this.#ahead = { record, executed };
  }

  #answer(outcome: Executed | Promise<Executed>): Promise<boolean> | undefined {
    const { resolve, reject } = this.call;
    if (!(outcome instanceof Promise)) return void resolve(outcome);
    return outcome.then(
      (executed) => {
        resolve(executed);
        return true;
      },
      (error: unknown) => {
        if (error instanceof PagesGone && this.#rereads++ < REREADS_MAX) return false;
        reject(error);
        return true;
      },
    );
  }
}
