/** What a comparison with Redis has measured, and what it comes to. */
import type { Environment } from '../result.js';
import type { Turn } from '../turn.js';
import type { ComparisonSettings } from './options.js';

/** Version of the saved form. */
export const REDIS_COMPARISON_FORMAT = 1;

export const SERVERS = ['quoral', 'redis'] as const;
export type ServerName = (typeof SERVERS)[number];

/** One kind of load. */
export interface Load {
  /** As in `get 50×1`: connections, and commands in each pipeline. */
  readonly name: string;
  readonly workload: 'get' | 'set' | 'incr' | 'hot-incr';
  readonly connections: number;
  readonly pipeline: number;
}

export type Metric = 'operationsPerSecond' | 'p50Us' | 'p99Us' | 'serverCpuUs';

/** Both, one right after the other. */
export interface Round extends Readonly<Record<ServerName, Turn>> {
  /** Right after them, where it was asked for: see `floor-node.ts`. */
  readonly floor?: Turn;
}

export interface LoadResult {
  readonly load: Load;
  readonly rounds: readonly Round[];
}

export interface RedisComparison {
  readonly format: typeof REDIS_COMPARISON_FORMAT;
  readonly command: 'compare redis';
  readonly environment: Environment;
  readonly settings: ComparisonSettings;
  readonly redisVersion: string;
  readonly loads: readonly LoadResult[];
}

/** Medians over the rounds; null when some round does not say. */
export interface Summary extends Readonly<Record<ServerName, number | null>> {
  /** Quoral / Redis within each round: the median, the lowest and the highest. */
  readonly ratio: { readonly median: number; readonly min: number; readonly max: number } | null;
}

export function summarize(rounds: readonly Round[], metric: Metric): Summary {
  const valuesOf = (server: ServerName) => rounds.map((round) => round[server][metric]);
  const ratios = rounds.map(({ quoral, redis }) => ratio(quoral[metric], redis[metric]));
  const known = allKnown(ratios);
  return {
    quoral: median(valuesOf('quoral')),
    redis: median(valuesOf('redis')),
    ratio: known && { median: median(known)!, min: Math.min(...known), max: Math.max(...known) },
  };
}

/** The rounds that have a turn of the floor, with that one in the place of Quoral's. */
export function floorRounds(rounds: readonly Round[]): Round[] {
  return rounds.flatMap(({ floor, redis }) => (floor === undefined ? [] : [{ quoral: floor, redis }]));
}

/** Every turn went to its end. */
export function isComplete(loads: readonly LoadResult[]): boolean {
  const turns = loads.flatMap(({ rounds }) => rounds.flatMap((round): Turn[] => Object.values(round)));
  return turns.every((turn) => turn.operationsPerSecond > 0 && turn.connectionsLost === 0);
}

function ratio(quoral: number | null, redis: number | null): number | null {
  return quoral === null || redis === null || redis === 0 ? null : quoral / redis;
}

/** Null when there are none, or one is unknown. */
export function median(values: readonly (number | null)[]): number | null {
  const sorted = allKnown(values)?.sort((a, b) => a - b);
  if (sorted === undefined) return null;
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** A copy; null when there are none, or one is unknown. */
function allKnown(values: readonly (number | null)[]): number[] | null {
  const known = values.filter((value) => value !== null);
  return known.length === values.length && known.length > 0 ? known : null;
}
