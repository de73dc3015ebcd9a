/** The time that a transaction, or a request that waits for one, has left. */
import { definite, type KvError } from '../base/errors.js';
import type { Clock } from '../ports/clock.js';
import { pause, within } from '../ports/pause.js';
import type { RoundTrips } from '../replication/round-trips.js';

export class Deadline {
  /** Monotonic. */
  readonly atMs: number;
  readonly #clock: Clock;
  readonly #message: string;
  readonly #roundTrips: RoundTrips;

  constructor(clock: Clock, atMs: number, message: string, roundTrips: RoundTrips) {
    this.#roundTrips = roundTrips;
    this.#clock = clock;
    this.atMs = atMs;
    this.#message = message;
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
  async wait(pending: Promise<unknown>): Promise<void> {
    const ended = pending.then(() => true);
    if (!(await within(this.#clock, this.remainingMs, ended))) throw this.error;
  }

  /** @throws {@link error} if the deadline has passed afterwards. */
  async sleep(ms: number): Promise<void> {
    await pause(this.#clock, ms);
    this.check();
  }
}
