/** What a run under one limit has measured, whether it passes, and its report. */
import { grouped, shown, textTable } from '../../harness/table.ts';
import type { Load } from './load.ts';
import { type Limit, MIB } from './options.ts';

const HIT_GAP_MAX = 5;
const SIZE_ERROR_MAX = 0.1;
/** Pressure on the memory or disk may halve a cache by design. */
const CAPACITY_SHARE_MIN = 1 / 3;
const RATE_SHARE_MIN = 0.95;
/** Redis orders keys by whole seconds, so it evicts worse if they live only a few. */
const LIFETIME_SECONDS_MIN = 5;

/** The counts are totals since the start. `slowestMs` covers the time since the last sample. */
export type Sample = Readonly<
  Load['tally'] & {
    seconds: number;
    keys: number;
    bytes: number;
    capacity: number;
    redisKeys: number;
    evicted: number;
    spared: number;
    examined: number;
    slowestMs: number;
    nodes: readonly { state: string; resource: string; memoryBytes: number; diskBytes: number }[];
  }
>;

export interface Outcome {
  readonly limit: Limit;
  readonly wanted: { readonly rate: number; readonly turnover: number; readonly bytes: number | null };
  /** At least one. */
  readonly samples: readonly Sample[];
  /** The highest among the samples. */
  readonly capacity: number;
  /** Of all nodes, per new key. */
  readonly cpuUs: { readonly filling: number | null; readonly evicting: number | null };
  readonly refused: number;
  readonly failed: number;
  readonly firstError: string | null;
  readonly hotLost: number;
  readonly otherLost: number;
}

const mib = (bytes: number) => grouped(bytes / MIB);
const tenths = (value: number) => value.toFixed(1);

export function progressLine(limit: Limit, sample: Sample): string {
  const each = (cell: (node: Sample['nodes'][number]) => string) => sample.nodes.map(cell).join('/');
  const state = each(({ state, resource }) =>
    resource === '' || resource === limit ? state : `${state} (${resource})`,
  );
  return [
    `${limit}, ${grouped(sample.seconds)} s: ${grouped(sample.written)} written, ${grouped(sample.keys)} live, ${grouped(sample.evicted)} evicted`,
    `memory ${each((node) => mib(node.memoryBytes))}, disk ${each((node) => mib(node.diskBytes))}, size ${tenths(sample.bytes / MIB)} MiB`,
    state,
    `${grouped(sample.refused)} refused, ${grouped(sample.failed)} failed, slowest ${grouped(sample.slowestMs)} ms`,
  ].join('; ');
}

/** The steady samples follow the first one with an eviction, at which Redis gets its capacity. */
function figuresOf(outcome: Outcome) {
  const last = outcome.samples.at(-1)!;
  const [first = last, ...steady] = outcome.samples.filter(({ evicted }) => evicted > 0);
  const percent = (field: 'hits' | 'redisHits') =>
    last.reads > first.reads ? (100 * (last[field] - first[field])) / (last.reads - first.reads) : null;
  return {
    ...outcome,
    last,
    steady,
    rate: last.written / last.seconds,
    turnover: last.written / outcome.capacity,
    hitRate: percent('hits'),
    redisHitRate: percent('redisHits'),
  };
}

type Figures = ReturnType<typeof figuresOf>;

/** The totals of one run, which the result has at its top level for the first. */
export function totalsOf({ samples, capacity, refused, failed, hotLost, otherLost }: Outcome) {
  const { written, evicted, spared, examined, seconds, keys: kept } = samples.at(-1)!;
  const peakMib = Math.round(
    Math.max(...samples.flatMap(({ nodes }) => nodes.map((node) => node.memoryBytes))) / MIB,
  );
  return {
    written,
    capacity,
    evicted,
    spared,
    examined,
    refused,
    failed,
    peakMib,
    seconds,
    kept,
    hotLost,
    otherLost,
  };
}

