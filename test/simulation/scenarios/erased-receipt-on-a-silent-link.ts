import { CHANGE } from '../../../src/wire/message-type.ts';
import { brief } from '../../support/frame-client.ts';
import type { Scenario, World } from '../scenario.ts';

export const erasedReceiptOnASilentLink: Scenario = {
  name: 'erased-receipt-on-a-silent-link',
  story:
    'Node a executes an increment that node b has forwarded, but its link to b is silent, and a plain write erases the receipt. Node b learns the result from node a through node c. If node a has crashed too, the outcome is indeterminate. The increment never runs twice.',
  async run(world) {
    const cluster = await world.formed();
    let key = 'n';
    while ((await world.owners(key))[0] !== 'a') key += 'n';
    await world.quiet(15_000);
    for (const crashes of [false, true]) {
      for (let i = 0; i < 10; i++)
        await world.until(Promise.all(cluster.names.map((node) => count(world, node, key))));
      const before = Number(await world.get('c', key));
      cluster.network.cutOneWay('a', 'b');
      const counting = count(world, 'b', key);
      await world.quiet();
      world.equal(await world.get('c', key), String(before + 1), 'the number before the plain write');
      world.equal(await world.set('c', key, '100'), 'done', 'the plain write');
      if (crashes) world.crash('a');
      const reply = await world.until(counting);
      cluster.heal();
      await world.quiet();
      world.equal(await world.get('c', key), '100', 'the number in the end');
      world.equal(reply, crashes ? 'QUORUM_CONTESTED?' : String(before + 1), 'the reply of node b');
    }
  },
};

async function count(world: World, node: string, key: string): Promise<string> {
  const answer = await world.client(node).call(CHANGE, { op: 'increment' }, key);
  return answer.kind === 'result' ? String(answer.body.value) : brief(answer);
}
