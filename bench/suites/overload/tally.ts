/** Counts one phase of `overload`. A response is useful if it arrives within the default client timeout. */
import { REQUEST_TIMEOUT_MS_DEFAULT } from '../../../src/base/limits.ts';
import type { Tally } from '../../load/driver.ts';
import type { LatencySummary } from '../../load/histogram.ts';
import { LatencyHistogram } from '../../load/histogram.ts';
import type { Kind } from '../../load/workload.ts';

const SLICE_MS = 250;
const NORMAL_SLICES = 4;

export class OverloadTally implements Tally {
  readonly latencies = new LatencyHistogram();
  readonly sendDelays = new LatencyHistogram();
  /** By code. */
  readonly errors = new Map<string, number>();
  useful = 0;
  late = 0;
  readonly #startMs: number;
  /** The longest latency in each slice; infinite after an error. */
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

  /** The offset of the first whole second without an error or a latency above `limitMs`, if any. */
  recoveredFromMs(limitMs: number): number | undefined {
    const isNormal = (from: number): boolean =>
      this.#slowestMs.slice(from, from + NORMAL_SLICES).every((ms) => ms <= limitMs);
    for (let from = 0; from + NORMAL_SLICES <= this.#slowestMs.length; from++) {
      if (isNormal(from)) return from * SLICE_MS;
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
  /** Responses within the client timeout, during the phase. */
  readonly usefulPerSecond: number;
  /** Responses after the client timeout. */
  readonly late: number;
  /** Rejected with BUSY, without effect. */
  readonly busy: number;
  /** Other errors by code, with `NO_ANSWER` for missing responses. Such writes are indeterminate. */
  readonly failed: Readonly<Record<string, number>>;
  readonly latencyUs: LatencySummary;
  /** The load generator's own share of the latency. */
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
