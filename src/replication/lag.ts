/**
 * Detects a member that *lags*: it answers, but for seconds much later than both its distance and the other members explain
 * (`src/docs/quorums.md`). The cause may be its disk, its CPU or its link.
 *
 * The verdict is relative. If all members are late, the cause is this node or the load, and avoiding one of them would gain nothing.
 * It also needs several heartbeat intervals, because a single pause must not cost every write a second round. Safety never rests on it.
 */
import { FLOAT_ZERO } from '../base/float-zero.ts';

/** A reply is late only after this time plus {@link LATE_ROUND_TRIPS} of its own link. */
const LATE_MS = 20;
const LATE_ROUND_TRIPS = 2;
/** It must also take this multiple of the other members' time, so that two rounds with them are clearly quicker than one with it. */
export const LATE_FACTOR = 4;
const LATE_INTERVALS_MIN = 3;
/** Late intervals are forgotten after this long without another. */
export const LAG_MEMORY_MS = 5000;

export class Lag {
  isLagging = false;
  /** The typical reply time in the last interval that had a sample; undefined before the first. */
  typicalMs: number | undefined;
  #sumMs = FLOAT_ZERO;
  #sumOfSquares = FLOAT_ZERO;
  #hasWrite = false;
  /** The same for the interval that has just ended. */
  #ended: 'empty' | 'reads' | 'writes' = 'empty';
  #lateIntervals = 0;
  #lateAtMs = 0;

  /** Whether a late interval is remembered. The link then samples more often, because reads soon avoid a late member. */
  get needsSamples(): boolean {
    return this.#lateIntervals > 0;
  }

  onSample(ms: number, isWrite: boolean): void {
    this.#sumMs += ms;
    this.#sumOfSquares += ms * ms;
    if (isWrite) this.#hasWrite = true;
  }

  /** Weights each sample by its duration. Otherwise quick reads from the cache would hide the writes to a slow disk. */
  endInterval(): void {
    if (this.#sumMs === 0) this.#ended = 'empty';
    else {
      this.#ended = this.#hasWrite ? 'writes' : 'reads';
      this.typicalMs = this.#sumOfSquares / this.#sumMs;
    }
    this.#sumMs = this.#sumOfSquares = 0;
    this.#hasWrite = false;
  }

  /**
   * Judges the interval that has just ended.
   * @param othersMs the typical reply time of the other members.
   * @returns whether the interval was late.
   */
  judge(nowMs: number, roundTripMs: number, othersMs: number): boolean {
    const limitMs = Math.max(LATE_MS + LATE_ROUND_TRIPS * roundTripMs, LATE_FACTOR * othersMs);
    const isLate = this.#ended !== 'empty' && this.typicalMs! > limitMs;
    if (isLate) {
      this.#lateIntervals++;
      this.#lateAtMs = nowMs;
    } else if (nowMs - this.#lateAtMs > LAG_MEMORY_MS) this.#lateIntervals = 0;
    // Only a prompt write shows that the disk works too.
    else if (this.#ended === 'writes' && !this.isLagging) this.#lateIntervals = 0;
    this.isLagging = this.#lateIntervals >= LATE_INTERVALS_MIN;
    return isLate;
  }

  /** Another node has found that the member lags. */
  onReported(nowMs: number): void {
    this.#lateIntervals = LATE_INTERVALS_MIN;
    this.#lateAtMs = nowMs;
    this.isLagging = true;
  }
}
