import { brief } from '../../support/frame-client.ts';
import { FIVE, type Scenario } from '../scenario.ts';

export const lostDiskBesideADeadCoordinator: Scenario = {
  name: 'lost-disk-beside-a-dead-coordinator',
  story:
    'Node e crashes after the replicas have made promises for its append, and node b then loses its disk. Node b cannot learn the outcome of the append from node e. It votes again once the other replicas have resolved the abandoned promise.',
  async run(world) {
    const cluster = await world.formed({ nodes: FIVE, options: { replicas: 5 } });
    const { network } = cluster;
    world.equal(await world.set('d', 'k', 'old', { quorum: 5 }), 'done', 'a write everywhere');
    for (const other of ['a', 'b', 'c', 'd']) network.setDelayOneWay(other, 'e', [20, 20]);
    const appending = world.client('e').append('k', '+');
    await cluster.run(10);
    world.crash('e');
    world.note(`the append: ${brief(await world.until(appending))}`);
    cluster.loseDisk('b');
    await world.until(cluster.start('b'));
    await cluster.run(3000);
    world.equal(await world.get('d', 'k', { quorum: 4 }), 'old', 'a read at all that are left');
  },
};
