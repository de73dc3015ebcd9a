import { brief } from '../../support/frame-client.ts';
import { FOUR, type Scenario, type World } from '../scenario.ts';

/** Longer than the scenario. */
const NEVER_MS = 60_000;

export const promiseFromBeforeAMove: Scenario = {
  name: 'promise-from-before-a-move',
  story:
    'Nodes b and c have an outstanding promise for an append that only node c stored, only node a holds an older write, and node d replaces node b. Because of the promise, catching up from nodes a and b is not enough for node d to vote. Otherwise a read could return the older write, which the append would later discard.',
  async run(world) {
    await leaveAPromiseOpen(world);
    const { cluster } = world;
    const { network } = cluster;
    world.equal(await cluster.change('a', 'replace', { name: 'b', by: 'd' }), 'done', 'd is to replace b');
    await cluster.settled();
    world.note(`on the disks then: ${JSON.stringify(world.disks('k'))}`);
    network.setDelayOneWay('a', 'c', [300, 300]);
    const seen = await world.get('a', 'k');
    network.setDelayOneWay('a', 'c', undefined);
    const later = await world.get('c', 'k');
    world.ok(seen !== 'new' || later === 'new', `what was read at a is not lost: ${seen}, then ${later}`);
  },
};

/** d keeps no data. b and c have promised something to an append of c, whose result only c has; only a has a write that is older than it. */
export async function leaveAPromiseOpen(world: World): Promise<void> {
  const cluster = await world.formed({ nodes: FOUR });
  const { network } = cluster;
  world.equal(await cluster.change('a', 'weight', { name: 'd', weight: 0 }), 'done', 'd keeps no data');
  await cluster.settled();
  world.equal(await world.set('d', 'k', 'old', { quorum: 3 }), 'done', 'a write everywhere');
  for (const other of ['b', 'c']) network.setDelayOneWay('d', other, [NEVER_MS, NEVER_MS]);
  const writing = world.client('d').set('k', 'new', { budgetMs: 1000 });
  await cluster.run(5);
  network.setDelayOneWay('c', 'a', [NEVER_MS, NEVER_MS]);
  network.setDelayOneWay('b', 'c', [10, 10]);
  const appending = world.client('c').append('k', '+', { budgetMs: 1000 });
  await cluster.run(5);
  // The promise is on its way back to c, and what c sends next arrives nowhere.
  network.cutOneWay('c', 'b');
  await cluster.run(15);
  world.equal(world.disks('k'), { a: 'new', b: 'old', c: 'old+', d: '' }, 'on the disks, a moment later');
  for (const [from, to] of [
    ['d', 'b'],
    ['d', 'c'],
    ['c', 'a'],
    ['c', 'b'],
  ] as const)
    network.reset(from, to);
  for (const other of ['b', 'c']) network.setDelayOneWay('d', other, undefined);
  network.setDelayOneWay('c', 'a', undefined);
  network.setDelayOneWay('b', 'c', undefined);
  cluster.heal();
  world.note(`the write: ${brief(await world.until(writing))}`);
  world.note(`the append: ${brief(await world.until(appending))}`);
}
