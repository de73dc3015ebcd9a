/**
 * Measures one replica's response time, from the moment a request is written to its outbox. One request at a time is
 * timed, so the others cost one comparison in each direction. Replies that arrive after the quorum is complete count
 * too, so a slow replica is visible.
 *
 * A replica that owes a reply and answers no request is *stalled*. This is detected long before heartbeats report it. Its other frames
 * prove nothing, because a link can be silent in one direction. A replica is *slow* if it is stalled, or if it lags (`lag.ts`).
 */
import { FLOAT_ZERO } from '../base/float-zero.ts';
import { Histogram } from '../base/histogram.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.ts';
import type { Clock } from '../ports/clock.ts';
import { Lag } from './lag.ts';
import { RoundTrips } from './round-trips.ts';

/** The timed request is considered lost after this many further requests. */
const REQUESTS_MAX = 100_000;

const STALLED_MS = 200;
const STALLED_ROUND_TRIPS = 4;

export class ReplyTimes {
  readonly times = new Histogram();
  readonly lag = new Lag();
  /** The latest of {@link times}; 0 if there is none since the link was lost. */
  latestMs = FLOAT_ZERO;
  /** Set by each reply to a request on a key. The member's watch channel clears it when it starts. */
  hasReplied = false;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #roundTrips: RoundTrips;
  /** The id of the timed request; 0 for none. */
  #id = 0;
  #sentMs = 0;
  #isWrite = false;
  #sentSince = 0;
  /** When the first request after the replica's last frame was sent (monotonic). */
  #askedMs = Number.POSITIVE_INFINITY;
  /** When the first request after its last answer was sent (monotonic). */
  #requestedMs = Number.POSITIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonicMs'>, roundTrips = new RoundTrips()) {
    this.#roundTrips = roundTrips;
    this.#clock = clock;
  }

  /** Requests avoid depending on a slow replica, but still use it if they need it. Safety never rests on this. */
  get isSlow(): boolean {
    return this.lag.isLagging || this.isStalled;
  }

  /** Unlike a replica that only lags, it may never answer. */
  get isStalled(): boolean {
    // Every write asks, and nearly always ends here.
    if (this.#clock.monotonicMs() - Math.min(this.#askedMs, this.#requestedMs) <= STALLED_MS) return false;
    const limitMs = this.#roundTrips.waitMs(STALLED_MS, STALLED_ROUND_TRIPS);
    return this.silentMs > limitMs || this.unansweredMs > limitMs;
  }

  /** How long it has owed a reply without answering any request. */
  get unansweredMs(): number {
    const ms = Math.max(0, this.#clock.monotonicMs() - this.#requestedMs);
    // Some requests get no reply, such as a prepare request that was released while it waited.
    if (ms <= REQUEST_TIMEOUT_MS_MAX) return ms;
    this.onAnswer();
    return 0;
  }

  /** How long it has owed a reply without sending anything. */
  get silentMs(): number {
    return Math.max(0, this.#clock.monotonicMs() - this.#askedMs);
  }

  /** The replica owes a reply, which is not timed. Any frame counts as one. */
  onAsked(): void {
    if (this.#askedMs === Number.POSITIVE_INFINITY) this.#askedMs = this.#clock.monotonicMs();
  }

  /** The same for a request whose reply is reported with {@link onAnswer} or {@link onReply}. */
  onRequest(): void {
    if (this.#requestedMs === Number.POSITIVE_INFINITY) this.#requestedMs = this.#clock.monotonicMs();
    this.onAsked();
  }

  onAnswer(): void {
    this.#requestedMs = Number.POSITIVE_INFINITY;
  }

  /** Any frame has arrived from the replica. */
  onFrame(): void {
    this.#askedMs = Number.POSITIVE_INFINITY;
  }

  /** @param id 0 if no reply is expected. */
  onSent(id: number, isWrite = false): void {
    if (id !== 0) this.onRequest();
    this.time(id, isWrite);
  }

  /** Times the request, unless another one is being timed. The local replica gets only this call, so it is never stalled. */
  time(id: number, isWrite: boolean): void {
    if (this.#id !== 0 && ++this.#sentSince < REQUESTS_MAX) return;
    this.#id = id;
    this.#isWrite = isWrite;
    this.#sentSince = 0;
    if (id !== 0) this.#sentMs = this.#clock.monotonicMs();
  }

  onReply(id: number): void {
    this.hasReplied = true;
    this.onAnswer();
    if (id !== this.#id || id === 0) return;
    this.#id = 0;
    this.latestMs = this.#clock.monotonicMs() - this.#sentMs;
    this.times.record(this.latestMs);
    this.lag.onSample(this.latestMs, this.#isWrite);
  }

  /** A heartbeat interval has ended. The timed request counts with its age so far, because its reply may take many intervals. */
  endInterval(): void {
    const ageMs = this.#clock.monotonicMs() - this.#sentMs;
    // A request whose reply was lost must not make the replica lag for good.
    if (ageMs > REQUEST_TIMEOUT_MS_MAX) this.#id = 0;
    // A single freeze is no lag, however long it lasts. The replica is avoided as stalled meanwhile.
    if (this.#id !== 0 && !this.isStalled) this.lag.onSample(ageMs, false);
    this.lag.endInterval();
  }

  /** The outstanding replies will never arrive. */
  onLost(): void {
    this.onAnswer();
    this.#id = 0;
    this.latestMs = 0;
  }
}
