import { brief } from '../../support/frame-client.ts';
import { FOUR, type Scenario } from '../scenario.ts';

export const coordinatorDiesAndIsRemoved: Scenario = {
  name: 'coordinator-dies-and-is-removed',
  story:
    'Node d crashes after the replicas have made promises for its append, and the operator removes it with the outcome unresolved. The new owner inherits the promises, the key is rewritten, and a read with R=3 succeeds.',
  async run(world) {
    const cluster = await world.formed({ nodes: FOUR });
    const { network } = cluster;
    const key = await world.keyOf(['a', 'b', 'd']);
    world.equal(await world.set('a', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
    for (const other of ['a', 'b']) network.setDelayOneWay(other, 'd', [20, 20]);
    const appending = world.client('d').append(key, '+');
    await cluster.run(10);
    world.crash('d');
    world.note(`the append: ${brief(await world.until(appending))}`);
    await cluster.run(3000);
    world.equal(await cluster.change('a', 'remove', { name: 'd' }), 'done', 'd is removed');
    await cluster.settled();
    world.equal(await world.owners(key).then((names) => names.sort()), ['a', 'b', 'c'], 'the owners then');
    world.equal(await world.get('c', key, { quorum: 3 }), 'old', 'a read at all of them');
  },
};
