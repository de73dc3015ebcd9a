/** Socket.IO servers that share their rooms through the Redis adapter, each on another node. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdapter } from '@socket.io/redis-adapter';
import { createClient } from 'redis';
import { Server } from 'socket.io';
import { io as connect, type Socket } from 'socket.io-client';
import t, { type Test } from 'tap';
import { HOST } from '../process/ports.ts';
import { startServers } from './servers.ts';

const REQUEST_MS_MAX = 60_000;

t.test('@socket.io/redis-adapter', async (t) => {
  const { addresses } = await startServers(t);
  const first = await serve(t, addresses[0]!);
  const second = await serve(t, addresses.at(-1)!);

  const received = next(second.client, 'news');
  first.server.emit('news', 'é', Buffer.of(0, 255));
  t.strictSame(await received, ['é', Buffer.of(0, 255)], "a broadcast reaches the other server's client");

  const ids = (await first.server.fetchSockets()).map(({ id }) => id);
  t.strictSame(ids.sort(), [first.client.id, second.client.id].sort(), 'a request waits for every server');

  second.server.on('ask', (reply) => reply('second'));
  t.strictSame(await first.server.serverSideEmitWithAck('ask'), ['second']);
});

async function serve(t: Test, address: string): Promise<{ server: Server; client: Socket }> {
  const publisher = createClient({ url: `redis://${address}` });
  const subscriber = publisher.duplicate();
  await Promise.all([publisher.connect(), subscriber.connect()]);
  const http = createServer().listen(0, HOST);
  const server = new Server(http, {
    adapter: createAdapter(publisher, subscriber, { requestsTimeout: REQUEST_MS_MAX }),
  });
  await once(http, 'listening');
  // The adapter does not wait for its subscriptions. This reply follows their confirmations.
  await subscriber.ping();
  const client = connect(`http://${HOST}:${(http.address() as AddressInfo).port}`);
  t.teardown(async () => {
    client.close();
    await server.close();
    await Promise.all([publisher.close(), subscriber.close()]);
  });
  await next(client, 'connect');
  return { server, client };
}

function next(socket: Socket, event: string): Promise<unknown[]> {
  return new Promise((resolve) => socket.once(event, (...args: unknown[]) => resolve(args)));
}
