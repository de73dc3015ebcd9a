import { keysOf, type Scenario } from '../scenario.ts';

export const bootstrapNodeLostItsDisk: Scenario = {
  name: 'bootstrap-node-lost-its-disk',
  story:
    'The bootstrap node loses its disk and restarts with its original options. It waits for a member to connect, rejoins the existing cluster, and recovers all its data before it votes.',
  async run(world) {
    const cluster = await world.formed();
    const keys = keysOf(20);
    const writing = keys.map((key) => world.client('b').set(key, 'v', { quorum: 3 }));
    world.equal(await world.tally(writing), { 'done, new': 20 }, 'writes');
    world.crash('a');
    cluster.disk('a').lose();
    await world.until(cluster.start('a'));
    await cluster.eventually(async () => (await cluster.status('a')).state === 'syncing');
    world.ok(
      cluster.log.some(
        (line) => line.startsWith('a warn') && line.includes('still a cluster member; rejoining'),
      ),
      'it is called home',
    );
    for (const name of ['b', 'c']) {
      world.equal(
        await world.tally(keys.map((key) => world.client(name).get(key))),
        { v: 20 },
        `reads at ${name} meanwhile`,
      );
    }
    await cluster.eventually(async () => (await cluster.status('a')).state === 'serving');
    world.equal(world.stored(keys), { v: 60 }, 'replica successes, without a read from all');
    world.crash('c');
    await world.quiet();
    world.equal(
      await world.tally(keys.map((key) => world.client('a').get(key))),
      { v: 20 },
      'reads at a with c down',
    );
    world.equal(await world.set('a', 'key-0', 'w'), 'done', 'a write at a with c down');
  },
};
