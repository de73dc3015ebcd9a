/**
 * Whether a client is still connected, for its requests that wait long. They are dropped when it leaves, so that its resends do
 * not pile up. A half-close cannot be told from a close, so a request that waits only briefly must ignore this.
 */
import { definite, type KvError } from '../base/errors.ts';
import type { Clock, Timer } from '../ports/clock.ts';

/** A client that has only closed its side still gets the reply to a request that waits less than this. */
const GRACE_MS = 1000;

export interface PresenceOptions {
  readonly onDropped: () => void;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** The client's connection, if it has one. */
  readonly output?: { readonly isCaughtUp: boolean; measureSent(): number } | undefined;
}

export class Presence {
  /** Tells the gateway when the first long wait begins, and when the last one ends. */
  onWaiting: ((isWaiting: boolean) => void) | undefined;
  readonly #options: PresenceOptions;
  #waits: Set<{ readonly onLeft: () => void }> | undefined;
  #hasLeft = false;
  #hasDropped = false;
  /** While the client has closed only its side: when it did so or last took a reply, and what it had read by then. */
  #heard: { readonly atMs: number; readonly sentBytes: number | undefined } | undefined;

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** A request was dropped after its grace, so the client's further ones get none. */
  get hasDropped(): boolean {
    return this.#hasDropped;
  }

  /** The client has closed its side of the connection, and may or may not read on. */
  leave(): void {
    if (!this.#hasLeft) this.#hear();
    this.#endWaits();
  }

  /** The connection has closed. */
  close(): void {
    this.#heard = undefined;
    this.#endWaits();
  }

  #hear(): void {
    const { nowMs, output } = this.#options;
    this.#heard = { atMs: nowMs(), sentBytes: output?.measureSent() };
  }

  #endWaits(): void {
    if (this.#hasLeft) return;
    this.#hasLeft = true;
    for (const { onLeft } of [...(this.#waits ?? [])]) onLeft();
  }

  /** Counts a request as dropped. @returns its error. */
  drop(): KvError {
    this.#options.onDropped();
    return definite(
      'CONNECTION_LOST',
      'the request had to wait, and was dropped because its client has closed the connection',
    );
  }

  /**
   * Begins a long wait.
   * @param onLeft called when the client leaves, or at once if it has.
   * @returns a function that ends the wait. Call it in either case.
   */
  beginWait(onLeft: () => void): () => void {
    if (this.#hasLeft) {
      onLeft();
      return () => {};
    }
    this.#waits ??= new Set();
    const [waits, wait] = [this.#waits, { onLeft }];
    if (waits.add(wait).size === 1) this.onWaiting?.(true);
    return () => {
      if (waits.delete(wait) && waits.size === 0) this.onWaiting?.(false);
    };
  }

  /** {@link beginWait} for a wait that may still turn out brief, and has lasted `waitedMs` so far. */
  continueWait(clock: Clock, waitedMs: number, drop: (error: KvError) => void): () => void {
    const graceEndMs = clock.monotonicMs() + GRACE_MS - waitedMs;
    let timer: Timer | undefined;
    const end = this.beginWait(() => {
      const dropNow = (): void => {
        this.#hasDropped = true;
        drop(this.drop());
      };
      const leftMs = graceEndMs - clock.monotonicMs();
      if (leftMs > 0) timer = clock.setTimer(leftMs, dropNow);
      else dropNow();
    });
    return () => {
      if (timer !== undefined) clock.clearTimer(timer);
      end();
    };
  }

  /** For a request that has reached the head of a queue. @returns the error with which to drop it, if any. */
  problemAfter(waitedMs: number): KvError | undefined {
    return this.#hasLeft && waitedMs >= GRACE_MS ? this.drop() : undefined;
  }

  /**
   * For a read that works long before it sends anything. A reply would reset a closed connection, so a client that takes replies has only
   * half-closed, and each one renews its grace.
   * @returns the error with which to drop the read, if any.
   */
  problemOfRead(): KvError | undefined {
    if (!this.#hasLeft) return undefined;
    const { nowMs, output } = this.#options;
    const heard = this.#heard;
    if (heard === undefined || this.#hasDropped) return this.drop();
    if (output?.measureSent() !== heard.sentBytes || output?.isCaughtUp === false) return void this.#hear();
    this.#hasDropped = nowMs() - heard.atMs >= GRACE_MS;
    return this.#hasDropped ? this.drop() : undefined;
  }

  /** Settles like the promise. @throws KvError, definite, if the client leaves first. */
  wait<T>(pending: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = this.beginWait(() => reject(this.drop()));
      pending.then(resolve, reject).finally(end);
    });
  }
}
