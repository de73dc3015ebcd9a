/** Measurements of Quoral and a rival, which is another store or another build, and their medians and ratios. */
import { allKnown, median } from '../../harness/statistics.ts';
import type { Turn } from '../../load/turn.ts';
import { isTurnComplete } from '../../load/turn.ts';
import type { WarmUp } from '../../load/warm-up.ts';
import type { WorkloadName } from '../../load/workload.ts';

export type Rival = 'redis' | 'etcd' | 'other' | 'plaintext';

export interface Load {
  /** For example `get 50×1`: the workload, then connections × requests in flight on each. */
  readonly name: string;
  readonly workload: WorkloadName;
  readonly connections: number;
  readonly pipeline: number;
}

export type Metric = 'operationsPerSecond' | 'p50Us' | 'p99Us' | 'serverCpuUs' | 'generatorCores';

/** One value for each store. */
export type Pair<R extends Rival, T> = Readonly<Record<'quoral' | R, T>>;

/** One turn on each store, back to back. `floor` is the optional baseline of `baseline-node.ts`. */
export type Round<R extends Rival> = Pair<R, Turn> & { readonly floor?: Turn };

export interface LoadResult<R extends Rival> {
  readonly load: Load;
  readonly rounds: readonly Round<R>[];
  /** Quoral's. */
  readonly warmUp?: WarmUp | undefined;
}

/** A turn with these metrics, which may be unknown. */
export type Measured<M extends string> = { readonly [K in M]?: number | null };

/** Medians over the rounds; null if any round lacks the metric. */
export interface Summary {
  readonly quoral: number | null;
  readonly rival: number | null;
  /** Quoral / rival, computed per round, so that a disturbance which slows both stores cancels out. */
  readonly ratio: { readonly median: number; readonly min: number; readonly max: number } | null;
}

export function summarize<R extends Rival, M extends string>(
  rounds: readonly NoInfer<Pair<R, Measured<M>>>[],
  rival: R,
  metric: M,
): Summary {
  const ours = rounds.map((round) => round.quoral[metric] ?? null);
  const theirs = rounds.map((round) => round[rival][metric] ?? null);
  return { quoral: median(ours), rival: median(theirs), ratio: ratioPerRound(ours, theirs) };
}

/** Divides two series of measurements round by round; null if a value is unknown. */
export function ratioPerRound(
  dividends: readonly (number | null)[],
  divisors: readonly (number | null)[],
): Summary['ratio'] {
  const ratios = allKnown(dividends.map((value, i) => ratio(value, divisors[i] ?? null)));
  return ratios && { median: median(ratios)!, min: Math.min(...ratios), max: Math.max(...ratios) };
}

/** Whether every turn completed operations and kept all its connections. */
export function isComplete<R extends Rival>(loads: readonly LoadResult<R>[]): boolean {
  const turns = loads.flatMap(({ rounds }) => rounds.flatMap((round): Turn[] => Object.values(round)));
  return turns.every(isTurnComplete);
}

function ratio(quoral: number | null, rival: number | null): number | null {
  return quoral === null || rival === null || rival === 0 ? null : quoral / rival;
}
