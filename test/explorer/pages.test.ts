/** The explorations of `test/seeds/explorer-pages.txt`; in the short form, the first. */
import t from 'tap';
import { coveringSeeds } from '../support/covering-seeds.ts';
import { inLong } from '../support/long.ts';
import { fixedSeeds } from '../support/seeds.ts';
import { explore } from './exploration.ts';
import { pagePlanOf } from './page-plan.ts';
import { takeStep } from './steps/all.ts';
import { World } from './world.ts';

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

t.test('a damaged key and a power loss count as the one loss that a run allows', async (t) => {
  const plan = pagePlanOf(1, { nodes: 3, fsync: 'always', isCold: false });
  const world = await World.formed(plan.world);
  const [deleted, other] = world.keys;
  const steps = [
    ...plan.prelude!,
    `harm b ${deleted} lose 0`,
    `transact a plain delete:${deleted}`,
    'finish 300',
    'power b lost',
  ];
  for (const step of steps) t.ok(await takeStep(world, step), step);
  t.notOk(await takeStep(world, `damage a ${other} 7`), 'no second replica is damaged while b is down');
  world.start('b');
  await world.calm(() => world.site('b').hasVote);
  t.ok(await takeStep(world, `damage a ${other} 7`), 'but it may be once b votes again');
});
