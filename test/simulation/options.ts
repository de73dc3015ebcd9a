/**
 * What a run is made of. Everything is drawn from the seed, so that many seeds try many shapes of clusters, loads and
 * faults; whatever is given explicitly stays as given, and changes nothing else that is drawn.
 */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import type { FsyncPolicy } from '../../src/storage/commit/group-committer.ts';
import { BASIC_FAULT_NAMES } from './faults.ts';
import { drawMix, type Limits, type Mix } from './mix.ts';
import type { ShortWorkloadName } from './short-workloads.ts';

export interface SimulationOptions {
  readonly seed: number;
  /** Machines in the cluster, 3 to 7. */
  readonly nodes: number;
  /** N; R and W are majorities of it unless a request names others. Never more than the machines that store anything. */
  readonly replicas: number;
  /** Of each machine; 0: it stores nothing and coordinates only. */
  readonly weights: readonly number[];
  readonly fsync: FsyncPolicy;
  /** Memory of each node for hot records; 0: every read meets the disk. */
  readonly cacheBytes: number;
  /** Most hints that a node keeps: with few, most are dropped, and replicas must find out what they missed. */
  readonly hintsMax: number;
  /** Most requests that a node coordinates at a time; the others wait, or are told BUSY. */
  readonly requestsMax: number;
  /** Most versions that a replica remembers having got from others than their writers; then it is unsure of late writes. */
  readonly rememberedMax: number;
  /** Short, so that tombstones are collected while things go wrong. */
  readonly tombstoneGraceMs: number;
  /** Bounds of the usual delay of a message, in milliseconds. */
  readonly delayMs: readonly [number, number];
  /** Keys that every client uses. */
  readonly hotKeys: number;
  /** Keys that are used now and then. */
  readonly coldKeys: number;
  /** Keys that get expiries and nothing else. */
  readonly expiringKeys: number;
  /** Keys that are written once, and must be in every scan. */
  readonly stillKeys: number;
  /** Keys with large values, and how large those are at most. */
  readonly largeKeys: number;
  readonly largeBytes: number;
  /** Whether hot keys get expiries too, beside deletes and values that stay. */
  readonly hotExpiries: boolean;
  /** Keys that clients append to, beside setting and deleting them. */
  readonly growingKeys: number;
  readonly clients: number;
  /** How many of the clients speak the Redis protocol. */
  readonly redisClients: number;
  /** Bounds of the time that a client gives a request, in milliseconds. Redis clients cannot name any. */
  readonly budgetMs: readonly [number, number];
  /** Longest time between two requested repairs; 0 for none. */
  readonly repairEveryMs: number;
  /** Longest time between two changes of the cluster: of its members, their weights, and N; 0: there are none. */
  readonly changeEveryMs: number;
  /** The longest time between two backups; 0 for none. */
  readonly backupEveryMs: number;
  /** Whether the backups are continuous. By default, they are with three seeds in four, unless the cluster is upgraded. */
  readonly follows?: boolean;
  /** Longest pause of a client between two operations, in milliseconds. */
  readonly thinkMs: number;
  /** How long clients work and faults strike. */
  readonly virtualSeconds: number;
  readonly faults: readonly string[];
  /** Mean time between two faults, and how long one lasts on average, in milliseconds. */
  readonly faultEveryMs: number;
  readonly faultForMs: number;
  /** Lets the seed draw the options below, and a few kinds of fault (`mix.ts`). Without it, they are off unless they are given. */
  readonly mix?: Mix;
  /** Adds the clients of `transactions/`, and leaves fewer ordinary ones. */
  readonly transactions?: true;
  /** Adds the watchers of `watches.ts` and the clients of `list-client.ts`. */
  readonly watch?: true;
  /** Adds the clients and faults of `listings/`, and makes the ordered index tiny. */
  readonly ordered?: true;
  /** Adds the producers and consumers of `queues/`, and leaves fewer ordinary clients. */
  readonly queues?: true;
  /** Adds the clients of `fields/`, and leaves fewer ordinary ones. */
  readonly fields?: true;
  /** Adds the clients of `publishers.ts`. */
  readonly pubsub?: true;
  /** Adds the Redis pipelines of `pipelines/`. Without a mix, they start most faults themselves. */
  readonly pipelines?: true;
  /** With `pipelines`: leaves out everything else (`pipelines/alone.ts`). */
  readonly isAlone?: true;
  /** The mode that those connections ask for. */
  readonly pipelineMode?: 'fenced';
  /** Tiny pages (`pages/`), and collections in the keys of transactions. Without `queues` or `fields`, it implies `transactions`. */
  readonly pages?: true;
  /** Tiny thresholds (`transactions/large.ts`). Without `queues` or `fields`, it implies `transactions`. */
  readonly large?: true;
  /** Adds the long outages of `outages/`, with tiny thresholds for excusing a member. */
  readonly outages?: true;
  /** Adds a hot, a cold and a growing key with the hash of the first hot key. */
  readonly colliding?: true;
  /** With `ordered`: the cluster starts at the feature level of the last release, and is upgraded under load. */
  readonly upgrade?: boolean;
  /** Spreads the machines over three regions, with round trips of up to this long between them. */
  readonly latencyMs?: number;
  /** The keys of `retirements.ts`. */
  readonly retiredKeys?: number;
  /** Lowered limits of the nodes. */
  readonly limits?: Limits;
  /** Puts the keys of the ordinary clients into three slots. */
  readonly isCrowded?: boolean;
  /** The log engine reads a slot with more entries in batches, as it does in a large node. */
  readonly groupEntriesMax?: number;
  /** Aims further faults at the steps of procedures (`aim.ts`). */
  readonly aims?: boolean;
  /** Adds the clients of `flushes.ts`. */
  readonly flushes?: boolean;
  /** Adds the evictions of `evictions.ts`. */
  readonly evictions?: boolean;
  /** Adds the small failures of `mishaps.ts`. */
  readonly mishaps?: boolean;
  /** Adds these of `short-workloads.ts`. */
  readonly shortWorkloads?: readonly ShortWorkloadName[];
  /** Adds the clients of `renewals.ts`, if some keys get expiries only. */
  readonly renewals?: boolean;
  /** Adds a client that only appends to one key and reads it, if there are such keys, and audits the pages of that string. */
  readonly pagedStrings?: boolean;
  /** Adds the proposers of `abandoned-promises.ts`. */
  readonly abandonsPromises?: boolean;
  /** Adds the writes of `crossing-writes.ts`. */
  readonly crossesCutovers?: boolean;
  /** The audit also checks each step of the protocols, and what each disk would hold after a crash. */
  readonly auditsSteps?: boolean;
}

