/**
 * With a rule left out, what clients see becomes wrong, and is found within a stated number of seeds; with all of them
 * in place the same seed is right. `QUORAL_PLANTED` chooses bugs by a part of their names; unless it does, the short form has every eighth, and
 * none that takes whole runs of the simulator.
 */
import t from 'tap';
import { IS_LONG, sampleOf } from '../../support/long.js';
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

/** The first seed whose run is wrong; 0: none of those tried. */
async function seedThatFinds(bug: PlantedBug): Promise<number> {
  for (let seed = 1; seed <= bug.seedsMax; seed++) if ((await bug.run(seed)).length > 0) return seed;
  return 0;
}

for (const bug of BUGS) {
  t.test(`planted: ${bug.name}`, async (t) => {
    const remove = bug.plant();
    t.teardown(remove);
    const seed = await seedThatFinds(bug);
    t.ok(seed > 0, `found by seed ${seed} of ${bug.seedsMax}`);
    remove();
    t.strictSame(await bug.run(Math.max(1, seed)), [], 'without the bug the same seed is right');
  });
}
