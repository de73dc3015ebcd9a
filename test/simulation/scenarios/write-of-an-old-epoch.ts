import { brief } from '../../support/frame-client.ts';

import type { Scenario } from '../scenario.ts';

export const writeOfAnOldEpoch: Scenario = {
  name: 'write-of-an-old-epoch',
  story:
    'Node c acknowledges a write, loses its disk, then rejoins and recovers before the delayed write reaches node a. Node a rejects the write because of its old epoch; accepting it would complete a quorum with node c’s lost copy. The coordinator resends the write, including to the recovered node c, and it succeeds.',
  async run(world) {
    const cluster = await world.formed({ nodes: ['a', 'b', 'c', 'd'] });
    const key = await world.keyOf(['a', 'b', 'c']);
    world.equal(await world.set('d', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
    cluster.network.setDelayOneWay('d', 'a', [5000, 5000]);
    cluster.network.setDelayOneWay('d', 'b', [5900, 5900]);
    const writing = world.client('d').set(key, 'new', { budgetMs: 10_000 });
    await cluster.run(20);
    world.equal(world.disks(key), { a: 'old', b: 'old', c: 'new', d: '' }, 'on the disks, a moment later');
    cluster.loseDisk('c');
    await world.until(cluster.start('c'));
    await cluster.eventually(() => !cluster.losses.has('c'));
    world.equal(
      world.disks(key),
      { a: 'old', b: 'old', c: 'new', d: '' },
      'c has lost its disk, and has synced; the write has been sent to it again',
    );
    world.equal(brief(await world.until(writing)), 'done', 'the write');
    world.crash('a');
    world.equal(await world.get('b', key), 'new', 'a read at b with a down');
  },
};
