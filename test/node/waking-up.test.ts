/** What a node answers that has stalled, as a suspended machine does: its links look dead to it, and often are. */
import t from 'tap';
import { Cluster } from '../support/cluster.js';
import { encodeCommand, RespClient } from '../support/resp-client.js';

for (const pauseMs of [1500, 4000, 7000, 10_000, 10_300, 13_000, 60_000]) {
  t.test(`a request that has waited for ${pauseMs} ms is answered`, async (t) => {
    const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c'] });
    const client = await RespClient.connect(cluster, 'b');
    t.equal(await client.run('SET', 'k', 'v'), '+OK');
    client.replies.length = 0;
    cluster.pause('b');
    for (let i = 0; i < 10; i++) client.send(encodeCommand(['GET', 'k']));
    client.send(encodeCommand(['SET', 'k', 'w']));
    await cluster.run(pauseMs);
    cluster.resume('b');
    await cluster.eventually(() => client.replies.length === 11);
    t.strictSame(client.replies, [...Array(10).fill('"v"'), '+OK']);
  });
}

t.test('a request that is sent after a long stall is not mistaken for an old one', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b', 'c'] });
  const client = cluster.client('b');
  await cluster.until(client.set('k', 'v'));
  cluster.pause('b');
  const held = client.get('k');
  await cluster.run(60_000);
  cluster.resume('b');
  await cluster.until(held);
  const answer = await cluster.until(client.append('k', '+', { id: new Uint8Array(16) }));
  t.matchStrict(answer, { kind: 'value', value: 'v' });
});
