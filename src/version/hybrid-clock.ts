/**
 * The hybrid logical clock (Kulkarni et al. 2014) that issues versions.
 *
 * It follows the wall clock, runs ahead of it when messages from other nodes do, and never goes back. A restart must
 * not reissue a time, so the clock issues only times below a bound that is already durable. It asks `persist` to store
 * a new bound well before it reaches the old one, and a restarted clock starts at the stored bound.
 *
 * Because the clock never goes back, one wall clock set to the wrong year could move it there permanently, and every
 * peer with it. So it follows a wall-clock jump of more than a day only as far as the time that a majority agrees on,
 * and it ignores times in messages that are more than a day ahead. The only exception is a stored record with such a
 * version, because the write that replaces the record needs a higher one.
 */
import type { Clock } from '../ports/clock.ts';
import {
  CLOCK_LEAP_MS,
  COUNTER_LIMIT,
  packTime,
  STAMP_AHEAD_MAX,
  timeToWallMs,
  VERSION_TIME_MAX,
} from './version.ts';

/** How far the durable bound is set ahead of the clock, in packed time (20 s). */
const RESERVE = 20_000 * COUNTER_LIMIT;

/** A new bound is stored when less than this is left (10 s). */
const RESERVE_LOW = 10_000 * COUNTER_LIMIT;

/** A disk that takes longer to store a bound counts as failed, and requests stop waiting for it. */
const BOUND_WAIT_MS = 1000;

/** No time above this (in 2089) is issued or observed, so that every bound is a safe integer. */
const TIME_MAX = VERSION_TIME_MAX - RESERVE;

/** The largest jump accepted from a single clock, in packed time. */
const LEAP = CLOCK_LEAP_MS * COUNTER_LIMIT;

/** A record with a higher time cannot be replaced, because doing so would exhaust the remaining times. */
const REPLACED_MAX = TIME_MAX - LEAP;

/** Both components of the clock at one moment, as packed times. */
export interface ClockReading {
  /** The wall clock, as far as this clock follows it. */
  readonly physical: number;
  /** At least every time issued or observed. */
  readonly logical: number;
}

export interface HybridClockOptions {
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  /**
   * The wall time that a majority agrees on, if any. Consulted only when the local wall clock jumps more than a day
   * ahead.
   */
  readonly agreedMs: () => number | undefined;
  /** The bound read from storage at start; 0 for a new node. */
  readonly storedBound: number;
  /** Stores a bound with an fsync, then calls `done`. Calls may overlap, and must be applied and completed in order. */
  readonly persist: (bound: number, done: (error: Error | undefined) => void) => void;
}

export class HybridClock {
  readonly #clock: HybridClockOptions['clock'];
  readonly #agreedMs: HybridClockOptions['agreedMs'];
  readonly #persist: HybridClockOptions['persist'];
  #time: number;
  /** The highest time that {@link observe} accepts from a peer. */
  #observableMax = 0;
  #refused = 0;
  #durableBound: number;
  #requestedBound: number;
  /** Since when a requested bound has been missing, also across failed attempts (monotonic). */
  #requestedAtMs: number | undefined;

  constructor(options: HybridClockOptions) {
    this.#clock = options.clock;
    this.#agreedMs = options.agreedMs;
    this.#persist = options.persist;
    // The previous run may have issued any time below the stored bound.
    this.#time = options.storedBound;
    this.#durableBound = options.storedBound;
    this.#requestedBound = options.storedBound;
    this.tick();
  }

