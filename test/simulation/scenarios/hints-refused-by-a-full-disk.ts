import { HINT } from '../../../src/replication/hints/rpcs.ts';
import { written } from '../../support/written.ts';
import { keysOf, type Scenario } from '../scenario.ts';

export const hintsRefusedByAFullDisk: Scenario = {
  name: 'hints-refused-by-a-full-disk',
  story:
    'Node c restarts, and its disk fills up just as its hints arrive. The hint holder keeps the rejected hints and replays them when space is available.',
  async run(world) {
    const cluster = await world.formed();
    const keys = keysOf(100);
    world.crash('c');
    await world.quiet();
    const writing = keys.map((key) => world.client('a').set(key, 'v'));
    world.equal(await world.tally(writing), { 'done, new': 100 }, 'writes that one replica misses');
    await world.restart('c');
    await world.until(written(cluster.network, 'a', 'c', HINT.type));
    cluster.disk('c').failure = 'no space left on device';
    await world.quiet(200);
    world.equal(await hintsAt('a'), 100, 'hints of the holder, after they were sent');
    cluster.disk('c').failure = undefined;
    await cluster.eventually(async () => (await hintsAt('a')) === 0);
    world.equal(world.stored(keys), { v: 300 }, 'on the disks when there is space again');

    async function hintsAt(name: string): Promise<number> {
      return ((await cluster.status(name)).hints as { hints: number }).hints;
    }
  },
};
