import { FIVE, keysOf, type Scenario } from '../scenario.ts';

export const readAbsentKey: Scenario = {
  name: 'read-absent-key',
  story:
    'Clients read keys that never existed through every node. Each read reports the key as absent, without an error, and no replica stores anything.',
  async run(world) {
    await world.formed({ nodes: FIVE });
    const keys = keysOf(20, 'nothing');
    const reading = FIVE.flatMap((name) => keys.map((key) => world.client(name).get(key)));
    world.equal(await world.tally(reading), { absent: 100 }, 'reads');
    await world.quiet();
    world.equal(world.stored(keys), {}, 'stored');
    world.equal(await world.counted('readRepairs'), 0, 'repairs');
    world.equal(await world.counted('failures'), 0, 'failures');
  },
};
