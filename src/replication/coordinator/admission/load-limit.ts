/**
 * Decides whether the node can finish one more request in time. Reads and writes have separate limits,
 * because a slow disk delays only writes.
 *
 * The limit turns on after two consecutive windows in which even the fastest request was slow, and off after a second
 * without such a window or a refusal. While it is on, the node admits as many requests as it can finish, at its recent
 * rate, in a quarter of their timeout. The others wait, or fail at once and definitely. Without the limit, all requests
 * would queue until each timed out.
 *
 * A few slow successes do not turn it on: their rate shows the demand, and not what the node could finish.
 *
 * The minimum latency distinguishes a standing queue from a burst (CoDel: Nichols and Jacobson 2012).
 */

import { FLOAT_ZERO } from '../../../base/float-zero.ts';
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../../base/limits.ts';
import { RoundTrips } from '../../round-trips.ts';

/** A minimum latency above this indicates a standing queue. */
const STANDING_MS = REQUEST_TIMEOUT_MS_DEFAULT / 8;
const STANDING_ROUND_TRIPS = 4;
/** The rest of the timeout is left for queues that this node cannot see. */
const SHARE_OF_TIMEOUT = 1 / 4;
/** With a share below the latency of an idle cluster, the limit would keep shrinking. */
const SHARE_ROUND_TRIPS = 5;
const WINDOW_MS = 100;
/**
 * The completion rate is averaged over about this long, because replies come in bursts, especially on a shared core.
 */
const RATE_OVER_MS = 500;
/** Load comes in waves, so the limit stays on for this long after the last sign of overload. */
const CALM_MS = 1000;
/** This many concurrent requests are always admitted, so that the rate can still be measured. */
const ADMITTED_MIN = 16;
/** Before the limit is on, clients that can wait start only this many, unless the rate allows more. A burst on cold code would time out. */
const BURST_MAX = 2048;

export class LoadLimit {
  /** Admitted beyond the limit. A large transaction bounds its own steps, which would otherwise take every place for minutes. */
  headroom = 0;
  /** Requests time out, and none has succeeded for a whole timeout. Waiting would not help. */
  #failingUntilMs = FLOAT_ZERO;
  #succeededAtMs = FLOAT_ZERO;
  readonly #roundTrips: RoundTrips;
  #limitedUntilMs = FLOAT_ZERO;
  #active = 0;
  #completedPerMs = FLOAT_ZERO;
  /** Whether the previous window had a standing queue. */
  #hadStandingQueue = false;

  // The current window.
  #sinceMs = 0;
  #hasRefused = false;
  #completed = 0;
  #activeMax = 0;
  /** A slow request failed. If none succeeded in the window, that counts as a standing queue. */
  #isStalled = false;
  #fastestMs = Number.POSITIVE_INFINITY;

  constructor(roundTrips = new RoundTrips()) {
    this.#roundTrips = roundTrips;
  }

  /**
   * Whether one more request can finish in time.
   * @param timeoutMs the request's whole timeout.
   * @param waitedMs how much of it has passed.
   * @param factor multiplies the limit.
   */
  admits(nowMs: number, timeoutMs: number, waitedMs: number, factor = 1): boolean {
    // With nothing in flight, there is no queue to wait in.
    const isFree = !this.isOn(nowMs) || this.#active === 0;
    const mayStart = isFree ? waitedMs < timeoutMs : this.#hasRoom(timeoutMs, waitedMs, factor);
    if (!mayStart) this.#hasRefused = true;
    return mayStart;
  }

  isOn(nowMs: number): boolean {
    return nowMs < this.#limitedUntilMs;
  }

  /** Whether a request with the default timeout would be refused now, for callers that prefer to apply backpressure. */
  refuses(nowMs: number): boolean {
    return this.isOn(nowMs) && !this.admits(nowMs, this.#roundTrips.requestTimeoutMs, 0);
  }

  /** Whether a client that can wait should do so. */
  isCrowded(nowMs: number): boolean {
    if (this.isFailing(nowMs)) return false;
    if (this.#active < BURST_MAX || this.isOn(nowMs)) return this.refuses(nowMs);
    return !this.#hasRoom(this.#roundTrips.requestTimeoutMs, 0, 1);
  }

  /** The end of the last window in which a request succeeded. */
  get succeededAtMs(): number {
    return this.#succeededAtMs;
  }

  isFailing(nowMs: number): boolean {
    return nowMs < this.#failingUntilMs;
  }

  /** Whether requests are slow, and numerous enough to be the cause. */
  isQueueing(nowMs: number): boolean {
    return this.isOn(nowMs) && this.#active >= ADMITTED_MIN;
  }

  #isSlow(elapsedMs: number): boolean {
    return elapsedMs > this.#roundTrips.waitMs(STANDING_MS, STANDING_ROUND_TRIPS);
  }

  #hasRoom(timeoutMs: number, waitedMs: number, factor: number): boolean {
    const shareMs = this.#roundTrips.waitMs(timeoutMs * SHARE_OF_TIMEOUT, SHARE_ROUND_TRIPS);
    const leftMs = Math.min(shareMs, timeoutMs) - waitedMs;
    return (
      leftMs > 0 &&
      this.#active - this.headroom < factor * Math.max(ADMITTED_MIN, this.#completedPerMs * leftMs)
    );
  }

  onBegin(): void {
    this.#active++;
  }

  onEnd(elapsedMs: number, hasSucceeded: boolean): void {
    if (this.#active > this.#activeMax) this.#activeMax = this.#active;
    this.#active--;
    if (hasSucceeded) {
      this.#completed++;
      if (elapsedMs < this.#fastestMs) this.#fastestMs = elapsedMs;
    } else if (this.#isSlow(elapsedMs)) this.#isStalled = true;
  }

  /** Called every few milliseconds while requests are in flight. */
  onSweep(nowMs: number): void {
    const elapsedMs = nowMs - this.#sinceMs;
    if (elapsedMs < WINDOW_MS) return;
    if (this.#completed > 0 || this.#isStalled) {
      const weight = Math.min(1, elapsedMs / RATE_OVER_MS);
      this.#completedPerMs += (this.#completed / elapsedMs - this.#completedPerMs) * weight;
      const isLimited = this.isOn(nowMs);
      const mayBeLoad = isLimited || this.#isStalled || this.#activeMax >= ADMITTED_MIN;
      const isStanding = mayBeLoad && this.#isSlow(this.#fastestMs);
      if (isLimited ? isStanding || this.#hasRefused : isStanding && this.#hadStandingQueue)
        this.#limitedUntilMs = nowMs + CALM_MS;
      this.#hadStandingQueue = isStanding;
      if (this.#completed > 0) this.#succeededAtMs = nowMs;
      const isFailing = nowMs - this.#succeededAtMs >= this.#roundTrips.requestTimeoutMs;
      this.#failingUntilMs = isFailing ? this.#limitedUntilMs : 0;
    }
    this.#sinceMs = nowMs;
    this.#completed = 0;
    this.#activeMax = 0;
    this.#isStalled = false;
    this.#hasRefused = false;
    this.#fastestMs = Number.POSITIVE_INFINITY;
  }
}
