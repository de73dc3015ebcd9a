import { keysOf, type Scenario } from '../scenario.ts';

export const oldCopyOfADisk: Scenario = {
  name: 'old-copy-of-a-disk',
  story:
    'Nodes a and c acknowledge writes that node b misses; then node c’s disk is restored from an older snapshot and node a goes down. Node b detects the rollback, so reads fail instead of returning stale values. Node c recovers the writes when node a returns.',
  async run(world) {
    const cluster = await world.formed();
    const keys = keysOf(20);
    const old = keys.map((key) => world.client('a').set(key, 'old', { quorum: 3 }));
    world.equal(await world.tally(old), { 'done, new': 20 }, 'writes everywhere');
    await cluster.run(3000);
    // A copy of a running node would also fail the check of its commit counter.
    await cluster.stop('c');
    const putBack = cluster.disk('c').copy();
    await world.until(cluster.start('c'));
    await cluster.linked();
    cluster.cut('a', 'b');
    await cluster.run(3000);
    const writing = keys.map((key) => world.client('a').set(key, 'new'));
    world.equal(await world.tally(writing), { 'done, replaced': 20 }, 'writes that a and c acknowledge');
    await cluster.run(1200);
    world.crash('c');
    putBack();
    world.crash('a');
    await world.until(cluster.start('c'));
    await cluster.run(15_000);
    const blind = keys.map((key) => world.client('b').get(key));
    world.equal(await world.tally(blind), { 'QUORUM_UNAVAILABLE!': 20 }, 'reads at b: nothing stale');
    cluster.heal();
    await world.until(cluster.start('a'));
    await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
    world.crash('a');
    await world.quiet();
    const atC = keys.map((key) => world.client('c').get(key));
    world.equal(await world.tally(atC), { new: 20 }, 'reads at c, synced, with a down');
  },
};
