import { brief } from '../../support/frame-client.ts';
import { FIVE, type Scenario } from '../scenario.ts';

/** Longer than the scenario. */
const NEVER_MS = 60_000;

export const promiseLostWithADisk: Scenario = {
  name: 'promise-lost-with-a-disk',
  story:
    'Nodes a, b and e make promises for an append that only node e stores; then node e is isolated and node b loses its disk, including the promise. Recovering from the other three nodes is not enough for node b to vote. Otherwise a read could return an older write, which the append would discard when node e returns.',
  async run(world) {
    const cluster = await world.formed({ nodes: FIVE, options: { replicas: 5 } });
    const { network } = cluster;
    world.equal(await world.set('d', 'k', 'old', { quorum: 5 }), 'done', 'a write everywhere');
    for (const other of ['a', 'b', 'c', 'e']) network.setDelayOneWay('d', other, [NEVER_MS, NEVER_MS]);
    const writing = world.client('d').set('k', 'new', { budgetMs: 10_000 });
    await cluster.run(5);
    for (const other of ['c', 'd']) network.cutOneWay('e', other);
    for (const other of ['a', 'b']) network.setDelayOneWay(other, 'e', [20, 20]);
    const appending = world.client('e').append('k', '+', { budgetMs: 10_000 });
    await cluster.run(10);
    // The promises are on their way back to e, and what it sends next arrives nowhere.
    for (const other of ['a', 'b']) network.cutOneWay('e', other);
    await cluster.run(20);
    world.equal(
      world.disks('k'),
      { a: 'old', b: 'old', c: 'old', d: 'new', e: 'old+' },
      'on the disks, a moment later',
    );
    cluster.isolate('e');
    cluster.loseDisk('b');
    for (const other of ['a', 'b', 'c', 'e']) {
      network.setDelayOneWay('d', other, undefined);
      network.reset('d', other);
    }
    await world.until(Promise.all([writing, cluster.start('b')]));
    // a cannot settle the key either.
    for (const other of ['c', 'd']) network.cutOneWay('a', other);
    await cluster.eventually(() => world.disks('k').b === 'new');
    await cluster.run(30);
    // Repair may have brought the write to c as well.
    world.equal(
      cluster.storedValues('k', ['a', 'b', 'd', 'e']),
      ['old', 'new', 'new', 'old+'],
      'on the disks of a, b, d and e, when b has got it back',
    );
    cluster.isolate('a');
    const seen = await world.get('c', 'k');
    world.note(`a read at c, without a and e: ${seen}`);
    // The promise that a still has would have the key written again.
    cluster.heal();
    cluster.isolate('a');
    await cluster.run(1000);
    const later = await world.get('e', 'k');
    world.ok(seen !== 'new' || later === 'new', `what was read is not lost: then it is ${later}`);
    world.note(`the append: ${brief(await world.until(appending))}`);
  },
};
