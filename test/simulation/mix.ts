/**
 * Draws which workloads, kinds of fault and limits meet in one run. A few kinds of fault strike often, instead of all kinds rarely
 * (swarm testing), so that a rare order of two or three of them comes up within a run.
 */

import { LATENCY_MS_MAX } from '../../cli/dev/latency.ts';
import type { SeededRandom } from '../../src/base/seeded-random.ts';
import type { NodeOptions } from '../../src/node/options.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import { FAULT_NAMES } from './faults.ts';
import type { GivenOptions } from './options.ts';
import { PLAIN_STRING_BYTES_MAX } from './pages/page-watch.ts';

/**
 * `dense`: a small cluster with many short faults. `broad`: any cluster, with long faults and more workloads. `features`: a few
 * seconds of many workloads, with mishaps.
 */
export const MIXES = ['dense', 'broad', 'features'] as const;
export type Mix = (typeof MIXES)[number];

export type Limits = Pick<
  NodeOptions,
  | 'batchOpsMax'
  | 'cachedRecordBytesMax'
  | 'cacheGrowthBytes'
  | 'diskBacklog'
  | 'firstScrubMs'
  | 'namedRecordBytesMin'
  | 'pageBytes'
  | 'plainStringBytesMax'
  | 'reopenDelayMsMax'
  | 'repairKeysMax'
  | 'uncachedSweepMin'
  | 'twoPhaseAfterConflictsMs'
>;

/** The options that each add clients or lower thresholds, and the flag of the same name. */
export const WORKLOADS = [
  'transactions',
  'watch',
  'ordered',
  'pages',
  'queues',
  'fields',
  'pubsub',
  'large',
  'outages',
  'colliding',
  'pipelines',
] as const;

/** The share of the runs of `features` that have each. */
const FEATURE_SHARES = {
  transactions: 0.6,
  watch: 0.4,
  pipelines: 0.2,
  flushes: 0.4,
  ordered: 0.2,
  queues: 0.15,
  pubsub: 0.15,
  evictions: 0.15,
  fields: 0.1,
  large: 0.1,
  pages: 0.05,
};
const SHORT_WORKLOAD_SHARES = { calls: 0.4, ranges: 0.5, loads: 0.3, caches: 0.4, crowds: 0.6 };

/** Many safety rules apply only beside these workloads. */
const SHARES_MIN: Partial<Record<(typeof WORKLOADS)[number], number>> = { transactions: 0.15, outages: 0.2 };

const MIB = 1024 * 1024;
const LOSSES = [
  'power',
  'late-power',
  'blackout',
  'blackout',
  'lost-disk',
  'damaged-log',
  'disk-off',
  'lost-fsync',
  'lost-fsync',
  'restore',
  'restore',
];
const DAMAGE = ['bit-flip', 'bit-flip', 'name-flip', 'name-flip', 'lost-fsync', 'failed-reads', 'slow-disk'];
const FAILED_WRITES = ['failed-write', 'failed-write', 'failed-write', 'full-disk', 'no-room'];
const ABSENCES = ['crash', 'crash', 'stop', 'isolate', 'cut', 'one-way', 'pause', 'slow-link'];
/** Most lost writes need a fault of each of these groups. A dense run leaves each group out now and then. */
const FAULT_GROUPS: readonly (readonly string[])[] = [LOSSES, DAMAGE, FAILED_WRITES, ABSENCES, FAULT_NAMES];
const GROUP_CHANCE = 0.8;
/** A slow disk fills it, so that replicas refuse requests. */
export const SMALL_BACKLOG = { bytes: 4096, waitMs: 200 };

export function drawMix(seed: number, mix: Mix): GivenOptions {
  const random = randomStream(seed, 'mix');
  const chance = (share: number): boolean => random.next() < share;
  if (mix === 'features') return drawFeatures(random);
  const share = mix === 'dense' ? 0.04 : 0.25;
  const workloads = WORKLOADS.filter((name) => {
    const drawn = (name === 'pipelines' ? randomStream(seed, 'mixed pipelines') : random).next();
    return drawn < Math.max(share, SHARES_MIN[name] ?? 0);
  });
  const isBusy = workloads.some((name) => name !== 'colliding');
  const shape = mix === 'dense' ? drawDense(random, isBusy) : drawBroad(random);
  const given: GivenOptions = {
    ...Object.fromEntries(workloads.map((name) => [name, true])),
    ...shape,
    limits: {
      ...drawLimits(random, shape.faults!.includes('slow-disk')),
      ...(randomStream(seed, 'named records').next() < 0.5 && { namedRecordBytesMin: 0 }),
      ...(randomStream(seed, 'disk backlog').next() < 0.5 && { diskBacklog: SMALL_BACKLOG }),
    },
    retiredKeys: 24,
    isCrowded: chance(0.6),
    aims: chance(0.8),
    flushes: chance(share * 2),
    evictions: chance(share * 2),
    renewals: randomStream(seed, 'mixed renewals').next() < 0.6,
    abandonsPromises: randomStream(seed, 'mixed promises').next() < 0.6,
    auditsSteps: true,
    ...(mix === 'dense' && { crossesCutovers: true }),
    ...(chance(0.5) && { groupEntriesMax: pick([0, 2], random) }),
  };
  // Without `--pages`, the transaction clients use strings too.
  if (chance(0.5)) return given;
  const hasOnlyStrings = workloads.every((name) => name === 'colliding' || name === 'outages');
  return {
    ...given,
    pagedStrings: hasOnlyStrings,
    limits: {
      ...given.limits,
      plainStringBytesMax: PLAIN_STRING_BYTES_MAX,
      ...(hasOnlyStrings && { pageBytes: 16 }),
    },
  };
}

