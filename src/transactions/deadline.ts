/** The time that a transaction, or a request that waits for one, has left. */
import { definite, type KvError } from '../base/errors.js';
import type { Clock, Timer } from '../ports/clock.js';
import { pause } from '../ports/pause.js';
import type { RoundTrips } from '../replication/round-trips.js';

export class Deadline {
  /** Monotonic. */
  atMs: number;
  readonly #clock: Clock;
  readonly #message: string;
  readonly #roundTrips: RoundTrips;
  /** Set while it follows progress. */
  #pace: { readonly stallMs: number; readonly endMs: number } | undefined;

  constructor(clock: Clock, atMs: number, message: string, roundTrips: RoundTrips) {
    this.#roundTrips = roundTrips;
    this.#clock = clock;
    this.atMs = atMs;
    this.#message = message;
  }

  /** From now on it passes after `stallMs` without progress, or after `totalMs`. */
  followProgress(stallMs: number, totalMs: number): void {
    this.#pace = { stallMs, endMs: this.#clock.monotonicMs() + totalMs };
    this.onProgress();
  }

  /** Call it when a key has been locked, read or validated, a page has been moved, or a run has advanced. */
  onProgress(): void {
    const pace = this.#pace;
    if (pace !== undefined) this.atMs = Math.min(pace.endMs, this.#clock.monotonicMs() + pace.stallMs);
  }

  /** Calls `then` once it has passed, in a later event-loop turn. @returns a function that cancels this. */
  whenPassed(then: () => void): () => void {
    let timer: Timer | undefined;
    const arm = (atMs: number): void => {
      timer = this.#clock.setTimer(Math.max(0, this.remainingMs), () => {
        timer = undefined;
        if (this.atMs > atMs) arm(this.atMs);
        else then();
      });
    };
    arm(this.atMs);
    return () => {
      if (timer !== undefined) this.#clock.clearTimer(timer);
      timer = undefined;
    };
  }

  get remainingMs(): number {
    return this.atMs - this.#clock.monotonicMs();
  }

  /** Definite, so check the deadline only before a step that decides. */
  get error(): KvError {
    return definite('QUORUM_TIMEOUT', this.#message);
  }

  /** @throws {@link error} if it has passed. */
  check(): void {
    if (this.remainingMs <= 0) throw this.error;
  }

  /** The options of the next single-key step. @throws {@link error} if the deadline has passed. */
  step(): { readonly timeoutMs: number } {
    this.check();
    const { remainingMs } = this;
    return { timeoutMs: remainingMs < this.#roundTrips.requestTimeoutMs ? Math.ceil(remainingMs) : 0 };
  }

  /** Waits for a promise. @throws {@link error} if the deadline comes first. */
  wait(pending: Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      // After a stall of this node, the reply may be waiting in a socket.
      const cancel = this.whenPassed(() => this.#clock.defer(() => reject(this.error)));
      void pending.then(() => resolve(), reject).then(cancel);
    });
  }

  /** @throws {@link error} if the deadline has passed afterwards. */
  async sleep(ms: number): Promise<void> {
    await pause(this.#clock, ms);
    this.check();
  }
}
