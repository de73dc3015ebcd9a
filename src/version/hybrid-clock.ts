/**
 * The hybrid logical clock (Kulkarni et al. 2014) that issues versions.
 *
 * It follows the wall clock when it can, runs ahead of it when messages from other nodes do, and never goes back. So
 * that a restart never issues a time again, it issues only times below a bound that is already durable: `persist` is
 * asked to store a new bound well before the old one is reached, and a restarted clock begins at the stored bound.
 *
 * Since it never goes back, one clock in a wrong year could carry it there for good, and with it every node that hears of it. So it
 * walks with the wall clock, but leaps with it only where others agree on the time, and follows no message that is more than a day ahead
 * of that. Only a stored record from there takes it along, because whatever is to replace it has to be higher.
 */
import type { Clock } from '../ports/clock.js';
import { CLOCK_LEAP_MS, COUNTER_LIMIT, packTime, timeToWallMs, VERSION_TIME_MAX } from './version.js';

/** How far ahead of use the durable bound is put, in packed time (20 s). */
const RESERVE = 20_000 * COUNTER_LIMIT;

/** A new bound is stored when less than this is left (10 s). */
const RESERVE_LOW = 10_000 * COUNTER_LIMIT;

/** Past this no time is issued or believed (2089), so that every bound is still a safe integer. */
const TIME_MAX = VERSION_TIME_MAX - RESERVE;

/** How far it goes on the word of one clock, in packed time. */
const LEAP = CLOCK_LEAP_MS * COUNTER_LIMIT;

/** What is stored from later than this is not replaced: there would be no times left for anything else. */
const REPLACED_MAX = TIME_MAX - LEAP;

/** How far a client's stamp may move the clock ahead of the wall clock, in packed time (5 s). */
const STAMP_AHEAD_MAX = 5000 * COUNTER_LIMIT;

/** Both components of the clock at one moment, as packed times. */
export interface ClockReading {
  /** The wall clock, as far as this clock follows it. */
  readonly physical: number;
  /** At least every time issued or observed. */
  readonly logical: number;
}

export interface HybridClockOptions {
  readonly clock: Clock;
  /** The wall time that most members agree on, if they do. Asked only when the own one is more than a day ahead. */
  readonly agreedMs: () => number | undefined;
  /** The bound read from storage at start; 0 for a new node. */
  readonly storedBound: number;
  /**
   * Stores a bound durably (synced), then calls back; with an error if it could not. May be called again before that:
   * what is stored is then stored, and answered, in the order of the calls.
   */
  readonly persist: (bound: number, done: (error: Error | undefined) => void) => void;
}

export class HybridClock {
  readonly #clock: Clock;
  readonly #agreedMs: HybridClockOptions['agreedMs'];
  readonly #persist: HybridClockOptions['persist'];
  #time: number;
  /** What others speak of is believed up to here. */
  #believedUpTo = 0;
  #refused = 0;
  #durableBound: number;
  #askedBound: number;

  constructor(options: HybridClockOptions) {
    this.#clock = options.clock;
    this.#agreedMs = options.agreedMs;
    this.#persist = options.persist;
    // Nothing below the stored bound may be issued: the last run may have used all of it.
    this.#time = options.storedBound;
    this.#durableBound = options.storedBound;
    this.#askedBound = options.storedBound;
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
   * Takes a new time: above every earlier one of this node, above everything observed, and above `atLeast`.
   * @returns 0 when the durable bound is not far enough yet; a new one has been asked for then, and the caller
   *   answers `CLOCK_NOT_READY`. Also 0 when the time would be one that cannot be real.
   */
  issue(atLeast: number): number {
    const own = this.current();
    const time = Math.max(own, atLeast) + 1;
    if (time > REPLACED_MAX && (time > TIME_MAX || atLeast > own)) return 0;
    if (time + RESERVE_LOW > this.#askedBound) this.#reserve(time);
    if (time >= this.#durableBound) return 0;
    this.#time = time;
    return time;
  }

  /** Advances past a time that another node speaks of, unless that one cannot be right. */
  observe(time: number): void {
    if (!(time > this.#time)) return;
    if (time > this.#believedUpTo) {
      this.#refused++;
      return;
    }
    this.#time = time;
    if (time + RESERVE_LOW > this.#askedBound) this.#reserve(time);
  }

  /** Stores a new bound if the present one is near. Called on a timer, so that idle nodes are ready too. */
  tick(): void {
    this.#believedUpTo = Math.min(packTime(this.#clock.wallMs()) + LEAP, TIME_MAX);
    if (this.current() + RESERVE_LOW > this.#askedBound) this.#reserve();
  }

  /** True once a version can be issued. */
  get ready(): boolean {
    return this.current() + 1 < this.#durableBound;
  }

  /** How far it is ahead of the wall clock, in milliseconds; negative while it may not leap to it. */
  get aheadMs(): number {
    return timeToWallMs(this.current()) - Math.floor(this.#clock.wallMs());
  }

  /** How many times of others it has not followed. */
  get refused(): number {
    return this.#refused;
  }

  /**
   * The node stops: nothing is issued any more.
   * @returns the bound to store last. The next run begins there, and not up to 20 s later, which all members would follow.
   */
  close(): number {
    this.#durableBound = 0;
    this.#askedBound = Number.POSITIVE_INFINITY;
    return this.current();
  }

  /** The stored bound may be gone: nothing is issued before another one is there. */
  onBoundLost(): void {
    this.#durableBound = 0;
    this.#reserve();
  }

  #reserve(time = this.current()): void {
    const bound = Math.min(Math.max(time, this.#askedBound) + RESERVE, VERSION_TIME_MAX);
    this.#askedBound = bound;
    this.#persist(bound, (error) => {
      if (this.#askedBound === Number.POSITIVE_INFINITY) return; // It was closed meanwhile.
      if (error === undefined) this.#durableBound = Math.max(this.#durableBound, bound);
      // Forget that we asked, so that the next tick tries again.
      else if (this.#askedBound === bound) this.#askedBound = this.#durableBound;
    });
  }
}
