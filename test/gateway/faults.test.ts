/** Planted bugs: one in a gateway closes only its connection, and one in replication ends the node. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { WatchStream } from '../../src/gateway/http/watch-stream.ts';
import { CountedResponder } from '../../src/gateway/native/counted-responder.ts';
import { NativeSession } from '../../src/gateway/native/session.ts';
import { Subscriptions } from '../../src/gateway/redis/clients/subscriptions.ts';
import { RedisSession } from '../../src/gateway/redis/connection/session.ts';
import { BufferedExchange } from '../../src/gateway/redis/execution/buffered-exchange.ts';
import { Invocation } from '../../src/gateway/redis/execution/invocation.ts';
import { KeySequence } from '../../src/gateway/redis/execution/key-sequence.ts';
import { ValuePasses } from '../../src/gateway/redis/execution/value-passes.ts';
import { DirectRunner } from '../../src/gateway/redis/pipeline/direct-runner.ts';
import { Pipeline } from '../../src/gateway/redis/pipeline/pipeline.ts';
import { Proposer } from '../../src/replication/atomic/proposer.ts';
import { BatchedReads } from '../../src/replication/coordinator/batched-reads.ts';
import { WriteRequest } from '../../src/replication/coordinator/write-request.ts';
import { Replica } from '../../src/replication/replica/replica.ts';
import { ServiceSession } from '../../src/service/session.ts';
import { TransactionView } from '../../src/transactions/view.ts';
import { EVAL, EVENT, MESSAGE, POST, RESULT, STATUS, SUBSCRIBE, WATCH } from '../../src/wire/message-type.ts';
import { Outbox } from '../../src/wire/outbox.ts';
import { ReplyWriter } from '../../src/wire/resp/reply-writer.ts';
import { Cluster } from '../support/cluster.ts';
import { type Answer, brief, type FrameClient } from '../support/frame-client.ts';
import { TestHttpClient } from '../support/http-client.ts';
import { projectRoot } from '../support/project-root.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';
import { sessionOn } from '../transactions/rig.ts';
import { HttpRig } from './http/rig.ts';

/** A class, one of its methods, and the condition under which that throws. */
type Bug = readonly [owner: { prototype: object }, method: string, when?: (...args: unknown[]) => boolean];

/** The method throws once. */
function plant(t: Test, [{ prototype }, method, when = () => true]: Bug): void {
  const original = Reflect.get(prototype, method);
  const restore = () => Reflect.set(prototype, method, original);
  t.teardown(restore);
  Reflect.set(prototype, method, function (this: unknown, ...args: unknown[]) {
    if (!when(...args)) return original.apply(this, args);
    restore();
    throw new TypeError('planted');
  });
}

function everyNth(number: number): () => boolean {
  let calls = 0;
  return () => ++calls % number === 0;
}

function send(client: RespClient, lines: string): void {
  client.send(Buffer.concat(lines.split('; ').map((line) => encodeCommand(line.split(' ')))));
}

const rig = await HttpRig.formed({ allowsGatewayFaults: true });
const { cluster } = rig;
const { host } = cluster.machine('a').node!;
const connect = () => RespClient.connect(cluster, 'a');
const other = await connect();
await cluster.eventually(async () => (await other.run('RPUSH', 'list', 'x')) === ':1');
await other.run('MSET', 'k', '1', 'j', '1', 'large', 'x'.repeat(20_000));
const VALUES = await other.run('MGET', 'k', 'j');

