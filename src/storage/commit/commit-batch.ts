/**
 * One batch of the group committer: the operations to write, and the waiters to notify. Objects and arrays are reused
 * between batches, so a waiting write costs three array stores and no allocation.
 */
import { assert } from '../../base/errors.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import type { EngineBatch, EngineCallback, NamelessEntry } from '../../ports/storage-engine.ts';

/** Notified once per `wait`. `a` and `b` are the values passed to `wait`, which avoids a closure per write. */
export interface CommitListener {
  /** @param ok false if the batch failed. It may or may not be in the log then. */
  onCommit(a: number, b: number, ok: boolean): void;
}

export class CommitBatch {
  seq = 0;
  operations: EngineBatch | undefined;
  /** When it took its first operation. */
  begunAtMs = FLOAT_ZERO;
  operationCount = 0;
  operationBytes = 0;
  /** Whether the batch must be fsynced before it commits. */
  sync = false;
  /** The entries that this batch removes. It then takes no other operation. */
  nameless: readonly NamelessEntry[] | undefined;

  // The arrays never shrink. Only the first `#waiterCount` elements are in use.
  readonly #listeners: CommitListener[] = [];
  readonly #a: number[] = [];
  readonly #b: number[] = [];
  #waiterCount = 0;
  readonly #callbacks: EngineCallback[] = [];

  begin(seq: number, operations: EngineBatch, nowMs: number): void {
    assert(
      this.operations === undefined && this.#waiterCount === 0,
      'a batch is reused only after it has ended',
    );
    this.seq = seq;
    this.begunAtMs = nowMs;
    this.nameless = undefined;
    this.operations = operations;
    this.operationCount = 0;
    this.operationBytes = 0;
    this.sync = false;
  }

  wait(listener: CommitListener, a: number, b: number): void {
    const index = this.#waiterCount++;
    this.#listeners[index] = listener;
    this.#a[index] = a;
    this.#b[index] = b;
  }

  waitCallback(done: EngineCallback): void {
    this.#callbacks.push(done);
  }

  /**
   * Notifies the listeners and then the callbacks, each in order. They may use the committer, but no longer this batch.
   */
  complete(error: Error | undefined): void {
    const ok = error === undefined;
    const count = this.#waiterCount;
    this.operations = undefined;
    for (let i = 0; i < count; i++) this.#listeners[i]!.onCommit(this.#a[i]!, this.#b[i]!, ok);
    this.#waiterCount = 0;
    if (this.#callbacks.length > 0) for (const done of this.#callbacks.splice(0)) done(error);
  }
}
