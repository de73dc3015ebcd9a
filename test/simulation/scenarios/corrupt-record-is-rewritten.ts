import { type Answer, brief } from '../../support/frame-client.ts';
import type { Scenario, World } from '../scenario.ts';

/** A write that a alone has accepted when its record is damaged. b gets it after four seconds, c later. */
export async function damagedWhileWriting(
  world: World,
): Promise<{ readonly key: string; readonly writing: Promise<Answer> }> {
  const cluster = await world.formed({ nodes: ['a', 'b', 'c', 'd'] });
  const key = await world.keyOf(['a', 'b', 'c']);
  world.equal(await world.set('d', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
  await cluster.run(3000);
  cluster.network.setDelayOneWay('d', 'b', [4000, 4000]);
  cluster.network.setDelayOneWay('d', 'c', [5500, 5500]);
  const writing = world.client('d').set(key, 'new', { budgetMs: 10_000 });
  await cluster.run(20);
  world.equal(world.disks(key), { a: 'new', b: 'old', c: 'old', d: '' }, 'on the disks, a moment later');
  // Restarted, so that it is not in memory any more.
  cluster.crash('a');
  cluster.disk('a').corrupt(cluster.engineKey(key), 0);
  await world.until(cluster.start('a'));
  world.note('a was restarted, and its record is damaged');
  await cluster.run(500);
  return { key, writing };
}

export const corruptRecordIsRewritten: Scenario = {
  name: 'corrupt-record-is-rewritten',
  story:
    'Node a acknowledges a write that no other replica has yet, and its record is then corrupted. Node a has the key rewritten through the other two replicas, whose promises block the pending write, so its lost copy cannot count towards a quorum. Node a votes again immediately, and the write still completes.',
  async run(world) {
    const { key, writing } = await damagedWhileWriting(world);
    const { cluster } = world;
    world.equal(await world.get('a', key), 'old', 'a read at a');
    await cluster.run(500);
    world.equal(
      world.disks(key),
      { a: 'old', b: 'old', c: 'old', d: '' },
      'on the disks, half a second later',
    );
    world.equal(brief(await world.until(writing)), 'done', 'the write, in the end');
    world.crash('b');
    world.equal(await world.get('c', key), 'new', 'a read at c with b down');
  },
};
