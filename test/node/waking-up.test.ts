/** What a node answers that has stalled, as a suspended machine does: its links look dead to it, and often are. */
import t from 'tap';
import { encodeBody } from '../../src/wire/body.ts';
import { HELLO } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';
import { rawFrame } from '../support/wire.ts';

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

t.test('a handshake that arrives in pieces does not wait with the clients', async (t) => {
  const body = encodeBody({ protocol: 1, role: 'peer', name: 'x' });
  const hello = rawFrame({ type: HELLO, flags: 0, id: 1, key: new Uint8Array(0), body });
  for (const cut of [2, 5, hello.length - 1]) {
    const cluster = await Cluster.formed();
    const [peer, client] = [cluster.client('b'), await RespClient.connect(cluster, 'b')];
    await cluster.until(peer.sendRaw(hello.subarray(0, cut)));
    await cluster.run(1000);
    cluster.isolate('b');
    cluster.pause('b');
    await cluster.run(3000);
    cluster.resume('b');
    let isAnswered = false;
    cluster.network.onWrite = ({ host, peerHost }) => {
      isAnswered ||= host === 'b' && !cluster.names.includes(peerHost);
    };
    client.send(encodeCommand(['PING']));
    await cluster.until(peer.sendRaw(hello.subarray(cut)));
    await cluster.run(100);
    t.strictSame([isAnswered, client.replies], [true, []], `cut after ${cut} bytes`);
  }
});
