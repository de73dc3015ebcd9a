import { TREE_KEYS } from '../../../src/replication/anti-entropy/rpcs.ts';
import { written } from '../../support/written.ts';
import { keysOf, type Scenario } from '../scenario.ts';

export const fullDiskDuringRecovery: Scenario = {
  name: 'full-disk-during-recovery',
  story:
    'Node c is recovering lost data when its disk fails. It stays non-voting until it has stored the records. Otherwise it could form a majority with node b, which never had them, and report acknowledged keys as absent.',
  async run(world) {
    const cluster = await world.formed({ options: { hintsMax: 0 } });
    const keys = keysOf(200);
    world.crash('b');
    await world.quiet();
    const writing = keys.map((key) => world.client('a').set(key, 'v'));
    world.equal(await world.tally(writing), { 'done, new': 200 }, 'writes that a and c acknowledge');
    world.crash('c');
    cluster.disk('c').lose();
    await world.restart('b');
    const starting = cluster.start('c');
    await world.until(written(cluster.network, 'c', 'a', TREE_KEYS.type));
    cluster.disk('c').failure = 'input/output error';
    // What b misses it could only get from c.
    cluster.cut('a', 'b');
    await world.quiet(100);
    cluster.disk('c').failure = undefined;
    await world.until(starting);
    await cluster.eventually(async () => (await cluster.status('c')).state === 'serving');
    world.crash('a');
    await world.quiet();
    const reading = keys.map((key) => world.client('c').get(key));
    world.equal(await world.tally(reading), { v: 200 }, 'reads from c, which votes again, and b');
  },
};
