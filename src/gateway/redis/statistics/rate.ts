/** Shorter intervals are too noisy to measure a rate. */
const WINDOW_MS = 100;

/** The rate of a counter between two queries. It is computed on demand, so an unmonitored node needs no timer. */
export class Rate {
  #perSecond = 0;
  #sinceMs = 0;
  #sinceCount = 0;

  /**
   * The increase per second since the last measurement, or the previous rate if that was too recent.
   * @param count the counter's current value. A decrease is treated as a reset to 0.
   * @param nowMs monotonic.
   */
  of(count: number, nowMs: number): number {
    const elapsedMs = nowMs - this.#sinceMs;
    if (elapsedMs < WINDOW_MS) return this.#perSecond;
    const grown = count < this.#sinceCount ? count : count - this.#sinceCount;
    this.#perSecond = (grown * 1000) / elapsedMs;
    this.#sinceMs = nowMs;
    this.#sinceCount = count;
    return this.#perSecond;
  }
}
