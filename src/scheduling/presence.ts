/**
 * Whether a client is still connected, for its requests that take long. A client that has left may have timed out and resent them, so
 * they would pile up, take effect twice, or overtake its later writes.
 *
 * A half-close cannot be told from a close, and a client may close without waiting for its replies. So each request has a *grace* of a
 * second from its start. Once one has outlasted it, all the client's requests are dropped, except those whose commit has begun.
 */
import { definite, type KvError } from '../base/errors.ts';
import type { Clock, Timer } from '../ports/clock.ts';

export const GRACE_MS = 1000;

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
  /** Tells the gateway that the client has left. */
  onLeft: (() => void) | undefined;
  readonly #options: PresenceOptions;
  #waits: Set<{ readonly onLeft: () => void }> | undefined;
  #hasLeft = false;
  #hasDropped = false;
  /** While the client has closed only its side: when it did so or last took a reply, and what it had read by then. */
  #heard: { readonly atMs: number; readonly sentBytes: number | undefined } | undefined;
  /** When it was last seen to take a reply after it had left. */
  #tookReplyMs = Number.NEGATIVE_INFINITY;

  constructor(options: PresenceOptions) {
    this.#options = options;
  }

  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** A request has outlasted its grace, so the client's further ones get none. */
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

  /** The node itself has closed the connection, so no request has a grace. */
  dropAll(): void {
    this.#hasDropped = true;
    this.close();
  }

  #hear(): void {
    const { nowMs, output } = this.#options;
    this.#heard = { atMs: nowMs(), sentBytes: output?.measureSent() };
  }

  /** A reply would reset a closed connection, so a client that takes replies has only half-closed. */
  #noteTakenReplies(): void {
    const { output } = this.#options;
    if (this.#heard === undefined) return;
    if (output?.measureSent() === this.#heard.sentBytes && output?.isCaughtUp !== false) return;
    this.#hear();
    this.#tookReplyMs = this.#heard.atMs;
  }

  #endWaits(): void {
    if (this.#hasLeft) return;
    this.#hasLeft = true;
    for (const { onLeft } of [...(this.#waits ?? [])]) onLeft();
    this.onLeft?.();
  }

  /** Counts a request as dropped. @returns its error. */
  drop(): KvError {
    this.#options.onDropped();
    return definite(
      'CONNECTION_LOST',
      'the request was dropped, because its client has closed the connection, and it or an earlier one took long',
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
      if (leftMs > 0 && !this.#hasDropped) timer = clock.setTimer(leftMs, dropNow);
      else dropNow();
    });
    return () => {
      if (timer !== undefined) clock.clearTimer(timer);
      end();
    };
  }

  /** Whether a request of this age must not begin its commit. */
  isOverdue(ageMs: number): boolean {
    return this.#hasLeft && (this.#hasDropped || ageMs >= GRACE_MS);
  }

  /** For a request that has had no effect so far. @returns the error with which to drop it, if any. */
  problemAfter(ageMs: number): KvError | undefined {
    if (!this.isOverdue(ageMs)) return undefined;
    this.#hasDropped = true;
    return this.drop();
  }

  /**
   * For the oldest request of a client that has left, and whose requests have an order. It may be unable to stop, but those behind it can.
   * A read may be waiting for the client to take earlier replies, and each of those renews its grace.
   * @returns what is left of its grace. If that is 0, {@link hasDropped} is set.
   */
  graceLeftMs(ageMs: number, isRead: boolean): number {
    this.#noteTakenReplies();
    const usedMs = isRead ? Math.min(ageMs, this.#options.nowMs() - this.#tookReplyMs) : ageMs;
    this.#hasDropped = this.isOverdue(usedMs);
    return this.#hasDropped ? 0 : GRACE_MS - usedMs;
  }

  /**
   * For a read that works long before it sends anything. Each reply that a half-closed client takes renews its grace.
   * @returns the error with which to drop the read, if any.
   */
  problemOfRead(): KvError | undefined {
    if (!this.#hasLeft) return undefined;
    this.#noteTakenReplies();
    // Nobody can receive its result. The requests behind it keep their grace.
    if (this.#heard === undefined) return this.drop();
    return this.problemAfter(this.#options.nowMs() - this.#heard.atMs);
  }

  /** Settles like the promise. @throws KvError, definite, if the request is dropped first. */
  wait<T>(clock: Clock, ageMs: number, pending: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = this.continueWait(clock, ageMs, reject);
      pending.then(resolve, reject).finally(end);
    });
  }
}
