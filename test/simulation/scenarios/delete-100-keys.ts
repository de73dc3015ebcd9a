import { FIVE, keysOf, type Scenario } from '../scenario.ts';

export const delete100Keys: Scenario = {
  name: 'delete-100-keys',
  story:
    'Clients delete 100 keys, each through a coordinator that did not create it. Every delete succeeds and leaves three tombstones, and no read or scan returns the keys.',
  async run(world) {
    await world.formed({ nodes: FIVE });
    const keys = keysOf(100);
    await world.tally(keys.map((key, i) => world.client(FIVE[i % 5]!).set(key, 'one')));
    const deleting = keys.map((key, i) => world.client(FIVE[(i + 2) % 5]!).delete(key));
    world.equal(await world.tally(deleting), { 'done, replaced': 100 }, 'coordinator successes');
    await world.quiet();
    world.equal(world.stored(keys), { '-': 300 }, 'replica successes: tombstones');
    const reading = FIVE.flatMap((name) => keys.map((key) => world.client(name).get(key)));
    world.equal(await world.tally(reading), { absent: 500 }, 'reads of every key at every node');
    world.equal(await world.scan('c', 50), [], 'keys of a scan');
  },
};
