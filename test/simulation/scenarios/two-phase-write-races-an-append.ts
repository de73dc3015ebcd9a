import { brief } from '../../support/frame-client.ts';
import { FOUR, type Scenario } from '../scenario.ts';

export const twoPhaseWriteRacesAnAppend: Scenario = {
  name: 'two-phase-write-races-an-append',
  story:
    'Node c is down, so node d uses a two-phase write; between its phases, node a appends to the old value. The write cannot be ordered before an append that did not see it, so node d resends it and it takes effect after the append.',
  async run(world) {
    const { network } = await world.formed({ nodes: FOUR });
    const key = await world.keyOf(['a', 'b', 'c']);
    world.equal(await world.set('d', key, 'old', { quorum: 3 }), 'done', 'a write everywhere');
    world.crash('c');
    await world.quiet();
    for (const other of ['a', 'b']) network.setDelayOneWay('d', other, [20, 20]);
    const writing = world.client('d').set(key, 'new');
    await world.quiet(25);
    world.equal(brief(await world.until(world.client('a').append(key, '+'))), 'old', 'an append at a, to');
    world.equal(world.disks(key), { a: 'old+', b: 'old+', c: 'old', d: '' }, 'on the disks then');
    world.equal(brief(await world.until(writing)), 'done', 'the write');
    world.equal(await world.get('b', key), 'new', 'a read at b');
  },
};
