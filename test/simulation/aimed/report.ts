/** Runs cells of the aimed faults, and prints how to repeat each one that fails. */
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import { collectGarbage } from '../../support/collect-garbage.ts';
import { pick } from '../fault.ts';
import type { LineSink } from '../transcript.ts';
import { CELLS, type Cell } from './cells.ts';
import { runAimed } from './run.ts';

const COLLECT_EVERY = 5;

/** With each seed, all these cells; without any, the one that the seed draws. */
export function* aimedRuns(seeds: Iterable<number>, cells?: readonly Cell[]): Generator<[Cell, number]> {
  for (const seed of seeds)
    for (const cell of cells ?? [pick(CELLS, new SeededRandom(seed))]) yield [cell, seed];
}

/** @returns the names of the cells that failed. */
export async function runCells(
  runs: Iterable<readonly [Cell, number]>,
  print: LineSink,
  isTraced = false,
): Promise<string[]> {
  const failed: string[] = [];
  let count = 0;
  for (const [cell, seed] of runs) {
    const { violations, excused, hash } = await runAimed(cell, seed, isTraced ? print : undefined);
    const verdict = violations.length === 0 ? 'ok  ' : 'FAIL';
    print(
      `${verdict} seed ${seed}: ${cell.name}; ${cell.down === undefined ? '1 fault' : '2 faults'}; ${excused} keys excused; ${hash.slice(0, 12)}`,
    );
    if (++count % COLLECT_EVERY === 0) collectGarbage();
    if (violations.length === 0) continue;
    failed.push(cell.name);
    print(`  ${violations.join('\n  ')}`);
    print(`  repeat it with: npm run sim -- --aimed --cell ${cell.name} --seed ${seed} --trace`);
  }
  print(`${count - failed.length} of ${count} runs passed`);
  return failed;
}
