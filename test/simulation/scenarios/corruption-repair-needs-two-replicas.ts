import type { Scenario } from '../scenario.ts';

export const corruptionRepairNeedsTwoReplicas: Scenario = {
  name: 'corruption-repair-needs-two-replicas',
  story:
    'Nodes a and b accept a write while node c is down; then node a’s record is corrupted, node b goes down, and node c returns with the old value. Node a does not repair its record from node c alone, which would create a majority for the old value. Reads fail until node b returns.',
  async run(world) {
    const cluster = await world.formed();
    world.equal(await world.set('a', 'key', 'old', { quorum: 3 }), 'done', 'a write everywhere');
    world.crash('c');
    world.equal(await world.set('a', 'key', 'new'), 'done', 'a write without c');
    await world.quiet();
    // Restarted, so that it is not in memory any more.
    world.crash('a', 'b');
    cluster.disk('a').corrupt(cluster.engineKey('key'), 0);
    await world.restart('a', 'c');
    for (let i = 0; i < 8; i++) {
      world.equal(await world.get('c', 'key'), 'QUORUM_UNAVAILABLE!', 'a read at c');
      await cluster.run(2000);
    }
    await world.restart('b');
    await cluster.run(2000);
    await world.get('a', 'key', { quorum: 3 });
    await cluster.run(2000);
    world.equal(await world.get('c', 'key', { quorum: 3 }), 'new', 'a read from all with b there');
  },
};