  /** The current packed time, for messages: at least everything issued and everything observed. */
  current(): number {
    const wall = packTime(this.#clock.wallMs());
    if (wall > this.#time) this.#time = wall <= this.#time + LEAP ? wall : this.#leapTowards(wall);
    return this.#time;
  }

  read(): ClockReading {
    const logical = this.current();
    return { physical: Math.min(packTime(this.#clock.wallMs()), logical), logical };
  }

  /** Whether a time may be issued above this stamp. The bound is on the wall clock, so that repeated stamps cannot add up. */
  admitsStamp(stamp: number): boolean {
    return (
      stamp <= this.#time + 1 || stamp <= Math.max(this.read().physical + STAMP_AHEAD_MAX, this.#time + 1)
    );
  }

  #leapTowards(wall: number): number {
    const agreed = packTime(this.#agreedMs() ?? 0);
    return Math.max(this.#time, Math.min(wall, agreed, TIME_MAX));
  }

  /**
   * Issues a time above `atLeast` and above every time that this node has issued or observed.
   * @returns 0 if the durable bound is too low. A new bound has then been requested; see {@link expectsBound}.
   *   Also 0 if the time would be too close to the end of the range.
   */
  issue(atLeast: number): number {
    const own = this.current();
    const time = Math.max(own, atLeast) + 1;
    if (time > REPLACED_MAX && (time > TIME_MAX || atLeast > own)) return 0;
    if (time + RESERVE_LOW > this.#requestedBound) this.#reserve(time);
    if (time >= this.#durableBound) return 0;
    this.#time = time;
    return time;
  }

  /** Advances to a time received from a peer, unless that time is implausibly far ahead. */
  observe(time: number): void {
    if (!(time > this.#time)) return;
    if (time > this.#observableMax) {
      this.#refused++;
      return;
    }
    this.#time = time;
    if (time + RESERVE_LOW > this.#requestedBound) this.#reserve(time);
  }

  /** Whether every time that is issued from now on exceeds `time`, also after a crash. */
  isDurablyPast(time: number): boolean {
    return time <= this.#time && time < this.#durableBound;
  }

  /** Stores a new bound if the current one is near. Called on a timer, so that an idle node stays ready. */
  tick(): void {
    this.#observableMax = Math.min(packTime(this.#clock.wallMs()) + LEAP, TIME_MAX);
    if (this.current() + RESERVE_LOW > this.#requestedBound) this.#reserve();
  }

  /** True once a version can be issued. */
  get ready(): boolean {
    return this.current() + 1 < this.#durableBound;
  }

  /** Whether a new bound should soon be durable, so that a refused caller had better wait than fail. */
  get expectsBound(): boolean {
    return (
      this.#requestedAtMs !== undefined && this.#clock.monotonicMs() - this.#requestedAtMs < BOUND_WAIT_MS
    );
  }

  /**
   * How far this clock is ahead of the wall clock, in milliseconds. Negative while it refuses to follow a wall-clock
   * jump.
   */
  get aheadMs(): number {
    return this.leadMs(this.current());
  }

  /** How far a time is ahead of the wall clock, in milliseconds. */
  leadMs(time: number): number {
    return timeToWallMs(time) - Math.floor(this.#clock.wallMs());
  }

  /** The number of peer times that {@link observe} has ignored. */
  get refused(): number {
    return this.#refused;
  }

  /**
   * Stops issuing times, at shutdown.
   * @returns the final bound to store. Without it the next run would start up to 20 s ahead, and all members would
   *   follow.
   */
  close(): number {
    this.#durableBound = 0;
    this.#requestedBound = Number.POSITIVE_INFINITY;
    return this.current();
  }

  /** The stored bound may have been lost. Stops issuing times until a new bound is durable. */
  onBoundLost(): void {
    this.#durableBound = 0;
    this.#reserve();
  }

  #reserve(time = this.current()): void {
    const bound = Math.min(Math.max(time, this.#requestedBound) + RESERVE, VERSION_TIME_MAX);
    this.#requestedBound = bound;
    this.#requestedAtMs ??= this.#clock.monotonicMs();
    this.#persist(bound, (error) => {
      if (this.#requestedBound === Number.POSITIVE_INFINITY) return; // Closed in the meantime.
      if (error === undefined) this.#durableBound = Math.max(this.#durableBound, bound);
      if (this.#requestedBound !== bound) return;
      if (error === undefined) this.#requestedAtMs = undefined;
      // Forget the failed request, so that the next tick retries.
      else this.#requestedBound = this.#durableBound;
    });
  }
}
