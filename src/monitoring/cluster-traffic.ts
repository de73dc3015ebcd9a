/**
 * Adds the members' traffic histories into one for the cluster. Each step of each member is added once, and stays when
 * the member restarts or leaves. Memory does not grow with the number of samples received.
 */
import type { Load, Traffic, TrafficOperation, TrafficSeries } from '../base/overview.ts';
import { conform } from '../base/template.ts';
import { isNumber } from './status-fields.ts';
import { addTo, emptySample, loadOf, type Sample, STEP_MS, STEPS } from './traffic-sample.ts';
import { addUsage, USAGE_SAMPLE, type UsageSample, type UsageSum, usagePointOf } from './usage-sample.ts';

/** The series wait at most this many steps for a member's sample. */
const LAG_STEPS_MAX = 3;

const REPORT = {
  firstStep: 0,
  openStep: 0,
  samples: [{ step: 0, usage: USAGE_SAMPLE } as { step: number; counts: unknown; usage: UsageSample }],
};

export class ClusterTraffic {
  readonly #sums = new Map<number, { readonly counts: Sample; readonly usage: UsageSum | undefined }>();
  /** By member: the first step that has not been added, and the load in the step before it. */
  readonly #members = new Map<string, { readonly nextStep: number; readonly load: Load }>();
  #firstStep = Number.POSITIVE_INFINITY;
  #nowStep = 0;
  /** The last view, until a sample is added. Most seconds add none. */
  #view: Traffic | undefined;

  /** Drops the steps that have left the window, and the members that have left the cluster. */
  advance(wallMs: number, names: readonly string[]): void {
    const step = Math.floor(wallMs / STEP_MS);
    // If this node's clock was set back, every step has a new number.
    const isReset = step < this.#nowStep;
    if (step !== this.#nowStep) this.#view = undefined;
    this.#nowStep = step;
    for (const old of this.#sums.keys()) if (isReset || old < this.#oldestStep) this.#sums.delete(old);
    for (const name of this.#members.keys()) if (isReset || !names.includes(name)) this.#members.delete(name);
  }

  get #oldestStep(): number {
    return this.#nowStep - STEPS - LAG_STEPS_MAX;
  }

  /** The first step to request from a member. The last one added is requested again, for the member's load. */
  fromStep(name: string): number {
    return (this.#members.get(name)?.nextStep ?? 1) - 1;
  }

  /** @param report a `TrafficReport` from a peer. */
  add(name: string, report: unknown): void {
    const { firstStep, openStep, samples = [] } = conform(REPORT, report) ?? {};
    if (!isNumber(firstStep) || !isNumber(openStep) || openStep > this.#nowStep + LAG_STEPS_MAX) return;
    const fromStep = Math.max(this.#members.get(name)?.nextStep ?? 0, this.#oldestStep);
    const last = emptySample();
    for (const { step, counts, usage } of samples) {
      if (step === openStep - 1) addTo(last, counts);
      if (!isNumber(step) || !Number.isInteger(step) || step < fromStep || step >= openStep) continue;
      const sum = this.#sums.get(step);
      this.#sums.set(step, {
        counts: addTo(sum?.counts ?? emptySample(), counts),
        usage: addUsage(sum?.usage, name, usage),
      });
      this.#view = undefined;
    }
    this.#members.set(name, { nextStep: Math.max(fromStep, openStep), load: loadOf(last, 'all') });
    this.#firstStep = Math.min(this.#firstStep, firstStep);
  }

  /** Undefined if the member has reported no history. */
  loadOf(name: string): Load | undefined {
    return this.#members.get(name)?.load;
  }

  /** @param answering the series end with the last step that these members have all reported, so that they end in no dip. */
  view(answering: readonly string[]): Traffic {
    const reported = answering.map((name) => this.#members.get(name)?.nextStep ?? this.#nowStep);
    const end = Math.max(this.#nowStep - LAG_STEPS_MAX, Math.min(this.#nowStep, ...reported));
    const start = Math.min(end, Math.max(this.#firstStep, end - STEPS));
    const last = this.#view;
    if (last?.startMs === start * STEP_MS && last.series.all.p50Ms.length === end - start) return last;
    this.#view = this.#viewOf(start, end);
    return this.#view;
  }

  #viewOf(start: number, end: number): Traffic {
    const idle = emptySample();
    const sums = Array.from({ length: end - start }, (_, i) => this.#sums.get(start + i));
    const of = (operation: TrafficOperation | 'all'): TrafficSeries => {
      const loads = sums.map((sum) => loadOf(sum?.counts ?? idle, operation));
      return {
        requestsPerSecond: loads.map((load) => load.requestsPerSecond),
        errorsPerSecond: loads.map((load) => load.errorsPerSecond),
        p50Ms: loads.map((load) => load.p50Ms),
        p99Ms: loads.map((load) => load.p99Ms),
      };
    };
    return {
      startMs: start * STEP_MS,
      stepMs: STEP_MS,
      series: { all: of('all'), get: of('get'), set: of('set'), delete: of('delete'), atomic: of('atomic') },
      usage: sums.map((sum) => (sum?.usage === undefined ? null : usagePointOf(sum.usage))),
    };
  }
}
