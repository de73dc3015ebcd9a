/**
 * One node's reads, writes, CPU and memory over the last 15 minutes, so that a chart has a past when it is opened. The node's
 * tick closes a step every 10 s, which compares about 400 counters. A busy step takes about 3 kB.
 *
 * A sample holds the increase within its step, not a total, so a restart cannot make a rate negative.
 */
import type { Histogram } from '../base/histogram.ts';
import type { TrafficOperation } from '../base/overview.ts';
import {
  COUNTERS_PER_OPERATION,
  DURATIONS,
  ERRORS,
  emptySample,
  OPERATIONS,
  REQUESTS,
  type SparseSample,
  STEP_MS,
  STEPS,
} from './traffic-sample.ts';
import { roundCpu, type UsageSample } from './usage-sample.ts';

/** The totals since the node started. The arrays are indexed by origin. */
export type RequestTotals = Readonly<
  Record<TrafficOperation, Readonly<Record<'ok' | 'error', Float64Array> & { durations: Histogram }>>
>;

/** The state of the process at one moment. */
export interface UsageReading extends Omit<UsageSample, 'cpu'> {
  readonly monotonicMs: number;
  /** The CPU time since the process started. */
  readonly cpuUs: number;
}

export interface TrafficReport {
  /** The step in which the history begins, and the first one that is not complete. */
  readonly firstStep: number;
  readonly openStep: number;
  readonly samples: readonly {
    readonly step: number;
    readonly counts: SparseSample;
    readonly usage: UsageSample;
  }[];
}

export class TrafficHistory {
  readonly #totals: RequestTotals;
  readonly #readUsage: () => UsageReading;
  /** The totals and the reading when the open step began. */
  #before = emptySample();
  #reading: UsageReading;
  #samples: TrafficReport['samples'] = [];
  #firstStep: number;
  #openStep: number;

  constructor(totals: RequestTotals, readUsage: () => UsageReading, wallMs: number) {
    this.#totals = totals;
    this.#readUsage = readUsage;
    this.#reading = readUsage();
    this.#firstStep = this.#openStep = Math.floor(wallMs / STEP_MS);
  }

  onTick(wallMs: number): void {
    const step = Math.floor(wallMs / STEP_MS);
    if (step === this.#openStep) return;
    const closed = { step: this.#openStep, counts: this.#takeIncrease(), usage: this.#takeUsage() };
    // The upper limit matters if the clock has been set back.
    this.#samples = [...this.#samples, closed].filter(
      (sample) => sample.step >= step - STEPS && sample.step < step,
    );
    this.#firstStep = Math.min(this.#firstStep, step);
    this.#openStep = step;
  }

  /**
   * The samples from `fromStep` on, numbered by the requester's clock.
   * @param aheadMs how far that clock is ahead of this node's.
   */
  report(fromStep: number, aheadMs: number): TrafficReport {
    const shift = Math.round(aheadMs / STEP_MS);
    return {
      firstStep: this.#firstStep + shift,
      openStep: this.#openStep + shift,
      samples: this.#samples
        .filter(({ step }) => step + shift >= fromStep)
        .map((sample) => ({ ...sample, step: sample.step + shift })),
    };
  }

  #takeIncrease(): SparseSample {
    const now = emptySample();
    for (const [index, name] of OPERATIONS.entries()) {
      const { ok, error, durations } = this.#totals[name];
      const start = index * COUNTERS_PER_OPERATION;
      now[start + REQUESTS] = sum(ok) + sum(error);
      now[start + ERRORS] = sum(error);
      now.set(durations.counts, start + DURATIONS);
    }
    const increase: number[] = [];
    for (let i = 0; i < now.length; i++)
      if (now[i]! > this.#before[i]!) increase.push(i, now[i]! - this.#before[i]!);
    this.#before = now;
    return increase;
  }

  #takeUsage(): UsageSample {
    const before = this.#reading;
    this.#reading = this.#readUsage();
    const { monotonicMs, cpuUs, usedBytes, limitBytes } = this.#reading;
    const elapsedUs = (monotonicMs - before.monotonicMs) * 1000;
    return { cpu: elapsedUs > 0 ? roundCpu((cpuUs - before.cpuUs) / elapsedUs) : 0, usedBytes, limitBytes };
  }
}

function sum(counts: Float64Array): number {
  return counts.reduce((total, count) => total + count, 0);
}
