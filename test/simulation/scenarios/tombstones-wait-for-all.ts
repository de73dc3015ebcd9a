import { keysOf, type Scenario } from '../scenario.ts';

export const tombstonesWaitForAll: Scenario = {
  name: 'tombstones-wait-for-all',
  story:
    'Just after keys are deleted on all replicas, node c’s disk is restored from an older copy that still has the values. No replica collects the tombstones until node c holds them again. All replicas then collect them, and the keys stay deleted.',
  async run(world) {
    const cluster = await world.formed({ options: { tombstoneGraceMs: 500 } });
    const keys = keysOf(60);
    const writing = keys.map((key) => world.client('a').set(key, 'v', { quorum: 3 }));
    world.equal(await world.tally(writing), { 'done, new': 60 }, 'writes');
    await world.quiet();
    const restore = cluster.disk('c').copy();
    const deleting = keys.map((key) => world.client('a').delete(key, { quorum: 3 }));
    world.equal(await world.tally(deleting), { 'done, replaced': 60 }, 'deletes');
    world.crash('c');
    restore();
    await world.until(cluster.start('c'));
    await cluster.run(60_000);
    world.equal(world.stored(keys), {}, 'on the disks, after a minute');
    const reading = keys.map((key) => world.client('c').get(key));
    world.equal(await world.tally(reading), { absent: 60 }, 'reads at c');
  },
};
