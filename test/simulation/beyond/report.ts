/** Runs seeds beyond the tolerated faults, and sums up what they covered. */
import { collectGarbage } from '../../support/collect-garbage.ts';
import { commandOf } from '../command-line.ts';
import type { GivenOptions } from '../options.ts';
import type { LineSink } from '../transcript.ts';
import type { ReadCounts } from './requests.ts';
import { runBeyond } from './run.ts';

export interface BeyondTotals {
  readonly failed: readonly number[];
  readonly reads: ReadCounts;
  readonly faults: ReadonlyMap<string, number>;
  readonly exceptions: ReadonlyMap<string, number>;
}

const FAILURES_MAX = 5;
const COLLECT_EVERY = 5;

/** @param seeds as a function, it gets the running totals. */
export async function runBeyondSeeds(
  seeds: Iterable<number> | ((totals: BeyondTotals) => Iterable<number>),
  print: LineSink,
  given: Pick<GivenOptions, 'nodes'> = {},
  isTraced = false,
): Promise<BeyondTotals> {
  const failed: number[] = [];
  const reads: ReadCounts = { checked: 0, excused: 0, stale: 0, failed: 0 };
  const [faults, exceptions] = [new Map<string, number>(), new Map<string, number>()];
  let runs = 0;
  const totals = { failed, reads, faults, exceptions };
  for (const seed of typeof seeds === 'function' ? seeds(totals) : seeds) {
    const result = await runBeyond(seed, given, isTraced ? print : undefined);
    const { shape, violations, hash } = result;
    for (const kind of Object.keys(reads) as (keyof ReadCounts)[]) reads[kind] += result.reads[kind];
    for (const [kind, times] of result.faults) add(faults, kind, times);
    for (const exception of result.exceptions) add(exceptions, exception, 1);
    const cluster = `${shape.nodes} nodes, N=${shape.replicas}, fsync ${shape.fsync}`;
    const struck = [...result.faults.values()].reduce((sum, times) => sum + times, 0);
    const verdict = violations.length === 0 ? 'ok  ' : 'FAIL';
    print(
      `${verdict} seed ${seed}: ${cluster}; ${struck} faults; ${readsText(result.reads)}; ${hash.slice(0, 12)}`,
    );
    if (++runs % COLLECT_EVERY === 0) collectGarbage();
    if (violations.length === 0) continue;
    print(`  ${violations.join('\n  ')}\n  repeat it with: ${commandOf(seed, given)} --beyond --trace`);
    if (failed.push(seed) >= FAILURES_MAX) break;
  }
  print(`${runs - failed.length} of ${runs} runs passed; ${readsText(reads)}`);
  print(`${Math.round(100 * checkedShare(reads))} % of the values were checked rather than excused`);
  print(`faults: ${countsText(faults)}\nexceptions, by key and round: ${countsText(exceptions)}`);
  return totals;
}

export function checkedShare({ checked, excused }: ReadCounts): number {
  return checked / Math.max(1, checked + excused);
}

function add(counts: Map<string, number>, kind: string, times: number): void {
  counts.set(kind, (counts.get(kind) ?? 0) + times);
}

function readsText({ checked, excused, stale, failed }: ReadCounts): string {
  return `reads after a loss: ${checked} checked, ${excused} excused (${stale} stale), ${failed} failed`;
}

function countsText(counts: ReadonlyMap<string, number>): string {
  const entries = [...counts].map(([kind, times]) => `${kind} ${times}`);
  return entries.sort().join(', ') || 'none';
}
