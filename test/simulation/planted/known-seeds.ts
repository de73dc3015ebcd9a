/** The seed that catches each planted bug, and `npm run sim -- --planted`, which replaces stale seeds. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { collectGarbage } from '../../support/collect-garbage.js';
import { projectRoot } from '../../support/project-root.js';
import { allPlantedBugs } from './all-planted-bugs.js';
import { type PlantedBug, type Trial, tryBug } from './planted-bug.js';

const PATH = join(projectRoot(), 'test/simulation/planted/known-seeds.json');
/** A bug that needs more seeds than this needs a better finder. */
const SEEDS_MAX = { workload: 200, explorer: 200, simulator: 30, scenario: 10, script: 10 } as const;
/** After this many runs with other violations, the declared one is probably wrong. */
const MISMATCHES_MAX = 5;
const COLLECT_EVERY = 10;

/** By the name of the bug. Seed 1 is not listed. */
const seeds: Record<string, number> = JSON.parse(readFileSync(PATH, 'utf8'));

export function knownSeed({ name }: PlantedBug): number {
  return seeds[name] ?? 1;
}

/**
 * Tries the recorded seed of each bug whose name contains `part`. If it is stale, searches for another and records it.
 * @returns whether every bug was caught.
 */
export async function recordSeeds(part: string): Promise<boolean> {
  const all = await allPlantedBugs();
  const bugs = all.filter(({ name }) => name.includes(part));
  let caught = 0;
  for (const bug of bugs) {
    const { seed, verdict, problems } = await search(bug);
    console.log(`${verdict} with seed ${seed}: ${bug.name}`);
    if (verdict !== 'caught') {
      console.log(`  expected ${bug.violation}, found: ${problems[0] ?? 'no violation'}`);
      continue;
    }
    caught++;
    seeds[bug.name] = seed;
    save(all);
  }
  console.log(`${caught} of ${bugs.length} planted bugs caught`);
  return caught > 0 && caught === bugs.length;
}

/** @returns the first conclusive trial, or else that of the recorded seed. */
async function search(bug: PlantedBug): Promise<Trial & { readonly seed: number }> {
  const known = { seed: knownSeed(bug), ...(await tryBug(bug, knownSeed(bug))) };
  if (known.verdict !== 'missed') return known;
  let mismatches = 0;
  for (let seed = 1; seed <= SEEDS_MAX[bug.run.kind]; seed++) {
    if (seed === known.seed) continue;
    const trial = await tryBug(bug, seed);
    if (trial.problems.length > 0) mismatches++;
    if (trial.verdict !== 'missed' || mismatches === MISMATCHES_MAX) return { seed, ...trial };
    if (seed % COLLECT_EVERY === 0) collectGarbage();
  }
  return known;
}

function save(all: readonly PlantedBug[]): void {
  const entries = all.filter((bug) => knownSeed(bug) > 1).map((bug) => [bug.name, knownSeed(bug)]);
  writeFileSync(PATH, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}
