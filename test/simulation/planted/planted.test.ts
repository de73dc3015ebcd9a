/**
 * With a rule left out, what clients see becomes wrong, and is found within a stated number of seeds; with all of them
 * in place the same seed is right. `QUORAL_PLANTED` chooses bugs by a part of their names; unless it does, the short form has every eighth, and
 * none that takes whole runs of the simulator.
 *
 * `known-seeds.json` has the seed that last found each bug, which is tried first. `QUORAL_PLANTED_SEEDS=update` records them.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { IS_LONG, sampleOf } from '../../support/long.js';
import { projectRoot } from '../../support/project-root.js';
import { allPlantedBugs } from './all-planted-bugs.js';
import type { PlantedBug } from './planted-bug.js';

const { QUORAL_PLANTED: CHOSEN } = process.env;
const ALL = await allPlantedBugs();
const BUGS =
  CHOSEN === undefined
    ? sampleOf(
        ALL.filter(({ run }) => IS_LONG || run.isLong !== true),
        8,
      )
    : ALL.filter(({ name }) => name.includes(CHOSEN));

const KNOWN_SEEDS_PATH = join(projectRoot(), 'test/simulation/planted/known-seeds.json');
const knownSeeds: Record<string, number> = JSON.parse(readFileSync(KNOWN_SEEDS_PATH, 'utf8'));

/** A seed whose run is wrong; 0: none of those tried. */
async function seedThatFinds(bug: PlantedBug): Promise<number> {
  const known = Math.min(knownSeeds[bug.name] ?? 1, bug.seedsMax);
  if ((await bug.run(known)).length > 0) return known;
  for (let seed = 1; seed <= bug.seedsMax; seed++)
    if (seed !== known && (await bug.run(seed)).length > 0) return seed;
  return 0;
}

function recordSeed({ name }: PlantedBug, seed: number): void {
  knownSeeds[name] = seed;
  const entries = Object.entries(knownSeeds).filter(
    ([known, at]) => at > 1 && ALL.some((bug) => bug.name === known),
  );
  writeFileSync(KNOWN_SEEDS_PATH, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}

for (const bug of BUGS) {
  t.test(`planted: ${bug.name}`, async (t) => {
    const remove = bug.plant();
    t.teardown(remove);
    const seed = await seedThatFinds(bug);
    t.ok(seed > 0, `found by seed ${seed} of ${bug.seedsMax}`);
    remove();
    if (process.env.QUORAL_PLANTED_SEEDS === 'update' && seed > 0) recordSeed(bug, seed);
    t.strictSame(await bug.run(Math.max(1, seed)), [], 'without the bug the same seed is right');
  });
}