export type GivenOptions = Partial<Omit<SimulationOptions, 'seed'>>;

/** Short enough for many seeds, long enough for several faults to overlap. */
const VIRTUAL_SECONDS_DEFAULT = 60;

/** Beside these, keys have 3 replicas. */
const REPLICAS = [1, 2, 4, 5, 3, 3, 3, 3] as const;
const MACHINES_MAX = 7;
/** Mostly the default. */
export const FSYNC_POLICIES = [
  'everysec',
  'everysec',
  'always',
  'always',
  'always',
  'always',
  'always',
  'never',
] as const;
const WEIGHTS = [1, 1, 2, 5] as const;
/** At most so many machines of three are proxies. */
const PROXY_OF = 3;
const HINTS_MAX = [1_000_000, 1_000_000, 20, 2] as const;
const REQUESTS_MAX = [100_000, 100_000, 100_000, 6] as const;
const REMEMBERED_MAX = [100_000, 100_000, 3] as const;
const BUDGETS_MS = [
  [300, 1800],
  [300, 1800],
  [3, 10_000],
] as const;
const LARGE_BYTES = [200_000, 1_000_000, 3_000_000] as const;
const REPAIR_EVERY_MS = [0, 0, 4000, 20_000] as const;
const CHANGE_EVERY_MS = [0, 0, 3000, 12_000] as const;
const BACKUP_EVERY_MS = [0, 3000, 10_000] as const;
const THINK_MS = [50, 150, 400, 1000] as const;
/** Holds about four records, so most requests meet a record that has been evicted. */
export const TINY_CACHE_BYTES = 320;
const CACHE_BYTES = [0, TINY_CACHE_BYTES, 4096, TINY_CACHE_BYTES, 1024 * 1024] as const;
/** One key, busy clients and long delays: many writes overtake each other. */
const CONTENDED = {
  hotKeys: 1,
  coldKeys: 3,
  thinkMs: 4,
  clients: 9,
  delayMs: [0.1, 60],
  faultEveryMs: 5000,
} as const;
/** A transaction costs as much as ten plain requests, so the rest of the run is smaller. */
const TRANSACTIONAL = {
  clients: 3,
  thinkMs: 400,
  coldKeys: 3,
  stillKeys: 3,
  largeKeys: 0,
  virtualSeconds: 30,
} as const;
/** A prefix of a pipeline must remain only after a single failure, so faults are short, and random ones are rare. */
const PIPELINED = { ...TRANSACTIONAL, clients: 1, faultEveryMs: 20_000, faultForMs: 800 } as const;
const DELAYS_MS = [
  [0.1, 1],
  [0.1, 10],
  [1, 60],
] as const;

/** So many more replicas than in the beginning a key may have while the operator changes the cluster. */
export const REPLICAS_ADDED_MAX = 2;

/** The most replicas that a key has during the run: how many must answer, so that every majority at any time has heard of it. */
export function replicasMax({ replicas, changeEveryMs }: SimulationOptions): number {
  return changeEveryMs === 0 ? replicas : replicas + REPLICAS_ADDED_MAX;
}

