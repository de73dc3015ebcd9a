import type { Body } from '../../../src/wire/body.js';
import { CHANGE } from '../../../src/wire/message-type.js';
import type { Scenario, World } from '../scenario.js';

const ID = Uint8Array.from({ length: 16 }, (_, i) => i);

export const incrementSentAgain: Scenario = {
  name: 'increment-sent-again',
  story:
    'Node a crashes after the replicas accept an increment but before it replies, and the client retries with the same request id at nodes b and c. Every retry returns the original result without incrementing again, even after another client overwrites the counter. Reusing the id for another key is rejected.',
  async run(world) {
    const { network, clock } = await world.formed();
    for (const other of ['b', 'c']) network.setDelay('a', other, [10, 10]);
    const first = increment(world, 'a', 'n', 0);
    await clock.runUntil(world.nowMs + 1000, () => world.stored(['n'])['1'] === 3);
    world.equal(world.disks('n'), { a: '1', b: '1', c: '1' }, 'on the disks');
    world.crash('a');
    world.equal(await world.until(first), 'CONNECTION_LOST?', 'its answer');
    world.equal(await world.until(increment(world, 'b', 'n', 100)), '1', 'sent again to b');
    const others = [count(world, 'b'), increment(world, 'b', 'n', 150), count(world, 'b')];
    world.equal(await world.until(Promise.all(others)), ['2', '1', '3'], 'and again, while others count');
    world.equal(await world.until(increment(world, 'c', 'n', 160)), '1', 'and once more');
    world.equal(await world.set('c', 'n', '7'), 'done', 'another client sets it to 7');
    world.equal(await world.until(increment(world, 'c', 'n', 200)), '1', 'sent again to c');
    world.equal(await world.get('b', 'n'), '7', 'the number');
    world.equal(
      await world.until(increment(world, 'b', 'other', 300)),
      'BAD_REQUEST!',
      'the id for another key',
    );
  },
};

function increment(world: World, node: string, key: string, age: number): Promise<string> {
  return ask(world, node, key, { id: ID, age });
}

function count(world: World, node: string): Promise<string> {
  return ask(world, node, 'n', {});
}

async function ask(world: World, node: string, key: string, call: Body): Promise<string> {
  const answer = await world.client(node).call(CHANGE, { op: 'increment', ...call }, key);
  if (answer.kind === 'error') return `${answer.code}${answer.definite ? '!' : '?'}`;
  return answer.kind === 'result' ? String(answer.body.value) : answer.kind;
}
