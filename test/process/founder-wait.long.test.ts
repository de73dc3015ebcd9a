/** A real founder on an empty disk: clients of every protocol wait with it, and it rejoins a cluster that still lists it. */
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connect as connectSocket } from 'node:net';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { connect } from '../../src/client/index.ts';
import { PATIENT, RealCluster } from '../support/real-cluster.ts';
import { freePorts, HOST } from './ports.ts';

const WAITING = /waiting for members of an existing cluster/;

t.test('requests that reach a new founder during its wait succeed afterwards', async (t) => {
  const cluster = await RealCluster.empty(t);
  const [port, httpPort] = (await freePorts(2)) as [number, number];
  const address = `${HOST}:${port}`;
  const founder = await cluster.add({ name: 'n1', address, options: ['--http', `${HOST}:${httpPort}`] });
  founder.start();
  await founder.program.says(WAITING);
  // It half-closes, as `printf … | nc` does.
  const socket = connectSocket(port, HOST);
  await once(socket, 'connect');
  socket.end('SET redis v\r\n');
  const [redis, http, client] = await Promise.all([
    text(socket),
    fetch(`http://${HOST}:${httpPort}/v1/kv/http`, { method: 'PUT', body: 'v' }),
    connect(address, { ...PATIENT, connectTimeoutMs: PATIENT.timeoutMs }),
  ]);
  t.teardown(() => client.close());
  t.strictSame([redis, http.status], ['+OK\r\n', 204]);
  t.strictSame(await client.getMany(['redis', 'http']), ['v', 'v']);
});

t.test('a founder that lost its disk serves only as a member of its old cluster', async (t) => {
  const cluster = await RealCluster.start(t, 3);
  const { clusterId } = await cluster.status('n2');
  const { address, data } = cluster.node('n1');
  await cluster.kill('n1');
  await rm(data, { recursive: true });
  // A long wait keeps the test independent of the machine's load; the first HELLO ends it.
  await (await cluster.add({ name: 'n1', address, data, options: ['--founder-wait', '50'] })).up();
  t.equal((await cluster.status('n1')).clusterId, clusterId);
});
