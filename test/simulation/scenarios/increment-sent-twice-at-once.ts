import type { Body } from '../../../src/wire/body.ts';
import { CHANGE } from '../../../src/wire/message-type.ts';
import { attemptsOf } from '../../support/request-ids.ts';
import type { Scenario, World } from '../scenario.ts';

export const incrementSentTwiceAtOnce: Scenario = {
  name: 'increment-sent-twice-at-once',
  story:
    'Two attempts with the same request id queue at node a behind another increment, and join the same batch. Node a applies the increment once and returns the same result to both.',
  async run(world) {
    const cluster = await world.formed();
    const { first, retry } = attemptsOf(1, 1, cluster.clock.wallMs());
    const asked = [ask(world), ask(world, first), ask(world, retry), ask(world)];
    world.equal(await world.until(Promise.all(asked)), ['1', '2', '2', '3'], 'the answers');
    world.equal(await world.get('b', 'n'), '3', 'the number');
  },
};

async function ask(world: World, id: Body = {}): Promise<string> {
  const body = { op: 'increment', ...id };
  const answer = await world.client('a').call(CHANGE, body, 'n');
  return answer.kind === 'result' ? String(answer.body.value) : answer.kind;
}
