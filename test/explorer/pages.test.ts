/** The explorations of `test/seeds/explorer-pages.txt`; in the short form, the first. */
import t from 'tap';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { inLong } from '../support/long.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { explore } from './exploration.ts';
import { pagePlanOf } from './page-plan.ts';

const REQUIRED = inLong(['harm', 'point lagging-replica', 'point dead-delete'], []);

t.test('in every order, stored trees are complete and no page leaks', async (t) => {
  const steps = new Set<string>();
  const seeds = fixedSeeds('explorer-pages').slice(0, inLong(undefined, 1));
  for (const seed of coveringSeeds(seeds, () => REQUIRED.every((step) => steps.has(step)))) {
    const { problems, taken } = await explore(pagePlanOf(seed));
    t.strictSame(problems, [], `npm run sim -- --explore --pages --seed ${seed}`);
    for (const step of taken.keys()) steps.add(step);
  }
  for (const step of REQUIRED) t.ok(steps.has(step), step);
});
