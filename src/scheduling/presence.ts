/**
 * Whether a client is still connected, for its requests that wait long. They are dropped when it leaves, so that its resends do
 * not pile up. A half-close cannot be told from a close, so a request that waits only briefly must ignore this.
 */
import { definite, type KvError } from '../base/errors.js';

export class Presence {
  /** Tells the gateway when the first long wait begins, and when the last one ends. */
  onWaiting: ((isWaiting: boolean) => void) | undefined;
  #waits: Set<{ readonly drop: (error: KvError) => void }> | undefined;
  #hasLeft = false;

  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** The client has closed the connection, or its side of it. */
  leave(): void {
    if (this.#hasLeft) return;
    this.#hasLeft = true;
    for (const { drop } of [...(this.#waits ?? [])]) drop(droppedError());
  }

  /**
   * Begins a long wait.
   * @param drop called when the client leaves, or at once if it has.
   * @returns a function that ends the wait. Call it in either case.
   */
  beginWait(drop: (error: KvError) => void): () => void {
    if (this.#hasLeft) {
      drop(droppedError());
      return () => {};
    }
    this.#waits ??= new Set();
    const [waits, wait] = [this.#waits, { drop }];
    if (waits.add(wait).size === 1) this.onWaiting?.(true);
    return () => {
      if (waits.delete(wait) && waits.size === 0) this.onWaiting?.(false);
    };
  }

  /** Settles like the promise. @throws KvError, definite, if the client leaves first. */
  wait<T>(pending: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = this.beginWait(reject);
      pending.then(resolve, reject).finally(end);
    });
  }
}

function droppedError(): KvError {
  return definite(
    'CONNECTION_LOST',
    'the request had to wait, and was dropped because its client has closed the connection',
  );
}
