/** The steady run: short-lived keys at a fixed rate beside the permanent ones, and whether its figures stay level. */
import { type ClusterStore, perNode } from './cluster-store.ts';

export const STEADY_TTL_S = 5;
const SAMPLE_S = 5;
/** The verdict compares the last third of the run with the middle third; the first is the warm-up. */
const THIRDS = 3;
const RATE_SHARE_MIN = 0.95;
const GROWTH_MAX = 1.1;
/** Keys are removed in batches, so their counts may differ by the writes of this many seconds. */
const BACKLOG_S = 10;

/** The peaks of an interval. All but `dbsize` are means over the nodes. */
export interface Gauges {
  readonly rssBytes: number;
  readonly diskBytes: number;
  readonly dbsize: number;
  readonly tombstones: number;
}

export interface SteadyInterval extends Gauges {
  readonly endS: number;
  readonly rate: number;
  readonly p99Us: number;
  readonly errors: number;
}

export type Levels = Readonly<Record<'rate' | keyof Gauges, boolean>>;

/** Reports each minute, or each third of a run that is shorter than three minutes. */
export function runSteady(
  store: ClusterStore,
  onInterval: (interval: SteadyInterval) => void,
): Promise<void> {
  const { minutes } = store.settings;
  const intervals = Math.max(THIRDS, Math.round(minutes));
  return store.duringShortLivedWrites(STEADY_TTL_S, async (load) => {
    const startS = store.nowS();
    for (let i = 1; i <= intervals; i++) {
      const endS = (minutes * 60 * i) / intervals;
      const peaks = await peaksUntil(store, startS + endS);
      const { rate, p99Us, errors } = load.takeWindow();
      onInterval({ endS, rate, p99Us, errors, ...peaks });
      if (store.cluster.problem !== undefined) throw new Error(store.cluster.problem);
    }
  });
}

/** Peaks, because disk use and tombstones rise and fall with each merge and collection. */
async function peaksUntil(store: ClusterStore, endS: number): Promise<Gauges> {
  const samples: Gauges[] = [];
  do {
    await store.sleep(Math.max(0, Math.min(SAMPLE_S, endS - store.nowS())));
    const sample = await store.monitor.sample();
    samples.push({
      rssBytes: perNode(sample, 'rssBytes'),
      diskBytes: perNode(sample, 'diskBytes'),
      tombstones: perNode(sample, 'tombstones'),
      // A failed sample must not end a run of minutes.
      dbsize: await store.dbsize().catch(() => Number.NaN),
    });
  } while (store.nowS() < endS);
  return peaksOf(samples);
}

/** A gauge without any valid sample is NaN, which is never level. */
function peaksOf(samples: readonly Gauges[]): Gauges {
  const peak = (gauge: keyof Gauges) => {
    const values = samples.map((sample) => sample[gauge]).filter(Number.isFinite);
    return values.length === 0 ? Number.NaN : Math.max(...values);
  };
  return {
    rssBytes: peak('rssBytes'),
    diskBytes: peak('diskBytes'),
    dbsize: peak('dbsize'),
    tombstones: peak('tombstones'),
  };
}

/** @param intervals at least three. @param rate the intended writes per second. */
export function levelsOf(intervals: readonly SteadyInterval[], rate: number): Levels {
  const third = Math.floor(intervals.length / THIRDS);
  const middle = peaksOf(intervals.slice(-2 * third, -third));
  const last = peaksOf(intervals.slice(-third));
  return {
    rate: intervals.slice(-2 * third).every((interval) => interval.rate >= RATE_SHARE_MIN * rate),
    rssBytes: last.rssBytes <= GROWTH_MAX * middle.rssBytes,
    diskBytes: last.diskBytes <= GROWTH_MAX * middle.diskBytes,
    dbsize: last.dbsize <= middle.dbsize + BACKLOG_S * rate,
    tombstones: last.tombstones <= middle.tombstones + BACKLOG_S * rate,
  };
}
