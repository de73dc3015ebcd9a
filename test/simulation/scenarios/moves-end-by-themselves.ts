import { keysOf, type Scenario } from '../scenario.ts';

export const movesEndByThemselves: Scenario = {
  name: 'moves-end-by-themselves',
  story:
    'During a rebalance, the joining node crashes, then a node that it copies from, then the node that drives the rebalance (Riak #1135: transfers stuck for a month). Each node restarts, and the rebalance completes without operator action.',
  async run(world) {
    const cluster = await world.formed();
    const keys = keysOf(300);
    const writing = keys.map((key) => world.client('b').set(key, 'v'));
    world.equal(await world.tally(writing), { 'done, new': 300 }, 'writes');
    cluster.add('d');
    cluster.disk('d').writeMs = [20, 40];
    await world.until(cluster.start('d'));
    for (const name of ['d', 'b', 'a']) {
      await cluster.run(100);
      world.ok(((await cluster.status('c')).move ?? null) !== null, 'data moves');
      world.crash(name);
      await cluster.run(3000);
      await world.until(cluster.start(name));
      world.note(`${name} is back`);
    }
    await cluster.linked();
    const sinceMs = world.nowMs;
    await cluster.settled();
    world.ok(world.nowMs - sinceMs < 20_000, 'the move ends within 20 s');
    await cluster.eventually(() =>
      keys.every((key) => cluster.storedValues(key).filter(Boolean).length === 3),
    );
    world.equal(world.stored(keys), { v: 900 }, 'replicas');
    world.ok(
      keys.some((key) => cluster.stored('d', key) !== undefined),
      'd has its share',
    );
  },
};
