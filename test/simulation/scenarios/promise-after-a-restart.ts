import { brief } from '../../support/frame-client.ts';
import type { Scenario } from '../scenario.ts';
import { unheardAppend } from '../unheard-append.ts';

export const promiseAfterARestart: Scenario = {
  name: 'promise-after-a-restart',
  story:
    'Node a makes a promise for an append that only node b stores, then both crash and node a restarts. The promise survives the restart. Otherwise node a would accept an older write held by node c, and reads would return it only until node b came back with an append that ignores it.',
  async run(world) {
    const { writing, appending } = await unheardAppend(world);
    const { network } = world.cluster;
    for (const name of ['a', 'b']) world.crash(name);
    world.cluster.heal();
    for (const other of ['a', 'b']) network.setDelayOneWay('c', other, undefined);
    network.reset('a', 'c');
    world.note(`the write: ${brief(await world.until(writing))}`);
    world.note(`the append: ${brief(await world.until(appending))}`);
    await world.restart('a');
    world.equal(await world.get('c', 'k'), 'new', 'a read at c, without b');
    network.setDelayOneWay('a', 'b', undefined);
    await world.restart('b');
    world.equal(await world.get('b', 'k'), 'new', 'a read at b, back again');
  },
};
