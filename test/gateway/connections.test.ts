/** Connections that a node does not keep: one too many, and those on which nothing comes of what was begun. */
import t from 'tap';
import { STATUS } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { brief } from '../support/frame-client.ts';
import { IS_LONG } from '../support/long.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';

async function closesWithin(
  cluster: Cluster,
  client: RespClient,
  ms: number,
  drip: string,
): Promise<boolean> {
  for (let passed = 0; passed < ms && !client.isClosed; passed += 500) {
    client.send(drip);
    await cluster.run(500);
  }
  return client.isClosed;
}

async function crowd(cluster: Cluster, node: string, size: number): Promise<RespClient[]> {
  const clients: RespClient[] = [];
  while (clients.length < size) {
    clients.push(await RespClient.connect(cluster, node, `crowd${clients.length}`));
  }
  return clients;
}

t.test('at the connection limit, only peers are admitted', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a', 'b'], options: { clientsMax: 16 } });
  const connect = (host: number) => RespClient.connect(cluster, 'b', `host${host}`);
  // One of them is the other member, which dials this one.
  const [first] = await crowd(cluster, 'b', 15);
  t.equal(await first!.run('CONFIG', 'GET', 'maxclients'), '["maxclients", "16"]');
  const late = await connect(15);
  t.equal(await late.run('PING'), '-ERR max number of clients reached');
  const refused = await cluster.until(cluster.client('b').get('k'));
  t.matchStrict(refused, { kind: 'error', code: 'BUSY', definite: true });
  const silent = await connect(16);
  await cluster.eventually(() => silent.isClosed);

  cluster.network.reset('a', 'b');
  const next = await connect(17);
  t.equal(await next.run('PING'), '+PONG', 'in the place of the member');
  await cluster.run(3000);
  t.matchStrict(await first!.run('INFO', 'replication'), /members_alive:2\b/, 'which is back all the same');
  t.matchStrict(await first!.run('INFO', 'stats'), /rejected_connections:2\b/);
  t.equal(
    cluster.log.filter((line) => line.includes('connection limit reached')).length,
    1,
    'the log says so once',
  );
});

t.test('once the reserve for peers is used too, every connection is refused', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'], options: { clientsMax: 8 } });
  const clients = await crowd(cluster, 'a', 10);
  await cluster.eventually(() => clients[9]!.isClosed);
  t.strictSame(clients.map(({ isClosed }) => isClosed).indexOf(true), 9);
});

t.test('an unknown protocol is rejected at its first byte', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  // TLS, memcached's binary protocol, an old TLS.
  for (const byte of [0x16, 0x80, 0xff, 0x7f]) {
    const client = await RespClient.connect(cluster, 'a', `host${byte}`);
    client.send(Uint8Array.of(byte, 1, 2, 3));
    await cluster.eventually(() => client.isClosed);
    t.matchStrict(client.replies, [/^-ERR this port accepts only/]);
  }
});

t.test('a command that trickles in times out', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const dripping = await RespClient.connect(cluster, 'a');
  dripping.send('*2\r\n$3\r\nGET\r\n$8000\r\n');
  t.ok(await closesWithin(cluster, dripping, 90_000, 'x'));
  const slow = await RespClient.connect(cluster, 'a', 'slow');
  t.notOk(await closesWithin(cluster, slow, 90_000, 'PING\r\n'));
});

if (IS_LONG)
  t.test('a reply that is read slowly is waited for, however long it takes', async (t) => {
    const cluster = await Cluster.formed({ nodes: ['a'] });
    const slow = await RespClient.connect(cluster, 'a', 'slow');
    const value = 'x'.repeat(8 * 1024 * 1024);
    t.equal(await slow.run('SET', 'big', value), '+OK');
    cluster.network.windowBytes = 64 * 1024;
    cluster.network.setDelayOneWay('a', 'slow', [1000, 1000]);
    slow.send(encodeCommand(['GET', 'big']));
    await cluster.eventually(() => slow.isClosed || slow.replies.length === 2, 600_000);
    t.equal(slow.replies[1]?.length, value.length + 2);
  });

t.test('a native client that never reads is disconnected', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = cluster.client('a');
  t.equal(brief(await cluster.until(client.set('big', 'x'.repeat(4_000_000)))), 'done');
  const { connection } = (await cluster.until(client.connect()))!;
  connection.pause();
  for (let i = 0; i < 3; i++) void client.get('big');
  const waiting = () => (cluster.gauges('a') as { outboxBytes: number }).outboxBytes;
  await cluster.run(50_000);
  t.ok(waiting() > 1_000_000, `${waiting()} bytes wait`);
  await cluster.run(60_000);
  t.equal(waiting(), 0);
  t.equal(cluster.log.filter((line) => line.includes('"it is not reading its replies"')).length, 1);
});

t.test('a half-closed native client gets its replies', async (t) => {
  const cluster = await Cluster.formed();
  const client = cluster.client('a');
  t.equal(brief(await cluster.until(client.set('k', 'v'))), 'done');
  const { connection } = (await cluster.until(client.connect()))!;
  const answers = [client.get('k'), client.get('none'), client.call(STATUS, {})];
  await cluster.run(0);
  connection.end();
  t.strictSame((await cluster.until(Promise.all(answers.slice(0, 2))))!.map(brief), ['v', 'absent']);
  t.matchStrict(await cluster.until(answers[2]!), { kind: 'result' });
  await cluster.eventually(() => client.connection === undefined);
});
