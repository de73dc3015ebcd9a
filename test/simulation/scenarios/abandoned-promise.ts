import { brief } from '../../support/frame-client.ts';
import type { Scenario } from '../scenario.ts';
import { unheardAppend } from '../unheard-append.ts';

export const abandonedPromise: Scenario = {
  name: 'abandoned-promise',
  story:
    'Node a makes a promise for an append by node b, which then crashes. The promise blocks an older write that only node c holds. The key still becomes readable and writable without node b.',
  async run(world) {
    const { writing, appending } = await unheardAppend(world);
    const { network } = world.cluster;
    world.crash('b');
    world.cluster.heal();
    for (const other of ['a', 'b']) network.setDelayOneWay('c', other, undefined);
    network.reset('a', 'c');
    await world.cluster.linked();
    world.note(`the write: ${brief(await world.until(writing))}`);
    world.note(`the append: ${brief(await world.until(appending))}`);
    world.equal(await world.get('a', 'k'), 'new', 'a read at a, without b');
    world.equal(await world.set('a', 'k', 'newer'), 'done', 'a write at a');
    network.setDelayOneWay('a', 'b', undefined);
    await world.restart('b');
    world.equal(await world.get('b', 'k'), 'newer', 'a read at b, back again');
  },
};
