/**
 * The node's clock, with its wall time checked against the other members' clocks.
 *
 * A machine that boots in the wrong year would expire every record that has a TTL, and drag the whole cluster's
 * versions to that year. So if a majority of the members agrees on a time more than a day from the local one, this
 * clock returns the majority's time. It advances that time by the monotonic clock until a majority agrees on another.
 * Smaller differences are ignored: wall time affects only expiry and the magnitude of versions.
 */

import type { Clock, Timer } from '../ports/clock.js';
import { CLOCK_LEAP_MS } from '../version/version.js';
import { majorityTime } from './majority-time.js';

/** The members' wall clocks, as far as they are known. */
export interface MemberClocks {
  /** The number of members; 0 until this node is in a cluster. */
  members(): number;
  /** The current wall times of the other members. */
  others(): number[];
}

export class CheckedClock implements Clock {
  readonly #own: Clock;
  readonly #clocks: MemberClocks;
  /** A local wall time outside this range has jumped since the last check. */
  #fromMs = 0;
  #toMs = -1;
  #isTrusted = true;
  /** The last agreed wall time, minus monotonic time. */
  #commonBaseMs = 0;

  constructor(own: Clock, clocks: MemberClocks) {
    this.#own = own;
    this.#clocks = clocks;
  }

  wallMs(): number {
    const ownMs = this.#own.wallMs();
    if (ownMs < this.#fromMs || ownMs > this.#toMs) this.check();
    return this.#isTrusted ? ownMs : this.#commonMs();
  }

  /** The machine's unchecked wall time, which is what heartbeats report. */
  ownWallMs(): number {
    return this.#own.wallMs();
  }

  /** How far the local wall clock is ahead of the agreed time while it is distrusted; otherwise 0. */
  get aheadMs(): number {
    return this.#isTrusted ? 0 : this.#own.wallMs() - this.#commonMs();
  }

  /** The time on which a majority of the members agrees; undefined if there is none. */
  agreedMs(): number | undefined {
    const members = this.#clocks.members();
    return members === 0 ? undefined : majorityTime([this.#own.wallMs(), ...this.#clocks.others()], members);
  }

  /** Compares the local clock with the other members' clocks. */
  check(): void {
    const ownMs = this.#own.wallMs();
    this.#fromMs = ownMs - CLOCK_LEAP_MS;
    this.#toMs = ownMs + CLOCK_LEAP_MS;
    const agreedMs = this.agreedMs();
    if (agreedMs !== undefined) this.#commonBaseMs = agreedMs - this.#own.monotonicMs();
    if (agreedMs !== undefined || !this.#isTrusted)
      this.#isTrusted = Math.abs(ownMs - this.#commonMs()) <= CLOCK_LEAP_MS;
  }

  monotonicMs(): number {
    return this.#own.monotonicMs();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#own.setTimer(delayMs, callback);
  }

  clearTimer(timer: Timer): void {
    this.#own.clearTimer(timer);
  }

  defer(callback: () => void): void {
    this.#own.defer(callback);
  }

  #commonMs(): number {
    return Math.round(this.#commonBaseMs + this.#own.monotonicMs());
  }
}
