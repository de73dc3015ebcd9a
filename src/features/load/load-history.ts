/** One node's sampled requests of the last minute, in a table for each dimension and step of time. */
import { DIMENSIONS, type Dimension, WINDOW_MS_MAX } from '../../base/load-report.ts';
import { spend } from '../../base/work-meter.ts';
import * as s from '../../wire/schema.ts';
import { AMOUNT, type Example, LoadTable, TALLY } from './load-table.ts';
import type { RequestTrace } from './request-trace.ts';

const STEP_MS = 2000;
/** The sizes of a table while its step lasts, afterwards, and in a report. All tables together stay under 7 MB. */
const OPEN_BYTES_MAX = 512 * 1024;
const CLOSED_BYTES_MAX = 40 * 1024;
export const REPORT_BYTES_MAX = 128 * 1024;
/** The work of adding up and sorting one row. */
export const ROW_STEPS = 50;

/** Its sums are per second. */
export const NODE_LOAD = s.map({
  requests: AMOUNT,
  totalMs: AMOUNT,
  isSampled: s.boolean,
  rows: s.array(TALLY),
});
export type NodeLoad = s.Infer<typeof NODE_LOAD>;

export interface Sample {
  readonly trace: RequestTrace;
  readonly example: Example;
  /** The name of its client's row. */
  readonly clientGroup: string;
  readonly elapsedMs: number;
  readonly weight: number;
}

interface Sums {
  requests: number;
  totalMs: number;
}

interface Step {
  readonly startMs: number;
  readonly tables: Readonly<Record<Dimension, LoadTable>>;
  readonly all: Sums;
  /** The requests that have a key. The shares of keys refer to them. */
  readonly keyed: Sums;
  isSampled: boolean;
}

export class LoadHistory {
  readonly #startedMs: number;
  /** The oldest first. Idle steps are left out. */
  #steps: Step[] = [];

  /** All times are monotonic. */
  constructor(startedMs: number) {
    this.#startedMs = startedMs;
  }

  add(sample: Sample, nowMs: number): void {
    const { trace, elapsedMs, weight } = sample;
    const step = this.#stepAt(nowMs);
    const { key, command, script, client } = step.tables;
    const totalMs = weight * elapsedMs;
    for (const sums of trace.keys.length > 0 ? [step.all, step.keyed] : [step.all]) {
      sums.requests += weight;
      sums.totalMs += totalMs;
    }
    step.isSampled ||= weight > 1 || trace.keyWeight > 1;
    // An example is chosen by the measure that its table is sorted by.
    for (let i = 0; i < trace.keys.length; i++) {
      const requests = i === 0 ? weight : weight * trace.keyWeight;
      addTo(key, trace.keys[i]!, sample, requests, requests);
    }
    addTo(command, sample.example.command, sample, weight, totalMs);
    addTo(client, sample.clientGroup, sample, weight, totalMs);
    if (trace.script !== undefined) addTo(script, trace.script, sample, weight, totalMs);
  }

  /** The window is extended to the start of a step. */
  report(by: Dimension, windowMs: number, nowMs: number): NodeLoad {
    const fromMs = startOfStep(nowMs - windowMs);
    const seconds = Math.max(1, (nowMs - Math.max(fromMs, this.#startedMs)) / 1000);
    const steps = this.#steps.filter(({ startMs }) => startMs >= fromMs);
    const rows = steps.flatMap(({ tables }) => tables[by].rows());
    spend(rows.length * ROW_STEPS);
    const table = new LoadTable();
    for (const row of rows) table.add(row);
    table.shrinkTo(REPORT_BYTES_MAX);
    const sums = steps.map((step) => (by === 'key' ? step.keyed : step.all));
    return {
      requests: sums.reduce((sum, step) => sum + step.requests, 0) / seconds,
      totalMs: sums.reduce((sum, step) => sum + step.totalMs, 0) / seconds,
      isSampled: steps.some((step) => step.isSampled),
      rows: table.rows().map((row) => ({
        ...row,
        requests: row.requests / seconds,
        variance: row.variance / seconds ** 2,
        totalMs: row.totalMs / seconds,
        lead: row.lead / seconds,
      })),
    };
  }

  #stepAt(nowMs: number): Step {
    const startMs = startOfStep(nowMs);
    const last = this.#steps.at(-1);
    if (last?.startMs === startMs) return last;
    for (const dimension of DIMENSIONS) last?.tables[dimension].shrinkTo(CLOSED_BYTES_MAX);
    const tables = {
      key: new LoadTable(),
      command: new LoadTable(),
      script: new LoadTable(),
      client: new LoadTable(),
    };
    const step = {
      startMs,
      tables,
      all: { requests: 0, totalMs: 0 },
      keyed: { requests: 0, totalMs: 0 },
      isSampled: false,
    };
    this.#steps = [...this.#steps.filter((kept) => kept.startMs >= startMs - WINDOW_MS_MAX), step];
    return step;
  }
}

function addTo(
  table: LoadTable,
  name: string,
  { example, elapsedMs }: Sample,
  requests: number,
  lead: number,
): void {
  const variance = requests * (requests - 1);
  table.add({
    name,
    requests,
    variance,
    totalMs: requests * elapsedMs,
    maxMs: elapsedMs,
    example,
    lead,
    source: undefined,
  });
  if (table.bytes > OPEN_BYTES_MAX) table.shrinkTo(OPEN_BYTES_MAX / 2);
}

function startOfStep(atMs: number): number {
  return Math.floor(atMs / STEP_MS) * STEP_MS;
}
