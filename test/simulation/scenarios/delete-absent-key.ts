import { FIVE, type Scenario } from '../scenario.ts';

export const deleteAbsentKey: Scenario = {
  name: 'delete-absent-key',
  story:
    'A client deletes a key that never existed with its own W, and the reply reports that it was absent. All three replicas still store a tombstone, so that an older write in flight cannot survive the delete.',
  async run(world) {
    await world.formed({ nodes: FIVE });
    const deleting = FIVE.map((name) => world.client(name).delete(`nothing-${name}`, { quorum: 2 }));
    world.equal(await world.tally(deleting), { 'done, new': 5 }, 'deletes that found nothing');
    await world.quiet();
    world.equal(world.stored(FIVE.map((name) => `nothing-${name}`)), { '-': 15 }, 'stored');
    world.equal(
      await world.everywhere('nothing-a'),
      { a: 'absent', b: 'absent', c: 'absent', d: 'absent', e: 'absent' },
      'read',
    );
    world.equal(await world.counted('failures'), 0, 'failures');
  },
};
