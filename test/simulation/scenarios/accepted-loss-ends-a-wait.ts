import { FIVE, type Scenario } from '../scenario.ts';

export const acceptedLossEndsAWait: Scenario = {
  name: 'accepted-loss-ends-a-wait',
  story:
    'Node a loses its disk and node b fails permanently, so node a cannot finish recovery from node c alone. Reads of their shared keys fail, and the cluster refuses to remove node b. Once the operator accepts the data loss, node a recovers from node c and reads succeed.',
  async run(world) {
    const cluster = await world.formed({ nodes: FIVE });
    const key = await world.keyOf(['a', 'b', 'c']);
    world.equal(await world.set('d', key, 'value', { quorum: 3 }), 'done', 'a write everywhere');
    world.crash('b');
    cluster.loseDisk('a');
    await cluster.run(2000);
    await world.until(cluster.start('a'));
    await cluster.run(15_000);
    world.equal(await world.get('d', key), 'QUORUM_UNAVAILABLE!', 'a read');
    const refusals: string[] = [];
    for (const at of ['a', 'd'])
      refusals.push((await cluster.change(at, 'remove', { name: 'b' })).replace(/ and may.*/, ''));
    const expected = ['QUORUM_UNAVAILABLE! this node lost data', 'QUORUM_UNAVAILABLE! a lost data'];
    world.equal(refusals, expected, 'the removal of b at a and d');
    world.equal(
      await cluster.change('d', 'remove', { name: 'b', acceptLoss: true }),
      'done',
      'b is given up',
    );
    await cluster.settled();
    await cluster.run(500);
    world.equal(await world.get('d', key, { quorum: 3 }), 'value', 'a read of all replicas');
  },
};
