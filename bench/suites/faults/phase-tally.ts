/**
 * Counts the operations that were scheduled to start in one phase, however late they end. Latencies cover only successes. Errors
 * are either definite (`failed`) or indeterminate (`inDoubt`, as in the saved result).
 */
import { LatencyHistogram, type LatencySummary } from '../../load/histogram.ts';

export interface FailureCount {
  readonly count: number;
  /** From the scheduled start to the error. */
  readonly longestMs: number;
}

/** By error code. */
export type Failures = Readonly<Record<string, FailureCount>>;

export class PhaseTally {
  readonly #latencies = new LatencyHistogram();
  readonly #lateness = new LatencyHistogram();
  readonly #failed = new Map<string, FailureCount>();
  readonly #inDoubt = new Map<string, FailureCount>();
  #inFlight = 0;

  get inFlight(): number {
    return this.#inFlight;
  }

  get operations(): number {
    return this.#latencies.count;
  }

  get latency(): LatencySummary {
    return this.#latencies.summary();
  }

  get failed(): Failures {
    return Object.fromEntries(this.#failed);
  }

  get inDoubt(): Failures {
    return Object.fromEntries(this.#inDoubt);
  }

  /** The delay from scheduled start to sending: the load generator's own share of the latency. */
  get lateness(): LatencySummary {
    return this.#lateness.summary();
  }

  begin(lateMs: number): void {
    this.#inFlight++;
    this.#lateness.record(lateMs);
  }

  success(latencyMs: number): void {
    this.#inFlight--;
    this.#latencies.record(latencyMs);
  }

  failure(code: string, isDefinite: boolean, afterMs: number): void {
    this.#inFlight--;
    const counts = isDefinite ? this.#failed : this.#inDoubt;
    const { count, longestMs } = counts.get(code) ?? { count: 0, longestMs: 0 };
    counts.set(code, { count: count + 1, longestMs: Math.max(longestMs, afterMs) });
  }
}

export function failureCount(failures: Failures): number {
  return Object.values(failures).reduce((sum, { count }) => sum + count, 0);
}
