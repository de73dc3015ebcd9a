import { FIVE, type Scenario } from '../scenario.ts';

export const updateAbsentKey: Scenario = {
  name: 'update-absent-key',
  story:
    'A client writes a key that never existed, and later writes it again after deleting it. In both cases the write creates the key, and the reply reports it as new.',
  async run(world) {
    await world.formed({ nodes: FIVE });
    world.equal(
      await world.tally([world.client('b').set('k', 'one')]),
      { 'done, new': 1 },
      'update of an absent key',
    );
    await world.quiet();
    world.equal(world.stored(['k']), { one: 3 }, 'replica successes');
    world.equal(
      await world.tally([world.client('c').set('k', 'two')]),
      { 'done, replaced': 1 },
      'update of a key',
    );
    world.equal(await world.delete('d', 'k'), 'done', 'delete');
    world.equal(
      await world.tally([world.client('e').set('k', 'three')]),
      { 'done, new': 1 },
      'update of a deleted key',
    );
    await world.quiet();
    world.equal(world.stored(['k']), { three: 3 }, 'replica successes');
  },
};
