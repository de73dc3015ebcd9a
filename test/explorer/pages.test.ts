/** The explorations of `test/seeds/explorer-pages.txt`; in the short form, the first. */
import t from 'tap';
import { IS_LONG, inLong } from '../support/long.js';
import { fixedSeeds } from '../support/seeds.js';
import { explore } from './exploration.js';
import { pagePlanOf } from './page-plan.js';

t.test('in every order, stored trees are complete and no page leaks', async (t) => {
  const steps = new Set<string>();
  for (const seed of fixedSeeds('explorer-pages').slice(0, inLong(undefined, 1))) {
    const { problems, taken } = await explore(pagePlanOf(seed));
    t.strictSame(problems, [], `npm run sim -- --explore --pages --seed ${seed}`);
    for (const step of taken.keys()) steps.add(step);
  }
  if (IS_LONG)
    for (const step of ['harm', 'point lagging-replica', 'point dead-delete']) t.ok(steps.has(step), step);
});
