/** A real node disconnects a client that ignores a protocol error. */
import { once } from 'node:events';
import { connect } from 'node:net';
import t from 'tap';
import { RealCluster } from '../support/real-cluster.ts';
import { HOST } from './ports.ts';

const WRITE_INTERVAL_MS = 100;
/** A count instead of a time, so that a stalled machine cannot exceed it. The linger for silent clients is 300 writes. */
const WRITES_MAX = 200;

t.test('a Redis client that keeps writing gets the error, and is then disconnected', async (t) => {
  const cluster = await RealCluster.start(t, 1, ['--storage', 'memory']);
  const port = Number(cluster.node('n1').address.split(':')[1]);
  const socket = connect({ host: HOST, port, allowHalfOpen: true }).on('error', () => {});
  let received = '';
  socket.on('data', (chunk) => (received += chunk));
  socket.write('PING\r\n*1\r\n$x\r\n');
  await once(socket, 'data');
  let writes = 0;
  const writer = setInterval(
    () => (++writes < WRITES_MAX ? socket.write('PING\r\n') : socket.destroy()),
    WRITE_INTERVAL_MS,
  );
  await new Promise((resolve) => socket.once('close', resolve));
  clearInterval(writer);
  t.matchStrict(received, /^\+PONG\r\n-ERR Protocol error: [^\r]*\r\n$/);
  t.ok(writes < WRITES_MAX, 'the node closed the connection');
});
