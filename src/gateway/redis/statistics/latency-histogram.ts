/**
 * A latency histogram with power-of-two buckets: bucket i counts durations in (2^(i−1), 2^i] microseconds. This is
 * precise enough for diagnosis, and costs one small array per command.
 */

/** The last bucket counts everything over 2^30 microseconds, about 18 minutes. */
const BUCKETS = 32;

export class LatencyHistogram {
  /** Doubles count exactly up to 2^53, and incrementing them does not allocate. */
  readonly #counts = new Float64Array(BUCKETS);
  #total = 0;

  get total(): number {
    return this.#total;
  }

  record(elapsedMs: number): void {
    const us = Math.ceil(elapsedMs * 1000);
    const bucket = us <= 1 ? 0 : Math.min(BUCKETS - 1, 32 - Math.clz32(us - 1));
    this.#counts[bucket]!++;
    this.#total++;
  }

  /** For each non-empty bucket, its upper bound in microseconds and the cumulative count. */
  cumulative(): [boundUs: number, count: number][] {
    const rows: [number, number][] = [];
    let sum = 0;
    for (let i = 0; i < BUCKETS; i++) {
      if (this.#counts[i] === 0) continue;
      sum += this.#counts[i]!;
      rows.push([2 ** i, sum]);
    }
    return rows;
  }

  /** The upper bound in microseconds of the bucket that contains the percentile, or 0 if the histogram is empty. */
  percentileUs(percent: number): number {
    const rank = Math.ceil((this.#total * percent) / 100);
    return this.cumulative().find(([, count]) => count >= rank)?.[0] ?? 0;
  }
}
