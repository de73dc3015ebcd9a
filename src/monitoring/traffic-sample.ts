/**
 * The requests of one step of time: counts and a latency histogram for each operation. Samples can be added, which
 * percentiles cannot, so every percentile is computed from a sum of samples.
 */
import { BUCKETS, percentileMs } from '../base/histogram.ts';
import type { Load, TrafficOperation } from '../base/overview.ts';

/** Step `n` begins at the Unix time `n * STEP_MS`. */
export const STEP_MS = 10_000;
/** 15 minutes. */
export const STEPS = 90;

export const OPERATIONS: readonly TrafficOperation[] = ['get', 'set', 'delete', 'atomic'];

/** The offsets within the counters of one operation. */
export const REQUESTS = 0;
export const ERRORS = 1;
export const DURATIONS = 2;
export const COUNTERS_PER_OPERATION = DURATIONS + BUCKETS;

/** The counters of each of {@link OPERATIONS}, one after the other. */
export type Sample = Float64Array;
/** The counters of a sample that are not 0, as `[index, count, index, count, …]`. */
export type SparseSample = readonly number[];

export function emptySample(): Sample {
  return new Float64Array(OPERATIONS.length * COUNTERS_PER_OPERATION);
}

/** @param sparse comes from a peer, so invalid entries are skipped. */
export function addTo(sample: Sample, sparse: unknown): Sample {
  if (!Array.isArray(sparse)) return sample;
  for (let i = 0; i < sparse.length; i += 2) {
    const [index, count] = [sparse[i], sparse[i + 1]];
    if (
      Number.isInteger(index) &&
      index >= 0 &&
      index < sample.length &&
      Number.isSafeInteger(count) &&
      count > 0
    )
      sample[index]! += count;
  }
  return sample;
}

export function loadOf(sample: Sample, operation: TrafficOperation | 'all'): Load {
  const sum = new Float64Array(COUNTERS_PER_OPERATION);
  for (const [index, name] of OPERATIONS.entries()) {
    if (operation !== 'all' && operation !== name) continue;
    for (let i = 0; i < sum.length; i++) sum[i]! += sample[index * sum.length + i]!;
  }
  const percentile = (fraction: number): number | null => {
    const milliseconds = percentileMs(sum.subarray(DURATIONS), fraction);
    return milliseconds === undefined ? null : Number(milliseconds.toPrecision(3));
  };
  return {
    requestsPerSecond: (sum[REQUESTS]! * 1000) / STEP_MS,
    errorsPerSecond: (sum[ERRORS]! * 1000) / STEP_MS,
    p50Ms: percentile(0.5),
    p99Ms: percentile(0.99),
  };
}