/** The longest round trip between two healthy nodes. */
export function roundTripMs({ delayMs, latencyMs }: SimulationOptions): number {
  return latencyMs ?? 2 * delayMs[1];
}

/** The options of a seed. Draws come in a fixed order, given or not. */
export function drawOptions(seed: number, asked: GivenOptions = {}): SimulationOptions {
  const known = Object.fromEntries(Object.entries(asked).filter(([, value]) => value !== undefined));
  const given: GivenOptions = { ...(asked.mix && drawMix(seed, asked.mix)), ...known };
  const random = new SeededRandom(seed ^ 0x51d);
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
  const nodes = 3 + random.below(5);
  const isContended = random.below(4) === 0;
  const drawn = {
    nodes,
    fsync: pick(FSYNC_POLICIES),
    cacheBytes: pick(CACHE_BYTES),
    delayMs: pick(DELAYS_MS),
    hotKeys: 1 + random.below(4),
    coldKeys: 5 + random.below(40),
    expiringKeys: random.below(4),
    stillKeys: 5 + random.below(30),
    clients: 3 + random.below(8),
    thinkMs: pick(THINK_MS),
    virtualSeconds: VIRTUAL_SECONDS_DEFAULT,
    faults: BASIC_FAULT_NAMES.filter(() => random.below(4) > 0),
    faultEveryMs: 300 + random.below(3000),
    faultForMs: 200 + random.below(4000),
    tombstoneGraceMs: pick([2000, 6000, 20_000]),
    replicas: pick(REPLICAS),
    weights: drawWeights(random),
    hintsMax: pick(HINTS_MAX),
    requestsMax: pick(REQUESTS_MAX),
    rememberedMax: pick(REMEMBERED_MAX),
    hotExpiries: random.below(3) === 0,
    redisClients: random.below(4),
    budgetMs: pick(BUDGETS_MS),
    largeKeys: random.below(12) === 0 ? 1 + random.below(2) : 0,
    largeBytes: pick(LARGE_BYTES),
    repairEveryMs: pick(REPAIR_EVERY_MS),
    changeEveryMs: pick(CHANGE_EVERY_MS),
    growingKeys: random.below(4),
    backupEveryMs: pick(BACKUP_EVERY_MS),
  };
  const hasCollections = given.queues ?? given.fields;
  const hasTransactions = given.transactions ?? (hasCollections ? undefined : (given.pages ?? given.large));
  const options = {
    seed,
    ...drawn,
    ...(isContended ? CONTENDED : {}),
    ...(hasTransactions || hasCollections ? TRANSACTIONAL : {}),
    ...(given.pipelines && PIPELINED),
    ...(hasTransactions && { transactions: hasTransactions }),
    ...(given.pages || given.large ? { backupEveryMs: drawn.backupEveryMs || 5000 } : {}),
    ...(given.ordered ? { upgrade: seed % 4 === 0 } : {}),
    ...(given.latencyMs === undefined ? {} : acrossRegions(drawn)),
    ...(given.outages && withOutages(drawn, given.nodes ?? nodes)),
    ...given,
  };
  const storing = options.weights.slice(0, options.nodes).filter((weight) => weight > 0).length;
  return { ...options, replicas: Math.min(options.replicas, storing) };
}

/** The regions provide the long delays. Requests last longer, so most would fail with the usual timeouts, tables and rate of faults. */
function acrossRegions(drawn: Pick<SimulationOptions, 'requestsMax' | 'faultEveryMs'>): GivenOptions {
  return {
    delayMs: [0.1, 2],
    budgetMs: [500, 10_000],
    requestsMax: Math.max(24, drawn.requestsMax),
    faultEveryMs: 2 * drawn.faultEveryMs,
    virtualSeconds: VIRTUAL_SECONDS_DEFAULT,
  };
}

/** A member can be excused only from three replicas on. */
function withOutages(drawn: Pick<SimulationOptions, 'replicas' | 'weights'>, nodes: number): GivenOptions {
  return {
    replicas: Math.max(3, drawn.replicas),
    weights: nodes > 4 ? drawn.weights : drawn.weights.map((weight) => weight || 1),
    upgrade: false,
    tombstoneGraceMs: 2000,
    virtualSeconds: VIRTUAL_SECONDS_DEFAULT,
  };
}

/** Half of the clusters have equal machines only. In the others at least two of any three store something. */
function drawWeights(random: SeededRandom): number[] {
  const isMixed = random.below(2) === 0;
  const proxy = random.below(2 * PROXY_OF);
  return Array.from({ length: MACHINES_MAX }, (_, i) => {
    const weight = WEIGHTS[random.below(WEIGHTS.length)]!;
    if (!isMixed) return 1;
    return i % PROXY_OF === proxy ? 0 : weight;
  });
}
