import type { Body } from '../../../src/wire/body.ts';
import { CHANGE } from '../../../src/wire/message-type.ts';
import { attemptsOf } from '../../support/request-ids.ts';
import type { Scenario, World } from '../scenario.ts';

export const incrementSentAgain: Scenario = {
  name: 'increment-sent-again',
  story:
    'Node a crashes after the replicas accept an increment but before it replies, and the client retries with the same request id at nodes b and c. Every retry returns the original result without incrementing again. Once a plain write has erased the receipt, a retry is refused.',
  async run(world) {
    const { network, clock } = await world.formed();
    for (const other of ['b', 'c']) network.setDelay('a', other, [10, 10]);
    const { first, retry } = attemptsOf(1, 1, clock.wallMs());
    const unanswered = increment(world, 'a', first);
    await clock.runUntil(world.nowMs + 1000, () => world.stored(['n'])['1'] === 3);
    world.equal(world.disks('n'), { a: '1', b: '1', c: '1' }, 'on the disks');
    world.crash('a');
    world.equal(await world.until(unanswered), 'CONNECTION_LOST?', 'its answer');
    world.equal(await world.until(increment(world, 'b', retry)), '1', 'sent again to b');
    const others = [increment(world, 'b'), increment(world, 'b', retry), increment(world, 'b')];
    world.equal(await world.until(Promise.all(others)), ['2', '1', '3'], 'and again, while others count');
    world.equal(await world.until(increment(world, 'c', retry)), '1', 'and once more');
    world.equal(await world.set('c', 'n', '7'), 'done', 'another client sets it to 7');
    world.equal(await world.until(increment(world, 'c', retry)), 'refused', 'sent again to c');
    world.equal(await world.get('b', 'n'), '7', 'the number');
  },
};

async function increment(world: World, node: string, call: Body = {}): Promise<string> {
  const answer = await world.client(node).call(CHANGE, { op: 'increment', ...call }, 'n');
  if (answer.kind === 'error') return `${answer.code}${answer.definite ? '!' : '?'}`;
  if (answer.kind !== 'result') return answer.kind;
  return answer.body.refused === true ? 'refused' : String(answer.body.value);
}
