/**
 * The deadline of a transaction, or of a request that waits for one. It is fixed at first. For a large transaction it *follows
 * progress*: each completed step postpones it, up to a total. A long wait for another transaction can suspend it.
 */
import { assert, definite, type KvError } from '../base/errors.ts';
import type { Clock, Timer } from '../ports/clock.ts';
import { pause } from '../ports/pause.ts';
import type { RoundTrips } from '../replication/round-trips.ts';

/** After this many tries that got no further than an earlier one, repeating its steps gains no time. */
const FRUITLESS_TRIES_MAX = 3;
/** The share of the remaining time that a lock of a large attempt gets, because its timeout ends the attempt. */
const COSTLY_SHARE = 3 / 4;

export class Deadline {
  /** Monotonic. */
  atMs: number;
  /** Called when a wait for another transaction becomes long. */
  onLongWait: (() => void) | undefined;
  readonly #startMs: number;
  readonly #clock: Clock;
  readonly #message: string;
  readonly #roundTrips: RoundTrips;
  /** The duration that a restart grants. */
  #spanMs: number;
  #suspensions = 0;
  /** Set while it follows progress. */
  #total: { readonly endMs: number; readonly message: string } | undefined;
  /** The steps of the present try, and those of the best earlier one. */
  #steps = 0;
  #bestSteps = 0;
  #fruitlessTries = 0;
  /** When a try last got further than all earlier ones. */
  #advancedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, atMs: number, message: string, roundTrips: RoundTrips) {
    this.#roundTrips = roundTrips;
    this.#clock = clock;
    this.atMs = atMs;
    this.#spanMs = this.remainingMs;
    this.#startMs = clock.monotonicMs();
    this.#message = message;
  }

  /**
   * From now on, the deadline passes after `stallMs` without progress, or after `totalMs` in all. `message` describes the second
   * case.
   */
  followProgress(stallMs: number, totalMs: number, message: string): void {
    assert(this.#total === undefined, 'the total time is never extended');
    this.#spanMs = stallMs;
    this.#total = { endMs: this.#clock.monotonicMs() + totalMs, message };
    this.#steps = this.#bestSteps = this.#fruitlessTries = 0;
    this.restart();
  }

  /** Grants the full duration again from now, but never beyond the total. */
  restart(): void {
    this.atMs = Math.min(this.#total?.endMs ?? Infinity, this.#clock.monotonicMs() + this.#spanMs);
  }

  /** Call it when a key has been locked, read or validated, a page has been moved, or a run has advanced. */
  onProgress(): void {
    const isNew = ++this.#steps > this.#bestSteps;
    if (isNew) this.#advancedMs = this.#clock.monotonicMs();
    if (this.#total !== undefined && (isNew || this.#fruitlessTries < FRUITLESS_TRIES_MAX)) this.restart();
  }

  /** The steps so far are lost, and will be repeated. */
  onRetry(): void {
    if (this.#steps <= this.#bestSteps) this.#fruitlessTries++;
    this.#bestSteps = Math.max(this.#bestSteps, this.#steps);
    this.#steps = 0;
  }

  /**
   * Whether a try reached a new step within the last half of the duration, measured back from now or from when the deadline
   * passed.
   */
  get wasAdvancing(): boolean {
    return this.#advancedMs > Math.min(this.atMs, this.#clock.monotonicMs()) - this.#spanMs / 2;
  }

  /** It does not pass until the returned function is called, which restarts it. */
  suspend(): () => void {
    // The deadline may have been created with the small remainder of an earlier step. The restart grants at least a request
    // timeout.
    if (this.#total === undefined) this.#spanMs = Math.max(this.#spanMs, this.#roundTrips.requestTimeoutMs);
    this.#suspensions++;
    return () => {
      assert(this.#suspensions > 0, 'a suspension ends once');
      this.#suspensions--;
      this.restart();
    };
  }

  /** Calls `then` once it has passed, in a later event-loop turn. @returns a function that cancels this. */
  whenPassed(then: () => void): () => void {
    let timer: Timer | undefined;
    const arm = (atMs: number): void => {
      timer = this.#clock.setTimer(Math.max(0, this.remainingMs), () => {
        timer = undefined;
        if (this.atMs > atMs || this.#suspensions > 0) arm(this.atMs);
        else then();
      });
    };
    arm(this.atMs);
    return () => {
      if (timer !== undefined) this.#clock.clearTimer(timer);
      timer = undefined;
    };
  }

  get elapsedMs(): number {
    return this.#clock.monotonicMs() - this.#startMs;
  }

  get remainingMs(): number {
    return this.#suspensions > 0 ? this.#spanMs : this.atMs - this.#clock.monotonicMs();
  }

  /** The timeout error. It is definite, so a caller may throw it only before it starts a step that could commit. */
  get error(): KvError {
    return definite('QUORUM_TIMEOUT', this.atMs === this.#total?.endMs ? this.#total.message : this.#message);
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

  /**
   * Like {@link step}, for a step whose timeout would lose much work. It gets most of the remaining time, and leaves some to
   * start over.
   */
  costlyStep(): { readonly timeoutMs: number } {
    const timeoutMs = Math.floor(this.remainingMs * COSTLY_SHARE);
    return timeoutMs > this.#roundTrips.requestTimeoutMs ? { timeoutMs } : this.step();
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
