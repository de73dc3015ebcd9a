import { CHANGE } from '../../../src/wire/message-type.ts';
import type { Scenario, World } from '../scenario.ts';

const TOGETHER = 5;

export const lateForwardedOperation: Scenario = {
  name: 'late-forwarded-operation',
  story:
    'Nodes b and c forward increments of a contended key to node a, which stalls before it reads one from node b; node b times out and executes the increment itself. Node a resumes 14 seconds later, when the deduplication state has expired, and does not execute it a second time.',
  async run(world) {
    const cluster = await world.formed();
    const key = await keyOfFirst(world, 'a');
    await world.quiet(15_000);
    const nodes = ['a', 'b', 'c'];
    for (let i = 0; i < TOGETHER; i++)
      await world.until(Promise.all(nodes.map((node) => count(world, node, key))));
    world.equal(await world.get('b', key), String(nodes.length * TOGETHER), 'the number');
    cluster.pause('a');
    world.equal(await world.until(count(world, 'b', key)), '16', 'an increment at b');
    await world.quiet(14_000);
    cluster.resume('a');
    await world.quiet(5000);
    world.equal(await world.get('b', key), '16', 'the number in the end');
  },
};

async function keyOfFirst(world: World, node: string): Promise<string> {
  for (let i = 0; ; i++) if ((await world.owners(`n${i}`))[0] === node) return `n${i}`;
}

async function count(world: World, node: string, key: string): Promise<string> {
  const answer = await world.client(node).call(CHANGE, { op: 'increment' }, key);
  return answer.kind === 'result' ? String(answer.body.value) : answer.kind;
}
