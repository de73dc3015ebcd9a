/** The library of 0.8.0 sends a random `id` instead of a request id on a connection whose WELCOME had no clock. */
import t from 'tap';
import { CHANGE } from '../../src/wire/message-type.ts';
import { parseClock } from '../../src/wire/request-id.ts';
import { stampAbove } from '../../src/wire/request-issuer.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';

t.test('a CHANGE with an `id` is refused with a clock, whose stamp the node accepts', async (t) => {
  const cluster = await Cluster.formed();
  const client = cluster.client('a');
  await cluster.until(client.set('n', '5'));
  const increment = async (fields: object) => {
    const answer = await cluster.until(client.call(CHANGE, { op: 'increment', ...fields }, 'n'));
    if (answer.kind !== 'result') throw new Error(brief(answer));
    return answer.body;
  };
  const id = new Uint8Array(16);
  t.equal((await increment({ id })).refused, true, 'a first attempt');
  const refusal = await increment({ id, age: 10 });
  t.equal(refusal.refused, true, 'a retry');
  const stamp = stampAbove(parseClock(refusal)!);
  t.equal((await increment({ request: [1, 1, 1, stamp, false] })).value, '6', 'neither has run');
});
