/**
 * One node's reads and writes over the last 15 minutes, so that a chart has a past when it is opened. The node's tick closes a
 * step every 10 s, which compares about 400 counters. An idle step takes no memory, and a busy one about 3 kB.
 *
 * A sample holds the increase within its step, not a total, so a restart cannot make a rate negative.
 */
import type { Histogram } from '../base/histogram.js';
import type { TrafficOperation } from '../base/overview.js';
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
} from './traffic-sample.js';

/** The totals since the node started. The arrays are indexed by origin. */
export type RequestTotals = Readonly<
  Record<TrafficOperation, Readonly<Record<'ok' | 'error', Float64Array> & { durations: Histogram }>>
>;

export interface TrafficReport {
  /** The step in which the history begins, and the first one that is not complete. */
  readonly firstStep: number;
  readonly openStep: number;
  /** Steps without requests are left out. */
  readonly samples: readonly { readonly step: number; readonly counts: SparseSample }[];
}

export class TrafficHistory {
  readonly #totals: RequestTotals;
  /** The totals when the open step began. */
  #before = emptySample();
  #samples: TrafficReport['samples'] = [];
  #firstStep: number;
  #openStep: number;

  constructor(totals: RequestTotals, wallMs: number) {
    this.#totals = totals;
    this.#firstStep = this.#openStep = Math.floor(wallMs / STEP_MS);
  }

  onTick(wallMs: number): void {
    const step = Math.floor(wallMs / STEP_MS);
    if (step === this.#openStep) return;
    const closed = { step: this.#openStep, counts: this.#takeIncrease() };
    // The upper limit matters if the clock has been set back.
    this.#samples = [...this.#samples, closed].filter(
      (sample) => sample.counts.length > 0 && sample.step >= step - STEPS && sample.step < step,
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
        .map(({ step, counts }) => ({ step: step + shift, counts })),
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
}

function sum(counts: Float64Array): number {
  return counts.reduce((total, count) => total + count, 0);
}
