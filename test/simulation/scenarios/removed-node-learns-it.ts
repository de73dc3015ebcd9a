import { addressOf } from '../../support/cluster.ts';
import type { Scenario } from '../scenario.ts';

/** Members try to reach each other once a second at least. */
const MEETING_MS = 1500;

/** The affected node. A starting node dials all its peers. After that the lower name dials, so a d whose first dials fail is only dialled. */
const WAYS = [
  ['d', 'replaced', 'disowned', true],
  ['d', 'replaced', 'disowned', false],
  ['c', 'removed', 'removed', false],
] as const;

export const removedNodeLearnsIt: Scenario = {
  name: 'removed-node-learns-it',
  story:
    'A member is removed, or replaced by a node with a new disk, and later restarts from its old disk. It learns from its first peer contact that it is no longer a member, and refuses requests, even reads with R=1.',
  async run(world) {
    for (const [name, how, state, isCutOff] of WAYS) {
      const cluster = await world.formed({ nodes: ['a', 'b', 'c', 'd'] });
      const key = await world.keyOf(['a', 'b', name]);
      world.equal(await world.set('a', key, 'old', { quorum: 3 }), 'done', 'a write');
      await cluster.run(2000);
      const putBack = cluster.disk(name).copy();
      if (how === 'replaced') {
        cluster.loseDisk(name);
        await world.until(cluster.start(name));
        await cluster.eventually(async () => (await cluster.status(name)).state === 'serving');
        world.crash(name);
      } else {
        world.crash(name);
        await cluster.run(9000);
        world.equal(await cluster.change('a', 'remove', { name }), 'done', `the removal of ${name}`);
        await cluster.settled();
      }
      world.equal(await world.set('a', key, 'new'), 'done', 'another write');
      putBack();
      const { aliases } = cluster.network;
      if (isCutOff) for (const peer of ['a', 'b', 'c']) aliases.set(addressOf(peer), addressOf('nowhere'));
      await world.until(cluster.start(name));
      aliases.clear();
      world.note(`the old ${name} comes back, and has been ${how}`);
      await cluster.run(MEETING_MS);
      world.equal(
        await world.get(name, key, { quorum: 1 }),
        'NOT_A_MEMBER!',
        `a read of one replica at ${name}`,
      );
      world.equal((await cluster.status(name)).state, state, 'its state');
    }
  },
};
