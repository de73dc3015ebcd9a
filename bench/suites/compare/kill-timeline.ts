/** Measures latency over time while one server is killed under a constant, open-loop load. */
import { loadavg } from 'node:os';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { drained, OpenLoad, type OpenLoadOptions } from '../faults/open-load.ts';
import { PhaseTally } from '../faults/phase-tally.ts';
import { type PhaseResult, phaseResult } from '../faults/result.ts';

export const INTERVAL_MS = 50;
/** The timeout that clients must use. It outlasts an election, so that a stall shows as latency and not as errors. */
export const OPERATION_TIMEOUT_MS = 5000;
/** The load runs this share of the duration before the kill, and as long again before that to warm up. */
const LEAD_SHARE = 1 / 3;

/** The operations that were scheduled to start within one {@link INTERVAL_MS}. */
export interface Interval {
  /** Relative to the kill. */
  readonly startMs: number;
  /** Null if no operation succeeded. */
  readonly maxLatencyUs: number | null;
  /** Errors and timeouts, whether definite or indeterminate. */
  readonly errors: number;
}

export interface KillResult extends PhaseResult {
  /** The longest time without any successful response, from the last one before the kill to the end of the load. */
  readonly longestGapMs: number;
  readonly timeline: readonly Interval[];
}

export interface KillOptions extends Omit<OpenLoadOptions, 'tally'> {
  readonly name: string;
  readonly durationS: number;
  readonly kill: () => Promise<void>;
}

export async function measureKill(options: KillOptions): Promise<KillResult> {
  const { name, clock, durationS } = options;
  const leadMs = durationS * 1000 * LEAD_SHARE;
  const tally = new TimelineTally(clock);
  const load = new OpenLoad({ ...options, tally: new PhaseTally() });
  let startMs: number;
  let killMs: number;
  try {
    await pause(clock, leadMs);
    load.countWith(tally);
    startMs = clock.monotonicMs();
    await pause(clock, leadMs);
    killMs = clock.monotonicMs();
    await options.kill();
    await pause(clock, durationS * 1000 - leadMs);
  } finally {
    load.stop();
  }
  const endMs = clock.monotonicMs();
  await drained([tally], clock, 2 * OPERATION_TIMEOUT_MS);
  const successesMs = tally.outcomes.filter(({ isSuccess }) => isSuccess).map(({ endMs }) => endMs);
  const seconds = (endMs - startMs) / 1000;
  return {
    ...phaseResult({ name, seconds, cpuUs: null, tally, loadAverage: loadavg()[0]!, notes: [] }),
    longestGapMs: longestGapMs(successesMs, killMs, endMs),
    timeline: timeline(tally.outcomes, killMs),
  };
}

interface Outcome {
  readonly endMs: number;
  readonly latencyMs: number;
  readonly isSuccess: boolean;
}

class TimelineTally extends PhaseTally {
  /** In order of completion. */
  readonly outcomes: Outcome[] = [];
  readonly #clock: Clock;

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
  }

  override success(latencyMs: number): void {
    super.success(latencyMs);
    this.outcomes.push({ endMs: this.#clock.monotonicMs(), latencyMs, isSuccess: true });
  }

  override failure(code: string, isDefinite: boolean, latencyMs: number): void {
    super.failure(code, isDefinite, latencyMs);
    this.outcomes.push({ endMs: this.#clock.monotonicMs(), latencyMs, isSuccess: false });
  }
}

/** @param successesMs the times of the successful responses, in order. */
export function longestGapMs(successesMs: readonly number[], killMs: number, loadEndMs: number): number {
  let longestMs = 0;
  let lastMs = killMs;
  for (const endMs of successesMs) {
    if (endMs > killMs && lastMs < loadEndMs) longestMs = Math.max(longestMs, endMs - lastMs);
    lastMs = endMs;
  }
  // A store that never recovers is silent until the load ends.
  return Math.max(longestMs, loadEndMs - lastMs);
}

function timeline(outcomes: readonly Outcome[], killMs: number): Interval[] {
  const intervals = new Map<number, Interval>();
  for (const { endMs, latencyMs, isSuccess } of outcomes) {
    const startMs = Math.floor((endMs - latencyMs - killMs) / INTERVAL_MS) * INTERVAL_MS;
    let { maxLatencyUs, errors } = intervals.get(startMs) ?? { maxLatencyUs: null, errors: 0 };
    if (isSuccess) maxLatencyUs = Math.max(maxLatencyUs ?? 0, Math.round(latencyMs * 1000));
    else errors++;
    intervals.set(startMs, { startMs, maxLatencyUs, errors });
  }
  return [...intervals.values()].sort((a, b) => a.startMs - b.startMs);
}