/** @param isBusy whether further workloads run, which cost several times as much per second. */
function drawDense(random: SeededRandom, isBusy: boolean): GivenOptions {
  const groups = FAULT_GROUPS.filter(() => random.next() < GROUP_CHANCE);
  const changeEveryMs = pick([0, 0, 3000, 8000], random);
  return {
    nodes: changeEveryMs === 0 ? 3 : 4,
    changeEveryMs,
    replicas: 3,
    weights: [1, 1, 1, 1, 1, 1, 1],
    clients: 3,
    thinkMs: pick([100, 300], random),
    delayMs: pick(
      [
        [0.1, 1],
        [0.1, 10],
      ] as const,
      random,
    ),
    hotKeys: 1 + random.below(3),
    coldKeys: 6 + random.below(15),
    stillKeys: 3 + random.below(6),
    growingKeys: 1 + random.below(4),
    // Above the size from which the cache holds only a record's header.
    largeKeys: random.below(8) === 0 ? 1 : 0,
    largeBytes: 150_000,
    tombstoneGraceMs: 2000,
    virtualSeconds: isBusy ? 20 : 45,
    faults: [...new Set(groups.map((group) => pick(group, random)))],
    cacheBytes: pick([320, 320, 4096, MIB, MIB], random),
    faultEveryMs: pick([200, 400, 800], random),
    faultForMs: pick([100, 400, 1500], random),
  };
}

/** Most rules of the features break within seconds, once a step is late or lost. So these runs are short, and have few real faults. */
function drawFeatures(random: SeededRandom): GivenOptions {
  const drawn = <T extends string>(shares: Record<T, number>): T[] =>
    (Object.keys(shares) as T[]).filter((name) => random.next() < shares[name]);
  const nodes = pick([3, 4, 4, 5], random);
  return {
    ...drawDense(random, true),
    ...Object.fromEntries(drawn(FEATURE_SHARES).map((name) => [name, true])),
    shortWorkloads: drawn(SHORT_WORKLOAD_SHARES),
    nodes,
    changeEveryMs: nodes > 3 && random.below(5) === 0 ? 3000 : 0,
    virtualSeconds: 10,
    clients: 2,
    redisClients: 1,
    largeKeys: 0,
    retiredKeys: 24,
    requestsMax: 100_000,
    repairEveryMs: 0,
    backupEveryMs: pick([0, 250, 250], random),
    upgrade: false,
    faults: [pick(ABSENCES, random), pick(['reset', 'crash', 'power', 'skew'], random)],
    faultEveryMs: 2500,
    mishaps: true,
    auditsSteps: true,
  };
}

/** A recovery must end before the next loss, so long runs with all kinds of fault stay in the mix. */
function drawBroad(random: SeededRandom): GivenOptions {
  const count = pick([4, 8, Infinity], random);
  return {
    faults: FAULT_NAMES.filter(() => random.next() * FAULT_NAMES.length < count),
    ...(random.below(10) === 0 && { latencyMs: LATENCY_MS_MAX }),
  };
}

/** Safety must not depend on any of these. Each keeps its default in some runs. */
function drawLimits(random: SeededRandom, hasSlowDisks: boolean): Limits {
  const drawn: Partial<Record<keyof Limits, number | undefined>> = {
    // A slow disk would commit a few operations per second, which no load can live with.
    batchOpsMax: pick(hasSlowDisks ? [undefined] : [undefined, undefined, 2, 5], random),
    cachedRecordBytesMax: pick([undefined, 16], random),
    cacheGrowthBytes: pick([undefined, undefined, undefined, 4 * MIB], random),
    firstScrubMs: pick([undefined, 2000, 15_000], random),
    reopenDelayMsMax: pick([undefined, 250, 250, 500], random),
    uncachedSweepMin: pick([undefined, 1, 1, 1], random),
    repairKeysMax: pick([undefined, 1, 3], random),
    twoPhaseAfterConflictsMs: pick([undefined, undefined, 0], random),
  };
  return Object.fromEntries(Object.entries(drawn).filter(([, value]) => value !== undefined));
}
