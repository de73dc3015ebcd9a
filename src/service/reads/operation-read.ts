/** A reader that applies an operation to the record. It starts no quorum read itself, not even when its pages are gone. */

import { type FoundKey, foundByRead } from '../../ops/key-view.ts';
import type { Responder } from '../../replication/peer.ts';
import { PromiseResponder } from '../../replication/promise-responder.ts';
import type { Answer, PacedEvaluation, ReadCall } from './paced-evaluation.ts';
import { shouldReadAgain } from './rereads.ts';

export class OperationRead extends PromiseResponder {
  readonly reject: (error: unknown) => void;
  readonly #resolve: (answer: Answer | Promise<Answer>) => void;
  readonly #evaluation: PacedEvaluation;
  readonly #call: ReadCall;
  #rereads = 0;
  #prefetched: Promise<void> | undefined;
  #ahead: { readonly record: Uint8Array; readonly answer: Promise<Answer | undefined> } | undefined;

  constructor(
    evaluation: PacedEvaluation,
    call: ReadCall,
    resolve: (answer: Answer | Promise<Answer>) => void,
    reject: (error: unknown) => void,
  ) {
    super(call.terms, reject);
    this.reject = reject;
    this.#resolve = resolve;
    this.#evaluation = evaluation;
    this.#call = call;
    this.onRead = (_token, bytes, start, length) => this.onFound(foundByRead(bytes, start, length));
  }

  /** Never throws. @param found holds no root, and is not used after the call. */
  onFound(found: FoundKey): void {
    this.#resolve(this.#evaluation.apply(this.#call, found));
  }

  prefetch(): void {
    this.#prefetched = this.#evaluation.prefetch(this.#call);
  }

  /**
   * @param record holds a root, and must not change.
   * @returns undefined if the operation is answered. Otherwise a promise, which is true once the operation can no longer
   * need a newer record, and false if it does. Later readers wait for nothing else, so a streamed reply delays them only until its root is pinned.
   */
  offer(record: Uint8Array): Promise<boolean> | undefined {
    const apply = () =>
      this.#evaluation.applyToTree(this.#call, foundByRead(record, 0, record.length), this.#prefetched);
    const outcome =
      this.#ahead?.record === record ? this.#ahead.answer.then((answer) => answer ?? apply()) : apply();
    if (!(outcome instanceof Promise) && outcome.result.rest === undefined)
      return void this.#resolve(outcome);
    const pinned = (answer: Answer) =>
      answer.result.rest === undefined
        ? answer
        : this.#evaluation.stream(this.#call, foundByRead(record, 0, record.length), answer);
    return Promise.resolve(outcome)
      .then(pinned)
      .then(
        (answer) => {
          this.#resolve(answer);
          return true;
        },
        (error: unknown) => {
          if (shouldReadAgain(error, this.#rereads++)) return false;
          this.reject(error);
          return true;
        },
      );
  }

  /** Loads pages while earlier readers load theirs. The result counts only if the same record is offered afterwards. */
  runAhead(record: Uint8Array): void {
    if (this.#ahead?.record === record) return;
    // The evaluation in its turn reports any error.
    const answer = this.#evaluation
      .probe(this.#call, foundByRead(record, 0, record.length))
      .catch(() => undefined);
    this.#ahead = { record, answer };
  }
}

/** Asks a replica for the reader's pages, if it needs any and this node probably lacks them. Call it before the quorum read. */
export function prefetchFor(reader: Responder): void {
  if (reader instanceof OperationRead) reader.prefetch();
}
