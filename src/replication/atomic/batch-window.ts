/**
 * Backpressure for atomic operations: decides whether another batch may start. A small request can move a large record several times, so
 * batches that all start at once would share the network until each of them times out.
 *
 * A batch counts with the size of its record; until that is known, with the size of recent records. Like a congestion window, the limit
 * grows while batches are fast, shrinks while they are slow, and starts over after an idle period.
 */
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../base/limits.ts';
import type { RoundTrips } from '../round-trips.ts';

const MIB = 1024 * 1024;
const LIMIT_MIN = 2 * MIB;
const LIMIT_MAX = 32 * MIB;
const FAST_MS = REQUEST_TIMEOUT_MS_DEFAULT / 8;
const FAST_ROUND_TRIPS = 4;
/** Assumed after an idle period, so that the first records can correct the estimate before many batches run. */
const UNKNOWN_RECORD_BYTES = MIB / 8;
const IDLE_MS = 1000;
const IDLE_ROUND_TRIPS = 8;
/** The estimate rises at once, and falls by this factor with each finished batch. */
const DECAY = 7 / 8;

export class BatchWindow {
  readonly #roundTrips: RoundTrips;
  #bytes = 0;
  #limit = LIMIT_MIN;
  #expectedBytes = UNKNOWN_RECORD_BYTES;
  #lastStartMs = Number.NEGATIVE_INFINITY;

  constructor(roundTrips: RoundTrips) {
    this.#roundTrips = roundTrips;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#limit;
  }

  /** @returns the size charged to the new batch. */
  onStart(nowMs: number): number {
    if (nowMs - this.#lastStartMs > this.#roundTrips.waitMs(IDLE_MS, IDLE_ROUND_TRIPS)) {
      this.#limit = LIMIT_MIN;
      this.#expectedBytes = Math.max(this.#expectedBytes, UNKNOWN_RECORD_BYTES);
    }
    this.#lastStartMs = nowMs;
    this.#bytes += this.#expectedBytes;
    return this.#expectedBytes;
  }

  /** A batch that was charged `before` has learned the size of its record. */
  onResize(before: number, bytes: number): void {
    this.#bytes += bytes - before;
    this.#expectedBytes = Math.max(this.#expectedBytes, bytes);
  }

  onEnd(bytes: number, elapsedMs: number): void {
    if (elapsedMs > this.#roundTrips.waitMs(FAST_MS, FAST_ROUND_TRIPS))
      this.#limit = Math.max(LIMIT_MIN, this.#limit - bytes);
    else if (this.isFull) this.#limit = Math.min(LIMIT_MAX, this.#limit + bytes);
    this.#bytes -= bytes;
    this.#expectedBytes = Math.floor(this.#expectedBytes * DECAY);
  }
}
