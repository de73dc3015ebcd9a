/**
 * The share of a busy node's time that background work may take. It halves while client requests are slower than usual,
 * and grows back step by step (additive increase, multiplicative decrease: Chiu and Jain 1989).
 *
 * It compares means, because a short window has too few requests for a high percentile, and a stall raises the mean too.
 */
import type { Histogram } from '../base/histogram.ts';

export const SHARE_MAX = 1 / 4;
/** The floor, so that no task starves however slow requests are. */
export const SHARE_MIN = 1 / 16;
const SHARE_STEP = 1 / 64;

export const WINDOW_MS = 100;
/** The mean of fewer requests is mostly noise. */
const REQUESTS_MIN = 20;
/** Requests are slow above this multiple of their usual latency. */
const SLOW_FACTOR = 1.5;
/** The time constants with which the usual latency follows the measured one. */
const FALL_MS = 1000;
const RISE_MS = 10_000;

/** The durations of one kind of client request since the node started. */
export type Latencies = Pick<Histogram, 'count' | 'sumMs'>;

export class BusyShare {
  readonly #latencies: readonly Latencies[];
  #value = SHARE_MAX;
  #usualMs = 0;
  #windowStart = { atMs: -Infinity, count: 0, sumMs: 0 };
  #windowWorkMs = 0;

  constructor(latencies: readonly Latencies[]) {
    this.#latencies = latencies;
  }

  get value(): number {
    return this.#value;
  }

  /** @param workMs the background work that starts now, if any. */
  update(nowMs: number, workMs: number): void {
    if (nowMs - this.#windowStart.atMs >= WINDOW_MS) this.#endWindow(nowMs);
    this.#windowWorkMs += workMs;
  }

  #endWindow(nowMs: number): void {
    const [start, end] = [this.#windowStart, { atMs: nowMs, count: 0, sumMs: 0 }];
    for (const { count, sumMs } of this.#latencies) {
      end.count += count;
      end.sumMs += sumMs;
    }
    const requests = end.count - start.count;
    const meanMs = requests < REQUESTS_MIN ? 0 : (end.sumMs - start.sumMs) / requests;
    if (meanMs > 0) this.#learn(meanMs, nowMs - start.atMs);
    this.#value =
      meanMs > SLOW_FACTOR * this.#usualMs
        ? Math.max(SHARE_MIN, this.#value / 2)
        : Math.min(SHARE_MAX, this.#value + SHARE_STEP);
    this.#windowStart = end;
    this.#windowWorkMs = 0;
  }

  /** A higher latency becomes usual only if it persists with little background work, which then is not its cause. */
  #learn(meanMs: number, elapsedMs: number): void {
    this.#usualMs ||= meanMs;
    const isQuiet = this.#value === SHARE_MIN || this.#windowWorkMs <= SHARE_MIN * elapsedMs;
    // The bound keeps one long stall from raising the usual latency much.
    const excessMs = Math.min(meanMs - this.#usualMs, this.#usualMs);
    if (excessMs < 0) this.#usualMs += excessMs * Math.min(1, elapsedMs / FALL_MS);
    else if (isQuiet) this.#usualMs += excessMs * Math.min(1, elapsedMs / RISE_MS);
  }
}
