import { brief } from '../../support/frame-client.ts';

import type { Scenario } from '../scenario.ts';

export const powerLossIsWaitedOut: Scenario = {
  name: 'power-loss-is-waited-out',
  story:
    'Node c acknowledges a write and loses it in a power failure; the coordinator still counts that acknowledgement when node a’s arrives seconds later. Node c delays its recovery until such requests have ended. Otherwise it would vote without a write whose quorum it was part of.',
  async run(world) {
    const cluster = await world.formed({ nodes: ['a', 'b', 'c', 'd'], options: { fsync: 'everysec' } });
    const key = await world.keyOf(['a', 'b', 'c']);
    world.equal(await world.set('d', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
    await cluster.run(3000);
    cluster.network.setDelayOneWay('d', 'a', [4000, 4000]);
    cluster.network.setDelayOneWay('d', 'b', [5500, 5500]);
    const writing = world.client('d').set(key, 'new', { budgetMs: 10_000 });
    await cluster.run(20);
    world.equal(world.disks(key), { a: 'old', b: 'old', c: 'new', d: '' }, 'on the disks, a moment later');
    cluster.losePower('c', true);
    await world.until(cluster.start('c'));
    world.note('c has lost its power, and is there again');
    world.equal(brief(await world.until(writing)), 'done', 'the write, accepted by c and a');
    world.equal(world.disks(key), { a: 'new', b: 'old', c: 'old', d: '' }, 'on the disks');
    world.crash('a');
    const blind = await world.get('b', key);
    world.equal(blind, 'QUORUM_UNAVAILABLE!', 'a read at b with a down');
    await world.until(cluster.start('a'));
    await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
    world.equal(await world.get('c', key), 'new', 'a read at c, when it votes again');
  },
};
