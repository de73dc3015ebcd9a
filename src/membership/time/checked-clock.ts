/**
 * The node's clock, whose wall time is the cluster time (`cluster-time.ts`). That is the machine's own time while a majority of the members
 * agrees with it. See `src/docs/time.md`.
 */

import type { Clock, ClusterClock, Timer } from '../../ports/clock.ts';
import { CLOCK_LEAP_MS } from '../../version/version.ts';
import { majority } from '../config/cluster-config.ts';
import {
  CLOCK_TOLERANCE_MS,
  type ClockReading,
  type ClockVerdict,
  type ClusterTime,
  clusterTime,
  estimateOf,
} from './cluster-time.ts';
import { majorityTime } from './majority-time.ts';

/** A step of the wall clock against the monotonic one that is checked at once, instead of at the next heartbeat. */
const STEP_MS_MIN = 100;
/** A longer step forward may be a suspension of the machine, during which the monotonic clock stood still. */
const SUSPENSION_MS_MIN = 700;
/** How long the node then waits for new readings. */
const REMEASURE_MS_MAX = 2000;

/** The other members' wall clocks. */
export interface MemberClocks {
  /** The number of members; 0 until this node is in a cluster. */
  members(): number;
  readings(): ClockReading[];
  /** Whether a first measurement of some member is about to arrive. */
  isMeasuring(): boolean;
  /** Turns all readings into lower bounds, and asks for new ones. */
  measureAgain(): void;
}

export class CheckedClock implements ClusterClock {
  readonly #own: Clock;
  readonly #clocks: MemberClocks;
  #basis: ClusterTime['basis'] = 'unknown';
  /** The last own wall time that was tested for a step. */
  #testedMs: number;
  /** The own wall time minus the monotonic time, at the last check. */
  #ownBaseMs: number;
  /** The agreed time minus the monotonic time. */
  #agreedBaseMs: number | undefined;
  /** The earliest cluster time minus the own wall time. */
  #correctionMs = 0;
  #doubtMs = 0;
  /** Defined while the node waits for readings after a possible suspension (monotonic). */
  #remeasureUntilMs: number | undefined;

  constructor(own: Clock, clocks: MemberClocks) {
    this.#own = own;
    this.#clocks = clocks;
    this.#testedMs = own.wallMs();
    this.#ownBaseMs = this.#testedMs - own.monotonicMs();
  }

  wallMs(): number {
    return this.ownWallMs() + this.#correctionMs;
  }

  get doubtMs(): number {
    return this.#doubtMs;
  }

  /** The machine's wall time, which is what heartbeats report. Reading it reacts to a step. */
  ownWallMs(): number {
    const ownMs = this.#own.wallMs();
    if (ownMs === this.#testedMs) return ownMs;
    this.#testedMs = ownMs;
    if (Math.abs(this.#stepMs(ownMs)) > STEP_MS_MIN) this.check();
    return ownMs;
  }

  /** A time that has certainly passed, for work that no client waits for; undefined while too few clocks have been heard. */
  passedMs(): number | undefined {
    const nowMs = this.wallMs();
    return this.#basis === 'unknown' ? undefined : nowMs;
  }

  /** The time that versions follow. They need no right time, only a plausible one. */
  plausibleMs(): number {
    const ownMs = this.ownWallMs();
    const isWild = this.#doubtMs === 0 && Math.abs(this.#correctionMs) > CLOCK_LEAP_MS;
    return isWild ? ownMs + this.#correctionMs : ownMs;
  }

  /** The time on which a majority of the members agrees to within a day; undefined if there is none. */
  majorityMs(): number | undefined {
    const members = this.#clocks.members();
    const others = this.#clocks.readings().map(estimateOf);
    return members === 0 ? undefined : majorityTime([this.#own.wallMs(), ...others], members);
  }

  /** How far the machine's clock is ahead of the agreed time while the node does not use it; otherwise 0. */
  get aheadMs(): number {
    return this.verdict() === 'wrong' ? -this.#correctionMs : 0;
  }

  /** Undefined without an agreed time. */
  verdict(): ClockVerdict | undefined {
    this.ownWallMs();
    if (this.#basis !== 'agreed') return undefined;
    return this.#correctionMs === 0 ? 'right' : 'wrong';
  }

  /** Whether the time is in doubt, and readings that may end the doubt are on their way. Clients wait meanwhile. */
  get isSettling(): boolean {
    this.ownWallMs();
    return this.#remeasureUntilMs !== undefined || (this.#basis !== 'agreed' && this.#clocks.isMeasuring());
  }

  /** Derives the cluster time from the current readings. */
  check(): void {
    const [ownMs, nowMs, members] = [this.#own.wallMs(), this.#own.monotonicMs(), this.#clocks.members()];
    if (members > 1 && this.#stepMs(ownMs) > SUSPENSION_MS_MIN) {
      this.#remeasureUntilMs = nowMs + REMEASURE_MS_MAX;
      this.#clocks.measureAgain();
    }
    this.#ownBaseMs = ownMs - nowMs;
    const peers = this.#clocks.readings();
    const carriedMs = this.#agreedBaseMs === undefined ? undefined : this.#agreedBaseMs + nowMs;
    const { basis, earliestMs, latestMs }: ClusterTime =
      members === 0
        ? { basis: 'unknown', earliestMs: ownMs, latestMs: ownMs }
        : clusterTime({ members, ownMs, peers, carriedMs });
    const isNear = Math.max(ownMs - earliestMs, latestMs - ownMs) <= CLOCK_TOLERANCE_MS;
    this.#basis = basis;
    this.#agreedBaseMs = basis === 'agreed' ? earliestMs - nowMs : undefined;
    this.#correctionMs = isNear ? 0 : Math.round(earliestMs - ownMs);
    this.#doubtMs = isNear ? 0 : Math.round(latestMs - earliestMs);
    const measured = 1 + peers.filter(({ highMs }) => highMs !== undefined).length;
    if (measured >= majority(members) || nowMs >= (this.#remeasureUntilMs ?? 0))
      this.#remeasureUntilMs = undefined;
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

  #stepMs(ownMs: number): number {
    return ownMs - this.#own.monotonicMs() - this.#ownBaseMs;
  }
}
