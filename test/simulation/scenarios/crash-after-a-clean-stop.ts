import { keysOf, type Scenario } from '../scenario.ts';

export const crashAfterACleanStop: Scenario = {
  name: 'crash-after-a-clean-stop',
  story:
    'After a graceful shutdown, the nodes restart with their saved Merkle trees, accept writes that node c misses, and crash. They rebuild the outdated trees, and anti-entropy repairs node c without hints or reads.',
  async run(world) {
    const cluster = await world.formed({ options: { hintsMax: 0 } });
    const keys = keysOf(30);
    const write = (value: string) => world.tally(keys.map((key) => world.client('a').set(key, value)));
    await write('old');
    for (const name of cluster.names) await cluster.stop(name);
    await world.restart(...cluster.names);
    world.crash('c');
    await world.quiet();
    world.equal(await write('new'), { 'done, replaced': 30 }, 'writes that one replica misses');
    world.crash('a', 'b');
    await world.restart(...cluster.names);
    await cluster.run(30_000);
    world.equal(world.stored(keys), { new: 90 }, 'on the disks after half a minute');
  },
};
