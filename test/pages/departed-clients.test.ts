/** The work of a paged read ends with its client, on every protocol. */

import t from 'tap';
import { pause } from '../../src/ports/pause.ts';
import { HttpRig } from '../gateway/http/rig.ts';
import { TestHttpClient } from '../support/http-client.ts';
import { RespClient } from '../support/resp-client.ts';
import { requestRig, times } from './request-rig.ts';

const CLIENTS = 8;
const LOAD_MS = 400;
/** Only one read at a time has room for these pages. */
const VALUE = 'v'.repeat(300_000);

const rig = await requestRig(['a'], { pageBytes: 2048, clientMemoryBytes: 1024 * 1024 });
const { cluster } = rig;
const { memory, pages } = rig.coordinatorOf('a');
const gateway = new HttpRig(cluster).gateway('a');
const admin = await RespClient.connect(cluster, 'a');
await admin.run('SET', 'string', VALUE);
await admin.run('APPEND', 'string', 'v');
await admin.run('HSET', 'hash', ...times(300, (i) => [`f${i}`, VALUE.slice(0, 1000)]).flat());
await admin.run('RPUSH', 'list', ...times(300, () => VALUE.slice(0, 1000)));
const cold = rig.chill('a');
cold.before = () => pause(cluster.clock, LOAD_MS);
/** A read may still load its few inner pages. */
let leafLoads = 0;
const { load } = pages;
pages.load = (key, refs) => {
  if (refs.length > 8) leafLoads++;
  return load(key, refs);
};

/** A process that exits closes only its side, unless it has unread input. */
interface Leaving {
  end(): void;
  close(): void;
}

function redis(...lines: string[]) {
  return async (): Promise<Leaving> => {
    const client = await RespClient.connect(cluster, 'a');
    client.send(lines.map((line) => `${line}\r\n`).join(''));
    return client;
  };
}

function http(line: string) {
  return async (): Promise<Leaving> => {
    const [method = '', target = ''] = line.split(' ');
    const client = new TestHttpClient();
    const readBody = async () => new Uint8Array(0);
    const request = { method, target, headers: { host: '127.0.0.1' }, remote: 'test:1', client, readBody };
    void gateway.onRequest(request).then(async ({ body }) => {
      // The first bytes of a response would reset the connection.
      if (!(body instanceof Uint8Array)) for await (const _ of body) break;
      client.disconnect();
    });
    return { end: () => client.end(), close: () => client.disconnect() };
  };
}

function native(method: 'get' | 'getAny', key: string) {
  return async (): Promise<Leaving> => {
    const client = cluster.client('a');
    await cluster.until(client.connect());
    void client[method](key, { budgetMs: 10_000 });
    return { end: () => client.connection!.end(), close: () => client.close() };
  };
}

for (const [name, send] of Object.entries({
  GET: redis('GET string'),
  BITCOUNT: redis('BITCOUNT string'),
  MGET: redis('MGET string other'),
  MULTI: redis('MULTI', 'GET string', 'GET other', 'EXEC'),
  EVAL_RO: redis(`EVAL_RO "return #redis.call('hvals', KEYS[1])" 1 hash`),
  LPOS: redis('LPOS list none'),
  'a native get': native('get', 'string'),
  'HTTP GET': http('GET /v1/kv/string'),
  'GET through /redis': http('POST /redis/get/string'),
  'a listing with values': http('GET /v1/keys?prefix=hash&values'),
}))
  for (const how of ['end', 'close'] as const)
    await t.test(`${name}: the loads stop after the clients ${how} their connections`, async (t) => {
      const { loads } = cold;
      const clients: Leaving[] = [];
      for (let i = 0; i < CLIENTS; i++) clients.push(await send());
      await cluster.run(50);
      for (const client of clients) client[how]();
      await cluster.run(how === 'end' ? 1050 : 50);
      leafLoads = 0;
      await cluster.run(3 * CLIENTS * LOAD_MS);
      t.equal(leafLoads, 0);
      t.ok(cold.loads > loads, 'they were at work');
      t.equal(memory.status().usedBytes, 0);
    });

await t.test('a half-closed client that takes its replies gets them all', async (t) => {
  const count = 12;
  cold.before = () => pause(cluster.clock, LOAD_MS / 2);
  const client = await RespClient.connect(cluster, 'a');
  client.send('GET string\r\n'.repeat(count));
  client.end();
  const startMs = cluster.clock.monotonicMs();
  await cluster.eventually(() => client.isClosed);
  t.ok(cluster.clock.monotonicMs() - startMs > 1000, 'longer than the grace');
  t.strictSame(
    client.replies.map(({ length }) => length > VALUE.length),
    times(count, () => true),
  );
});

await t.test('a half-closed client gets a small read, however slow', async (t) => {
  cold.before = () => pause(cluster.clock, 1500);
  const client = await RespClient.connect(cluster, 'a');
  client.send('HSTRLEN hash f7\r\n');
  client.end();
  await cluster.eventually(() => client.isClosed);
  t.strictSame(client.replies, [':1000']);
});

await t.test('a GET that waits for memory loads nothing meanwhile', async (t) => {
  cold.before = () => undefined;
  const client = await RespClient.connect(cluster, 'a');
  memory.ledger.unsent += 2 * memory.ledger.limitBytes;
  leafLoads = 0;
  client.send('GET string\r\n');
  await cluster.run(1000);
  t.equal(leafLoads, 0);
  memory.ledger.unsent -= 2 * memory.ledger.limitBytes;
  await cluster.eventually(() => client.replies[0]?.includes(VALUE) === true);
});
