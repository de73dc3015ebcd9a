import { FIVE, type Scenario } from '../scenario.ts';

export const nonReplicaFailed: Scenario = {
  name: 'non-replica-failed',
  story:
    'The two nodes that are not replicas of a key crash. Reads and writes of the key are unaffected: all three replicas store each write, and no uncontended write needs two phases.',
  async run(world) {
    await world.formed({ nodes: FIVE });
    await world.set('a', 'k', 'one');
    await world.quiet();
    const owners = await world.owners('k');
    world.crash(...(await world.others('k')));
    await world.quiet();
    world.equal(await world.tally(owners.map((name) => world.client(name).get('k'))), { one: 3 }, 'reads');
    for (const name of owners) {
      world.equal(await world.set(name, 'k', 'one'), 'done', `update at ${name}`);
      await world.quiet();
    }
    world.equal(await world.counted('carefulWrites'), 0, 'writes that asked for versions first');
    // A write that loses this race asks for versions, as on a healthy cluster.
    const updating = owners.map((name) => world.client(name).set('k', 'two', { quorum: 3 }));
    world.equal(await world.tally(updating), { 'done, replaced': 3 }, 'updates with W=3, all at once');
    await world.quiet();
    world.equal(world.stored(['k']), { two: 3 }, 'replica successes');
    world.equal(await world.counted('failures'), 0, 'failures');
  },
};
