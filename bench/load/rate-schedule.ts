/**
 * The schedule of an open loop: operation i starts at `startMs + i / rate`, regardless of earlier ones. Latency from that time
 * includes the wait behind a stall, which a closed loop misses ("coordinated omission", Gil Tene).
 */
export class RateSchedule {
  readonly #startMs: number;
  readonly #intervalMs: number;
  #taken = 0;
  #nextMs: number;

  /** @param ratePerSecond operations per second, above 0. */
  constructor(ratePerSecond: number, startMs: number) {
    this.#startMs = startMs;
    this.#intervalMs = 1000 / ratePerSecond;
    this.#nextMs = startMs;
  }

  /** The scheduled start of the next operation. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /** Consumes the next operation, and returns its scheduled start. */
  take(): number {
    const intendedMs = this.#nextMs;
    this.#taken++;
    // Computed from the index, because rounding errors would accumulate over millions of additions.
    this.#nextMs = this.#startMs + this.#taken * this.#intervalMs;
    return intendedMs;
  }

  /** How many operations are due at `nowMs` and not taken. */
  overdue(nowMs: number): number {
    if (nowMs < this.#nextMs) return 0;
    return Math.floor((nowMs - this.#nextMs) / this.#intervalMs) + 1;
  }
}