export function failuresOf(outcome: Outcome): string[] {
  const { refused, failed, firstError, hotLost, otherLost, wanted, capacity } = outcome;
  const { steady, rate, hitRate, redisHitRate } = figuresOf(outcome);
  const gap = (redisHitRate ?? 0) - (hitRate ?? 0);
  const strays = ({ bytes }: Sample) =>
    wanted.bytes !== null && Math.abs(bytes / wanted.bytes - 1) > SIZE_ERROR_MAX;
  return [
    hitRate === null && 'the run ended before it had measured any eviction',
    refused + failed > 0 &&
      `${grouped(refused)} writes were refused and ${grouped(failed)} requests failed, first with: ${firstError}`,
    hotLost > 0 && `${grouped(hotLost)} hot keys were lost`,
    otherLost > 0 && `${grouped(otherLost)} keys outside the cache were lost`,
    steady.some(strays) && `the size strayed more than ${100 * SIZE_ERROR_MAX} % from its limit`,
    steady.some((sample) => sample.capacity < capacity * CAPACITY_SHARE_MIN) &&
      'the cache shrank below a third of its peak',
    gap > HIT_GAP_MAX && `the hit rate is ${tenths(gap)} points below Redis's`,
    rate < wanted.rate * RATE_SHARE_MIN &&
      `the cluster took only ${grouped(rate)} of ${grouped(wanted.rate)} keys a second`,
  ].filter((failure) => failure !== false);
}

function notesOf({ turnover, wanted, capacity, rate, hitRate }: Figures): string[] {
  return [
    // The last sample may raise the capacity a little.
    turnover < 0.95 * wanted.turnover && `--minutes ended the run before a turnover of ${wanted.turnover}`,
    hitRate !== null &&
      capacity / rate < LIFETIME_SECONDS_MIN &&
      "keys lived too briefly for Redis's LRU clock; use a larger cache to compare hit rates",
  ].filter((note) => note !== false);
}

function steadyRange(read: (sample: Sample) => number, format = grouped) {
  return ({ steady }: Figures) =>
    steady.length === 0
      ? 'unknown'
      : [Math.min, Math.max].map((end) => format(end(...steady.map(read)))).join(' to ');
}

const ROWS: Record<string, (run: Figures) => string> = {
  limit: (run) => run.limit,
  seconds: (run) => grouped(run.last.seconds),
  'new keys/s': (run) => grouped(run.rate),
  'capacity, keys': (run) => grouped(run.capacity),
  turnover: (run) => tenths(run.turnover),
  'live keys': steadyRange(({ keys }) => keys),
  'live keys in Redis': steadyRange(({ redisKeys }) => redisKeys),
  'size, MiB': steadyRange(({ bytes }) => bytes / MIB, tenths),
  evicted: (run) => grouped(run.last.evicted),
  spared: (run) => grouped(run.last.spared),
  examined: (run) => grouped(run.last.examined),
  'peak memory, MiB': (run) => grouped(totalsOf(run).peakMib),
  'slowest pipeline, ms': (run) => grouped(Math.max(...run.samples.map(({ slowestMs }) => slowestMs))),
  'hit rate, %': (run) => shown(run.hitRate, tenths),
  'hit rate of Redis, %': (run) => shown(run.redisHitRate, tenths),
  'CPU per new key before eviction, µs': (run) => shown(run.cpuUs.filling, grouped),
  'CPU per new key during eviction, µs': (run) => shown(run.cpuUs.evicting, grouped),
};

export function reportLines(outcomes: readonly Outcome[]): string[] {
  const runs = outcomes.map(figuresOf);
  const verdicts = runs.flatMap((run) => {
    const failures = failuresOf(run).map((failure) => `FAILED: ${failure}`);
    return [...(failures.length > 0 ? failures : ['passed']), ...notesOf(run)].map(
      (line) => `${run.limit}: ${line}`,
    );
  });
  return [
    ...textTable(Object.entries(ROWS).map(([name, cell]) => [name, ...runs.map(cell)])),
    '',
    ...verdicts,
  ];
}