/** The fault is logged once, has changed neither `k` nor `j`, and has left nothing behind. */
async function checkContained(t: Test): Promise<void> {
  await cluster.run(100);
  const logged = [...cluster.log.splice(0), ...rig.defects.splice(0)].filter((line) =>
    line.includes('planted'),
  );
  t.equal(logged.length, 1);
  t.matchStrict(logged[0], /internal error.*"stack":"TypeError: planted/);
  t.equal(await other.run('MGET', 'k', 'j'), VALUES);
  t.equal(await other.run('PUBLISH', 'c', 'm'), ':0');
  t.equal(host!.redis.clients.count, 1);
  t.equal(sessionOn(cluster, 'a').monitor().meters.watches.watches, 0);
}

const REDIS: readonly (readonly [where: string, lines: string, bug: Bug])[] = [
  ['a request', 'GET k; SET k 2', [RedisSession, 'onRequest']],
  ['a read callback', 'GET k', [DirectRunner, 'onRead']],
  ['a write callback', 'SET w 1', [DirectRunner, 'onWritten']],
  ['a read of many keys', 'MGET k j', [ValuePasses, 'onRead']],
  ['a shared read', 'GET large; GET large; GET large', [DirectRunner, 'onRead', everyNth(2)]],
  ['a strict read', 'QUORAL PIPELINE strict; GET k', [DirectRunner, 'onRead']],
  ['a timer', 'DEBUG SLEEP 0.01', [Invocation, 'reply']],
  ['the reply to an operation', 'INCR n', [Pipeline, 'beginReply']],
  ['an asynchronous command', 'DBSIZE', [ServiceSession, 'countKeys']],
  ['an asynchronous reply', 'DBSIZE', [ReplyWriter, 'integer']],
  ['a batch', Array(10).fill('INCR n').join('; '), [KeySequence, 'execute', everyNth(2)]],
  ['a one-key MULTI', 'MULTI; INCR k; INCR k; EXEC', [BufferedExchange, 'run', everyNth(2)]],
  ['a transaction', 'MULTI; INCR k; INCR j; EXEC', [TransactionView, 'execute', everyNth(2)]],
  [
    'a script',
    "EVAL redis.call('INCR','k')redis.pcall('INCR','j') 2 k j",
    [BufferedExchange, 'run', everyNth(2)],
  ],
  ['a script lookup', `EVALSHA ${'0'.repeat(40)} 0`, [Invocation, 'fail']],
  ['a login', 'HELLO 3 AUTH default x', [Pipeline, 'beginReply']],
  ['PUBLISH', 'PUBLISH c m', [ReplyWriter, 'integer']],
  ['SUBSCRIBE', 'SUBSCRIBE c', [Subscriptions, 'release']],
  ['UNSUBSCRIBE', 'UNSUBSCRIBE c', [ReplyWriter, 'push']],
];

for (const [where, lines, bug] of REDIS)
  t.test(`Redis: a bug in ${where} closes the connection`, async (t) => {
    const client = await connect();
    t.teardown(() => client.close());
    plant(t, bug);
    send(client, lines);
    await cluster.eventually(() => client.isClosed, 1000);
    await checkContained(t);
  });

t.test('a bug in one of the reads of a batch leaves the others their replies', async (t) => {
  const clients = [await connect()];
  while (clients.length < 4) clients.push(await connect());
  for (const client of clients) await client.run('PING');
  const value = await other.run('GET', 'k');
  plant(t, [DirectRunner, 'onRead', everyNth(2)]);
  // In one turn, so that the reads share a comparison.
  for (const session of host!.redis.clients.all().slice(1) as RedisSession[])
    session.onData(encodeCommand(['GET', 'k']));
  await cluster.run(100);
  t.strictSame(
    clients.map(({ replies }) => replies.slice(1)),
    [[value], [], [value], [value]],
  );
  for (const client of clients) client.close();
  await checkContained(t);
});

for (const node of ['a', 'b'])
  t.test(`a bug in the delivery of a message from ${node} closes only that subscriber`, async (t) => {
    const [first, second, publisher] = [
      await connect(),
      await connect(),
      await RespClient.connect(cluster, node),
    ];
    for (const client of [first, second]) await client.run('SUBSCRIBE', 'c');
    plant(t, [ReplyWriter, 'raw']);
    t.equal(await publisher.run('PUBLISH', 'c', 'm'), ':1');
    t.strictSame([first.isClosed, first.replies.length, second.replies.length], [true, 1, 2]);
    for (const client of [second, publisher]) client.close();
    await checkContained(t);
  });

const NATIVE: readonly (readonly [where: string, ask: (client: FrameClient) => Promise<Answer>, bug: Bug])[] =
  [
    ['a request', (client) => client.get('k'), [ServiceSession, 'get']],
    ['a read callback', (client) => client.get('k'), [NativeSession, 'onRead']],
    ['a write callback', (client) => client.set('w', '1'), [NativeSession, 'onWritten']],
    ['an error callback', (client) => client.get('k', { quorum: 5 }), [NativeSession, 'onError']],
    ['the slow log', (client) => client.get('k'), [CountedResponder, 'onElapsed']],
    ['a promise', (client) => client.append('k', 'x'), [ServiceSession, 'execute']],
    ['a reply', (client) => client.call(STATUS, {}), [Outbox, 'begin', (type) => type === RESULT]],
    [
      'a watch event',
      (client) => client.call(WATCH, { key: Buffer.from('k') }),
      [Outbox, 'begin', (type) => type === EVENT],
    ],
    [
      'a script',
      (client) => client.call(EVAL, { source: Buffer.from('return'), keys: [], args: [] }),
      [ServiceSession, 'transact'],
    ],
    [
      'a published message',
      async (client) => {
        const channel = Buffer.from('c');
        await client.call(SUBSCRIBE, { channels: [channel] });
        return client.call(POST, { channel, payload: channel });
      },
      [Outbox, 'begin', (type) => type === MESSAGE],
    ],
  ];

for (const [where, ask, bug] of NATIVE)
  t.test(`native: a bug in ${where} closes the connection`, async (t) => {
    plant(t, bug);
    t.equal(brief(await cluster.until(ask(cluster.client('a')))), 'CONNECTION_LOST?');
    await checkContained(t);
  });

async function request(method: string, target: string, body = '') {
  const readBody = async () => Buffer.from(body);
  const client = new TestHttpClient();
  const response = await rig
    .gateway('a')
    .onRequest({ method, target, headers: {}, remote: 'test:1', client, readBody });
  if (!(response.body instanceof Uint8Array)) for await (const _ of response.body);
  client.disconnect();
  return [response.status, response.headers.Connection];
}

const HTTP: readonly (readonly [where: string, target: string, bug: Bug])[] = [
  ['a route', '/v1/kv/k', [ServiceSession, 'execute']],
  ['a Redis request', '/redis/get/k', [RedisSession, 'onRequest']],
  ['a Redis callback', '/redis/get/k', [DirectRunner, 'onRead']],
];

for (const [where, target, bug] of HTTP)
  t.test(`HTTP: a bug in ${where} gets status 500, and closes the connection`, async (t) => {
    plant(t, bug);
    t.strictSame(await cluster.until(request('GET', target)), [500, 'close']);
    await checkContained(t);
  });

const STREAMS: readonly (readonly [where: string, request: Parameters<typeof request>, bug: Bug])[] = [
  ['a batch', ['POST', '/v1/kv/batch', '{"op":"get","key":"k"}'], [ServiceSession, 'execute']],
  ['a watch event', ['GET', '/v1/watch?key=k'], [WatchStream, 'onEvent']],
];

for (const [where, asked, bug] of STREAMS)
  t.test(`HTTP: a bug in ${where} aborts the stream`, async (t) => {
    plant(t, bug);
    await t.rejects(cluster.until(request(...asked)), /planted/);
    await checkContained(t);
  });

t.test('a bug in an operation fails only that operation of its batch', async (t) => {
  const [store, key, value] = [sessionOn(cluster, 'a'), Buffer.from('appended'), Buffer.from('x')];
  const broken = {
    op: 'append',
    get value(): Uint8Array {
      throw new TypeError('planted');
    },
  } as const;
  const sound = { op: 'append', value } as const;
  const outcomes = Promise.allSettled([sound, broken, sound].map((each) => store.execute(key, each)));
  t.matchStrict(await cluster.until(outcomes), [
    { status: 'fulfilled' },
    { reason: { code: 'INTERNAL', definite: true } },
    { status: 'fulfilled' },
  ]);
  await checkContained(t);
});

const FATAL: readonly (readonly [where: string, line: string, bug: Bug])[] = [
  ['the start of a read', 'GET k', [BatchedReads, 'tryAdd']],
  ['the local replica', 'SET k 1', [Replica, 'apply']],
  ['a replica behind an inbound link', 'SET k 1', [Replica, 'apply', everyNth(2)]],
  ['a reply to a write', 'SET k 1', [WriteRequest, 'onReply']],
];

for (const [where, line, bug] of FATAL)
  t.test(`a bug in ${where} ends the node`, async (t) => {
    // Each link is inbound at one of its ends.
    for (const node of ['a', 'b']) {
      const own = await Cluster.formed({ nodes: ['a', 'b'], allowsGatewayFaults: true });
      const client = await RespClient.connect(own, node);
      // The peer replies first. A throw in the disk's callback would be an unhandled rejection, which ends the test's process too.
      own.disk(node).syncMs = 50;
      plant(t, bug);
      await t.rejects(client.lines(line), /planted/);
    }
  });

t.test('a bug in the proposer ends the node even if the caller swallows it', async (t) => {
  plant(t, [Proposer, 'start']);
  sessionOn(cluster, 'a')
    .execute(Buffer.from('k'), { op: 'delete' })
    .catch(() => {});
  await t.rejects(cluster.run(100), /planted/);
});

t.test('no gateway starts a timer or a promise chain outside a fault boundary', async (t) => {
  const folder = join(projectRoot(), 'src', 'gateway');
  const unguarded =
    /host\.clock\.(setTimer|defer)\(|\bvoid [\w.#]+(?![^;]*(onFault|=> clock\.defer))[^;]*\.(then|finally)\(/;
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.ts'),
  );
  t.strictSame(
    files.filter((file) => unguarded.test(readFileSync(join(folder, file), 'utf8'))),
    [],
  );
});
