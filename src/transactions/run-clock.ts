/** The time that a transaction's function sees. */
import type { RoundTrips } from '../replication/round-trips.ts';

const SAME_TIME_MS_MAX = 250;
/** Enough to lock the missing keys. */
const SAME_TIME_ROUND_TRIPS = 4;

/** A rerun with more keys keeps the time of the void run, which may be part of their names, unless that is too old. */
export class RunClock {
  readonly #roundTrips: RoundTrips;
  #lastMs = 0;
  #isKept = false;

  constructor(roundTrips: RoundTrips) {
    this.#roundTrips = roundTrips;
  }

  /** The time of the next run. */
  next(wallMs: number): number {
    const ageMs = Math.abs(wallMs - this.#lastMs);
    if (!this.#isKept || ageMs >= this.#roundTrips.waitMs(SAME_TIME_MS_MAX, SAME_TIME_ROUND_TRIPS))
      this.#lastMs = wallMs;
    this.#isKept = false;
    return this.#lastMs;
  }

  /** The last run was void. */
  keep(): void {
    this.#isKept = true;
  }
}
