/**
 * The search for a seed that catches a planted bug. It starts at the seed that did last time, which is only a hint: if that has gone
 * stale, the search costs a few more runs.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { collectGarbage } from '../../support/collect-garbage.ts';
import { projectRoot } from '../../support/project-root.ts';
import { allPlantedBugs } from './all-planted-bugs.ts';
import { type PlantedBug, type Trial, tryBug } from './planted-bug.ts';

const PATH = join(projectRoot(), 'test/simulation/planted/known-seeds.json');
/** A finder must catch its bug with this share of the seeds. A search then fails by chance less than once in 500,000 times. */
const SHARE_MIN = 1 / 8;
const SEEDS_MAX = 100;
const COLLECT_EVERY = 10;

/** By the name of the bug. Seed 1 is not listed. */
const hints: Record<string, number> = JSON.parse(readFileSync(PATH, 'utf8'));

type SeededTrial = Trial & { readonly seed: number };

/** @returns the first trial that catches the bug or finds its patch broken, or else that of the hint. */
export async function findSeed(bug: PlantedBug, hint = hints[bug.name] ?? 1): Promise<SeededTrial> {
  const others = Array.from({ length: SEEDS_MAX }, (_, i) => i + 1).filter((seed) => seed !== hint);
  let first: SeededTrial | undefined;
  for await (const trial of trials(bug, [hint, ...others])) {
    if (trial.verdict !== 'missed') return trial;
    first ??= trial;
  }
  return first!;
}

/**
 * Renews the hint of each bug whose name contains `part`.
 * @returns whether every bug was caught.
 */
export async function recordSeeds(part: string): Promise<boolean> {
  const all = await allPlantedBugs();
  const bugs = all.filter(({ name }) => name.includes(part));
  let caught = 0;
  for (const bug of bugs) {
    const { seed, verdict, problems } = await findSeed(bug);
    console.log(`${verdict} with seed ${seed}: ${bug.name}`);
    if (verdict !== 'caught') {
      console.log(`  expected ${bug.violation}, found: ${problems[0] ?? 'no violation'}`);
      continue;
    }
    caught++;
    hints[bug.name] = seed;
    save(all);
  }
  console.log(`${caught} of ${bugs.length} planted bugs caught`);
  return caught > 0 && caught === bugs.length;
}

/**
 * Prints how many of these seeds catch each bug whose name contains `part`.
 * @returns whether that is enough for every bug.
 */
export async function measureShares(part: string, seeds: readonly number[]): Promise<boolean> {
  const bugs = (await allPlantedBugs()).filter(({ name }) => name.includes(part));
  let rare = 0;
  for (const bug of bugs) {
    let caught = 0;
    for await (const { verdict } of trials(bug, seeds)) if (verdict === 'caught') caught++;
    const isRare = caught < SHARE_MIN * seeds.length;
    if (isRare) rare++;
    console.log(`caught with ${caught} of ${seeds.length} seeds${isRare ? ', too few' : ''}: ${bug.name}`);
  }
  return bugs.length > 0 && rare === 0;
}

async function* trials(bug: PlantedBug, seeds: readonly number[]): AsyncGenerator<SeededTrial> {
  for (const [i, seed] of seeds.entries()) {
    yield { seed, ...(await tryBug(bug, seed)) };
    if ((i + 1) % COLLECT_EVERY === 0) collectGarbage();
  }
}

function save(all: readonly PlantedBug[]): void {
  const entries = all.map(({ name }) => [name, hints[name] ?? 1] as const).filter(([, seed]) => seed > 1);
  writeFileSync(PATH, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}
