/**
 * What is counted in one phase, by the moment at which each operation was meant to start. An answer is useful when it comes within the time
 * that a client waits unless told otherwise.
 */
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../../src/base/limits.js';
import type { Tally } from '../../load/driver.js';
import type { LatencySummary } from '../../load/histogram.js';
import { LatencyHistogram } from '../../load/histogram.js';
import type { Kind } from '../../load/workload.js';

const SLICE_MS = 250;
const CALM_SLICES = 4;

export class OverloadTally implements Tally {
  readonly latencies = new LatencyHistogram();
  readonly sendDelays = new LatencyHistogram();
  /** By code. */
  readonly errors = new Map<string, number>();
  useful = 0;
  late = 0;
  readonly #startMs: number;
  /** Longest latency, or time until an error, of each quarter of a second. */
  readonly #slowestMs: number[] = [];

  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  success(_kind: Kind, startMs: number, nowMs: number): void {
    const latencyMs = nowMs - startMs;
    this.latencies.record(latencyMs);
    if (latencyMs <= REQUEST_TIMEOUT_MS_DEFAULT) this.useful++;
    else this.late++;
    this.#note(startMs, latencyMs);
  }

  failure(code: string, _key: number, nowMs: number): void {
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
    this.#note(nowMs, Number.POSITIVE_INFINITY);
  }

  sent(intendedMs: number, nowMs: number): void {
    this.sendDelays.record(nowMs - intendedMs);
  }

  /** When, since the phase began, a whole second began in which nothing failed or took longer than so; undefined: never. */
  calmFromMs(limitMs: number): number | undefined {
    const isCalm = (from: number): boolean =>
      this.#slowestMs.slice(from, from + CALM_SLICES).every((ms) => ms <= limitMs);
    for (let from = 0; from + CALM_SLICES <= this.#slowestMs.length; from++) {
      if (isCalm(from)) return from * SLICE_MS;
    }
    return undefined;
  }

  #note(atMs: number, latencyMs: number): void {
    const slice = Math.max(0, Math.floor((atMs - this.#startMs) / SLICE_MS));
    while (this.#slowestMs.length <= slice) this.#slowestMs.push(0);
    this.#slowestMs[slice] = Math.max(this.#slowestMs[slice]!, latencyMs);
  }
}

export interface OverloadPhase {
  /** Answered in time, while the phase lasted. */
  readonly usefulPerSecond: number;
  /** Answered when a client would have given up. */
  readonly late: number;
  /** Refused, definitely not done. */
  readonly busy: number;
  /** Every other error, by code, and what was never answered as `NO_ANSWER`: writes among them may have been done. */
  readonly failed: Readonly<Record<string, number>>;
  readonly latencyUs: LatencySummary;
  /** How late the load generator itself was: what it adds to the latencies, and no node can help. */
  readonly sendDelayUs: LatencySummary;
}

/** @param unanswered operations that have no outcome, long after the phase. */
export function overloadPhase(
  tally: OverloadTally,
  usefulPerSecond: number,
  unanswered: number,
): OverloadPhase {
  const { BUSY: busy = 0, ...others } = Object.fromEntries(tally.errors);
  const failed = unanswered === 0 ? others : { ...others, NO_ANSWER: unanswered };
  return {
    usefulPerSecond,
    late: tally.late,
    busy,
    failed,
    latencyUs: tally.latencies.summary(),
    sendDelayUs: tally.sendDelays.summary(),
  };
}
