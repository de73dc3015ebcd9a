import { CHANGE } from '../../../src/wire/message-type.ts';
import type { Scenario, World } from '../scenario.ts';

export const incrementsInOneRoundTrip: Scenario = {
  name: 'increments-in-one-round-trip',
  story:
    'Node a runs a prepare round for its first increment of a key. The next 63 increments take the fast path, one round trip each, and the 65th prepares again. Node a detects an intervening write by node b and increments the new value.',
  async run(world) {
    await world.formed();
    world.equal(await count(world, 1), { value: '1', rounds: 2 }, 'the first increment');
    world.equal(await count(world, 63), { value: '64', rounds: 63 }, 'after 63 more');
    world.equal(await count(world, 1), { value: '65', rounds: 2 }, 'one more');
    world.equal(await world.set('b', 'n', '7'), 'done', 'b sets it to 7');
    world.equal(await count(world, 1), { value: '8', rounds: 2 }, 'the next one');
    world.equal(await count(world, 1), { value: '9', rounds: 1 }, 'and another one');
  },
};

async function count(world: World, times: number): Promise<{ value: unknown; rounds: number }> {
  const before = await world.counted('atomicRounds');
  let value: unknown;
  for (let i = 0; i < times; i++) {
    const answer = await world.until(world.client('a').call(CHANGE, { op: 'increment' }, 'n'));
    value = answer.kind === 'result' ? answer.body.value : answer;
  }
  return { value, rounds: (await world.counted('atomicRounds')) - before };
}
