import type { Scenario } from '../scenario.ts';

export const readNeverGoesBack: Scenario = {
  name: 'read-never-goes-back',
  story:
    'Only node a holds the newest value, and its messages to node b are slow. Once a read through a has returned that value, a read from b and c returns it too.',
  async run(world) {
    const cluster = await world.formed();
    world.equal(await world.set('a', 'k', 'old', { quorum: 3 }), 'done', 'a write everywhere');
    cluster.crash('b');
    cluster.crash('c');
    await world.quiet(100);
    world.equal(await world.set('a', 'k', 'new', { quorum: 1 }), 'done', 'a write on node a alone');
    cluster.cut('a', 'c');
    // Node c waits for the silent a. Meanwhile, b must not get its hint.
    for (const name of ['c', 'b']) await world.until(cluster.start(name));
    await cluster.eventually(async () => (await world.get('a', 'other')) === 'absent');
    cluster.network.setDelayOneWay('a', 'b', [150, 150]);
    world.equal(await world.get('a', 'k'), 'new', 'a read from a and b');
    world.equal(await world.get('c', 'k'), 'new', 'a read from b and c');
  },
};
