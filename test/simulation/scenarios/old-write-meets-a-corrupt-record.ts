import { neverWrittenAgain } from '../never-written-again.ts';
import { keysOf, type Scenario } from '../scenario.ts';

export const oldWriteMeetsACorruptRecord: Scenario = {
  name: 'old-write-meets-a-corrupt-record',
  story:
    'Nodes a and b accept a write, node a’s record is corrupted, and a delayed older write then reaches node a. Node a cannot compare the versions, so it does not accept the older write. Otherwise it would form a majority for the stale value with node c.',
  run: neverWrittenAgain(async (world) => {
    const cluster = await world.formed({ nodes: ['a', 'b', 'c', 'd'], options: { cacheBytes: 4096 } });
    const key = await world.keyOf(['a', 'b', 'c']);
    cluster.network.setDelayOneWay('d', 'a', [4000, 4000]);
    cluster.network.setDelayOneWay('b', 'c', [5000, 5000]);
    world.equal(await world.set('d', key, 'early'), 'done', 'a write that b and c have at once');
    world.equal(await world.set('b', key, 'late'), 'done', 'a write that a and b have at once');
    await world.tally(keysOf(200, 'other').map((other) => world.client('a').set(other, 'v')));
    cluster.disk('a').corrupt(cluster.engineKey(key), 0);
    world.note('the record of a is damaged, and not in memory any more');
    await cluster.run(4000);
    world.crash('b');
    await cluster.run(100);
    world.equal(await world.get('c', key), 'QUORUM_UNAVAILABLE!', 'a read at c, with b down');
    world.equal(await world.set('c', key, 'last'), 'done', 'a write at c, above all that a can have had');
    world.equal(await world.get('a', key), 'last', 'a read at a');
  }),
};
