/**
 * Samples the hybrid clock, to tell which version time it showed a fixed interval ago by the monotonic clock.
 * Subtracting the interval from the current time is not enough: after a wall clock has jumped ahead, version time
 * stalls until real time catches up.
 */
import { COUNTER_LIMIT } from '../../version/version.ts';

const SAMPLES_PER_INTERVAL = 16;

interface Sample {
  readonly atMs: number;
  readonly time: number;
}

export class VersionTimeHistory {
  readonly #intervalMs: number;
  readonly #samples: Sample[] = [];

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** @param time the current version time. */
  sample(nowMs: number, time: number): void {
    const samples = this.#samples;
    if (nowMs < (samples.at(-1)?.atMs ?? -Infinity) + this.#intervalMs / SAMPLES_PER_INTERVAL) return;
    samples.push({ atMs: nowMs, time });
    // Of the samples that are old enough, keep only the newest.
    while (samples.length > 1 && samples[1]!.atMs <= nowMs - this.#intervalMs) samples.shift();
  }

  /**
   * The version time of one interval ago: the sample, or the current time minus the interval, whichever is later.
   * @param time the current version time.
   */
  timeAgo(nowMs: number, time: number): number {
    const oldest = this.#samples[0];
    const sampled = oldest !== undefined && oldest.atMs <= nowMs - this.#intervalMs ? oldest.time : 0;
    return Math.max(sampled, Math.floor(time - this.#intervalMs * COUNTER_LIMIT));
  }
}
