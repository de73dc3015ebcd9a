/** An outbox on a real socket, whose writes alternate between the descriptor and the stream. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Connection } from '../../src/ports/network.ts';
import { Flusher, Outbox } from '../../src/wire/outbox.ts';
import { until } from '../process/program.ts';

async function pair(t: Test) {
  const server = createServer().listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const accepted = once(server, 'connection');
  const handler = { onData() {}, onDrain() {}, onClose() {} };
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const connection = await new Promise<Connection>((resolve) =>
    new TcpNetwork().connect(address, handler, resolve),
  );
  const [far] = (await accepted) as [Socket];
  t.teardown(() => far.destroy());
  return { connection, far };
}

t.test('bytes keep their order when the socket fills up and drains', async (t) => {
  const { connection, far } = await pair(t);
  const outbox = new Outbox(connection, new Flusher(new SystemClock()));
  const received: Buffer[] = [];
  far.on('data', (bytes: Buffer) => received.push(bytes));
  let words = 0;
  const send = (count: number): void => {
    for (let i = 0; i < count; i++) {
      const at = outbox.reserve(4);
      outbox.view.setUint32(at, words++);
    }
    outbox.flush();
  };
  // The kernel has room again before the stream has noticed.
  far.on('data', () => connection.bufferedBytes > 0 && send(1));
  for (let round = 0; round < 3; round++) {
    while (connection.bufferedBytes < 1_000_000) send(10_007);
    await until('all bytes arrive', () => far.bytesRead >= outbox.sentBytes);
  }
  const all = Buffer.concat(received);
  let inOrder = 0;
  while (inOrder < words && all.readUInt32BE(4 * inOrder) === inOrder) inOrder++;
  t.strictSame([inOrder, all.length], [words, 4 * words]);
});

for (const close of ['end', 'destroy'] as const)
  t.test(`after ${close}, nothing is written to the descriptor, which another socket may have`, async (t) => {
    const { connection } = await pair(t);
    t.equal(connection.tryWrite!(new Uint8Array(9), 3), process.platform === 'win32' ? 0 : 3);
    connection[close]();
    t.equal(connection.tryWrite!(new Uint8Array(9), 3), 0);
  });
