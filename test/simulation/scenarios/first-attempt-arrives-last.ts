import type { Body } from '../../../src/wire/body.ts';
import { CHANGE } from '../../../src/wire/message-type.ts';
import { attemptsOf } from '../../support/request-ids.ts';
import type { Scenario, World } from '../scenario.ts';

export const firstAttemptArrivesLast: Scenario = {
  name: 'first-attempt-arrives-last',
  story:
    'A client sends an increment with a request id to node a, then retries at node b, and the retry executes first. When the first attempt arrives, node a finds the receipt, and returns the retry’s result without incrementing again.',
  async run(world) {
    const { clock } = await world.formed();
    world.equal(await count(world, 'a'), '1', 'an increment at a');
    const late = attemptsOf(1, 1, clock.wallMs());
    world.equal(await count(world, 'b', late.retry), '2', 'the second try, at b');
    world.equal(await count(world, 'a'), '3', 'an increment at a');
    world.equal(await count(world, 'a', late.first), '2', 'the first try, at a');
    world.equal(await count(world, 'a'), '4', 'an increment at a');
    const other = attemptsOf(1, 2, clock.wallMs());
    world.equal(await count(world, 'a', other.first), '5', 'one with another id');
    world.equal(await count(world, 'a', other.retry), '5', 'sent again');
    world.equal(await count(world, 'c', other.retry), '5', 'and to c');
    world.equal(await world.get('b', 'n'), '5', 'the number');
  },
};

async function count(world: World, node: string, call: Body = {}): Promise<string> {
  const answer = await world.until(world.client(node).call(CHANGE, { op: 'increment', ...call }, 'n'));
  return answer.kind === 'result' ? String(answer.body.value) : answer.kind;
}
