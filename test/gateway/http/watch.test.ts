/** `GET /v1/watch`, on a node that runs on a virtual clock. */

import t from 'tap';
import { watchesOn } from '../../client/watch-rig.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { HttpRig } from './rig.ts';

const rig = await HttpRig.formed({ nodes: ['a'] });
const { cluster } = rig;
const gateway = rig.gateway('a');

async function write(line: string, body = ''): Promise<void> {
  await rig.ask(line, { body });
  await cluster.run(200);
}

async function listen(query: string, lastId?: string) {
  const headers = { host: '127.0.0.1:8400', 'last-event-id': lastId };
  const readBody = async () => new Uint8Array(0);
  const request = {
    method: 'GET',
    target: `/v1/watch?${query}`,
    headers,
    remote: 'client:1',
    client: new TestHttpClient(),
    readBody,
  };
  const { status, body } = await cluster.until(gateway.onRequest(request));
  const stream = {
    status,
    text: '',
    hasEnded: false,
    /** The client reads nothing until this resolves. */
    blocked: Promise.resolve(),
    lastId: () => [...stream.text.matchAll(/^id: (.*)$/gm)].at(-1)![1]!,
    /** States without their versions, and the names of other events. */
    events: () =>
      [...stream.text.matchAll(/^event: (\w+)\n(?:id: .*\n)?data: (.*)\n\n/gm)].map(([, name, data]) =>
        name === 'state' ? data!.replace(/,"version":(null|"[^"]+")/, '') : name,
      ),
  };
  void (async () => {
    for await (const chunk of body instanceof Uint8Array ? [body] : body) {
      stream.text += Buffer.from(chunk).toString();
      await stream.blocked;
    }
    stream.hasEnded = true;
  })();
  await cluster.run(200);
  return stream;
}

t.test('a key stream has states only, and a reconnect repeats none', async (t) => {
  const stream = await listen('key=k');
  const absentId = stream.lastId();
  t.strictSame((await listen('key=k', absentId)).events(), []);
  await write('PUT /v1/kv/k', 'line\none');
  const presentId = stream.lastId();
  t.strictSame((await listen('key=k', presentId)).events(), []);
  t.strictSame((await listen('key=k', absentId)).events(), ['{"key":"k","value":"line\\none"}']);
  await write('DELETE /v1/kv/k');
  t.strictSame((await listen('key=k', presentId)).events(), ['{"key":"k","value":null}']);
  t.strictSame(stream.events(), [
    '{"key":"k","value":null}',
    '{"key":"k","value":"line\\none"}',
    '{"key":"k","value":null}',
  ]);
  await cluster.run(6000);
  t.matchStrict(stream.text, /\n\n:\n\n$/, 'an idle stream has heartbeats');
});

t.test('a prefix stream brackets its listing, in the database that it names', async (t) => {
  await write('PUT /v1/kv/p:1?db=1', 'one');
  await write('PUT /v1/kv/p:0', 'zero');
  const [full, bare] = [await listen('prefix=p:&db=1'), await listen('prefix=p:&db=1&values=false')];
  await write('POST /redis?db=1', '["SADD","p:2","x"]');
  t.strictSame(full.events(), [
    'reset',
    '{"key":"p:1","value":"one"}',
    'synced',
    '{"key":"p:2","type":"set","value":["x"]}',
  ]);
  t.strictSame(bare.events(), [
    'reset',
    '{"key":"p:1","type":"string"}',
    'synced',
    '{"key":"p:2","type":"set"}',
  ]);
});

t.test('a client that does not read misses intermediate states, and then gets the latest', async (t) => {
  const stream = await listen('key=slow');
  let unblock = (): void => {};
  stream.blocked = new Promise((resolve) => (unblock = resolve));
  for (let i = 0; i < 10; i++) await write('PUT /v1/kv/slow', String(i).repeat(70_000));
  unblock();
  await cluster.run(500);
  t.ok(stream.events().length <= 5, `${stream.events().length} events`);
  t.matchStrict(stream.events().at(-1), /"value":"9/);
});

t.test('a stream that is abandoned or never read closes its watch', async (t) => {
  const before = watchesOn(cluster, 'a');
  await rig.ask('GET /v1/watch?key=k', { isEndless: true });
  t.equal(watchesOn(cluster, 'a'), before);
  const readBody = async () => new Uint8Array(0);
  const headers = { host: '127.0.0.1:8400' };
  await gateway.onRequest({
    method: 'HEAD',
    target: '/v1/watch?key=k',
    headers,
    remote: 'client:1',
    client: new TestHttpClient(),
    readBody,
  });
  t.equal(watchesOn(cluster, 'a'), before + 1);
  await cluster.run(1100);
  t.equal(watchesOn(cluster, 'a'), before);
});

t.test('a request needs either a key or a prefix', async (t) => {
  for (const query of ['', 'key=a&prefix=a', 'key=', 'key=&db=1'])
    t.equal((await rig.ask(`GET /v1/watch?${query}`)).status, 400, query);
});

t.test('a stopping node ends its streams, and asks a reconnecting EventSource to try again', async (t) => {
  const stream = await listen('prefix=p:');
  gateway.isStopping = true;
  await cluster.run(1100);
  t.ok(stream.hasEnded);
  const again = await listen('prefix=p:', stream.lastId());
  t.strictSame([again.status, again.events(), again.hasEnded], [200, ['problem'], true]);
  t.equal((await listen('prefix=p:')).status, 503);
});
