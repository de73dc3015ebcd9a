/**
 * Estimates the CPU ratio of two builds, and decides how long to measure it.
 *
 * Two clusters of one build differ for as long as they run, by their compiled code and memory layout, so their rounds are not
 * independent. The rounds therefore run in blocks, each on new clusters, and each block counts as one observation.
 */
import type { Turn } from '../../load/turn.ts';
import type { Load, LoadResult, Round } from './result.ts';

/**
 * Student's t for 2 to 10 blocks, at 97 % two-sided. Stopping at the first narrow interval favours samples that underestimate
 * their variance; the two extra points keep the coverage above 95 %.
 */
const T_QUANTILES = [21.205, 5.643, 3.896, 3.298, 3.003, 2.829, 2.715, 2.634, 2.574];
const BLOCKS_MAX = T_QUANTILES.length + 1;
/** Fewer blocks agree by chance too often. */
const BLOCKS_BEFORE_STOP = 5;

export type Block = readonly Round<'other'>[];

/** This build's server CPU time per operation ÷ the other's. */
export interface CpuRatio {
  readonly perBlock: readonly number[];
  /** The geometric mean of the blocks. */
  readonly mean: number;
  /** The 95 % confidence interval; null for a single block. */
  readonly interval: { readonly low: number; readonly high: number } | null;
}

export interface BuildResult extends LoadResult<'other'> {
  /** Null if the CPU time of a turn is unknown. */
  readonly cpuRatio: CpuRatio | null;
}

export interface BlockPlan {
  readonly index: number;
  readonly loads: readonly Load[];
  readonly rounds: number;
}

/**
 * Measures each load until its interval is within `precisionPercent` of its ratio, or for all rounds.
 * @param runBlock returns a block for each load of the plan, in order.
 */
export async function measureInBlocks(
  settings: { loads: readonly Load[]; rounds: number; precisionPercent: number },
  runBlock: (plan: BlockPlan) => Promise<Block[]>,
): Promise<BuildResult[]> {
  const series = settings.loads.map((load) => ({ load, blocks: [] as Block[] }));
  for (const [index, rounds] of splitRounds(settings.rounds).entries()) {
    const pending = series.filter(({ blocks }) => !isPrecise(blocks, settings.precisionPercent));
    if (pending.length === 0) break;
    const measured = await runBlock({ index, rounds, loads: pending.map(({ load }) => load) });
    for (const [i, { blocks }] of pending.entries()) blocks.push(measured[i]!);
  }
  return series.map(({ load, blocks }) => ({ load, rounds: blocks.flat(), cpuRatio: cpuRatioOf(blocks) }));
}

/** The number of rounds in each block. */
function splitRounds(rounds: number): number[] {
  const length = Math.min(rounds, BLOCKS_MAX);
  return Array.from({ length }, (_, block) => Math.floor((rounds + block) / length));
}

function isPrecise(blocks: readonly Block[], percent: number): boolean {
  if (blocks.length < BLOCKS_BEFORE_STOP) return false;
  const ratio = cpuRatioOf(blocks);
  return ratio?.interval ? ratio.interval.high < ratio.mean * (1 + percent / 100) : false;
}

function cpuRatioOf(blocks: readonly Block[]): CpuRatio | null {
  const perBlock = blocks.map(
    (block) =>
      cpuPerOperation(block.map(({ quoral }) => quoral)) / cpuPerOperation(block.map(({ other }) => other)),
  );
  const logs = perBlock.map(Math.log);
  if (!logs.every(Number.isFinite)) return null;
  const centre = average(logs);
  const mean = Math.exp(centre);
  if (logs.length === 1) return { perBlock, mean, interval: null };
  const standardError = Math.sqrt(average(logs.map((log) => (log - centre) ** 2)) / (logs.length - 1));
  const factor = Math.exp(T_QUANTILES[logs.length - 2]! * standardError);
  return { perBlock, mean, interval: { low: mean / factor, high: mean * factor } };
}

/** Over all the turns together, because a median would hide work that comes in bursts. NaN if unknown. */
function cpuPerOperation(turns: readonly Turn[]): number {
  const usPerSecond = turns.map((turn) => (turn.serverCpuUs ?? Number.NaN) * turn.operationsPerSecond);
  return average(usPerSecond) / average(turns.map((turn) => turn.operationsPerSecond));
}

function average(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
