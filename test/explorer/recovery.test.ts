/** A replica that recovers lost data votes only after its disk records the recovery, so a crash cannot take the vote back. */
import t from 'tap';
import { SLOT_COUNT } from '../../src/ring/slot.ts';
import { planOf } from './exploration.ts';
import type { Site } from './site.ts';
import { takeStep } from './steps/all.ts';
import { World } from './world.ts';

const nonVoting = (site: Site): number => site.node?.gauges()?.slotsWithoutVote ?? SLOT_COUNT;

/** Four nodes, of which b has just restarted with an empty disk. */
async function afterDiskLoss(): Promise<{ world: World; b: Site }> {
  const world = await World.formed(planOf(1, { nodes: 4 }).world);
  const b = world.site('b');
  world.crash('b', false, (site) => site.loseDisk());
  world.start('b');
  await world.calm(() => b.isServing);
  return { world, b };
}

t.test('a recovered replica still votes after a crash, with a peer gone for good', async (t) => {
  const { world, b } = await afterDiskLoss();
  await world.calm(() => nonVoting(b) === 0);
  t.ok(await takeStep(world, 'bury c'), 'the explorer removes a machine as soon as b votes');
  world.crash('b', false);
  world.start('b');
  await world.calm(() => b.isServing);
  t.equal(nonVoting(b), 0);
});

t.test('a crash in the middle of a recovery takes no vote back', async (t) => {
  const { world, b } = await afterDiskLoss();
  const lost = nonVoting(b);
  await world.calm(() => nonVoting(b) < lost);
  const left = nonVoting(b);
  t.ok(left > 0, `${left} of ${lost} slots are left`);
  world.crash('b', false);
  world.start('b');
  await world.calm(() => b.isServing);
  t.equal(nonVoting(b), left);
});
