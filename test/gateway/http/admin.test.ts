/** The operator's routes on a cluster of three, on the virtual network. */

import t from 'tap';
import type { HttpResponse } from '../../../src/ports/http.ts';
import { addressOf } from '../../support/cluster.ts';
import { TestHttpClient } from '../../support/http-client.ts';
import { HttpRig } from './rig.ts';

t.test('status, cluster, owners and log level are returned as JSON', async (t) => {
  const rig = await HttpRig.formed();
  t.matchStrict((await rig.ask('GET /v1/status')).json(), {
    name: 'a',
    state: 'serving',
    members: { length: 3 },
  });
  const cluster = (await rig.askNode('b', 'GET /v1/cluster')).json();
  t.matchStrict(cluster, { epoch: Number, self: 'b', live: ['a', 'b', 'c'], members: { length: 3 } });
  t.matchStrict((cluster.members as object[])[0], { name: 'a', live: true, slots: 4096, weight: 1 });
  const owners = (await rig.ask('GET /v1/owners/user%3A7')).json();
  t.matchStrict(owners, { key: 'user:7', slot: Number, hash: /^[0-9a-f]{16}$/, owners: { length: 3 } });
  t.strictSame((await rig.ask('GET /v1/log-level')).json(), { level: 'debug' });
  t.strictSame((await rig.ask('PUT /v1/log-level?level=warn')).json(), { level: 'warn' });
  t.strictSame((await rig.ask('GET /v1/log-level')).json(), { level: 'warn' });
  for (const line of ['PUT /v1/log-level', 'PUT /v1/log-level?level=loud', 'POST /v1/repair?slot=4096'])
    t.matchStrict((await rig.ask(line)).json(), { status: 400, code: 'BAD_REQUEST' }, line);
});

t.test('the status of all members names an unresponsive one within a second', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  const ask = async () => JSON.parse((await rig.askNode('b', 'GET /v1/status?all')).text) as object[];
  t.matchStrict(
    await ask(),
    ['a', 'b', 'c'].map((name) => ({ name, state: 'serving', uptimeMs: Number })),
  );
  cluster.crash('a');
  const startMs = cluster.clock.monotonicMs();
  t.matchStrict(await ask(), [
    { name: 'a', address: addressOf('a'), state: 'no answer', problem: String },
    { name: 'b', state: 'serving' },
    { name: 'c', state: 'serving' },
  ]);
  t.ok(cluster.clock.monotonicMs() - startMs <= 1010);
  cluster.isolate('c');
  t.matchStrict(await ask(), [{ state: 'no answer' }, { name: 'b' }, { name: 'c', state: 'no answer' }]);
  t.ok(cluster.clock.monotonicMs() - startMs <= 2020);
});

t.test('each slot lists its owners, and has a state only on an owner', async (t) => {
  const rig = await HttpRig.formed({ nodes: ['a', 'b', 'c', 'd'] });
  const { cluster } = rig;
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  const { slot } = (await rig.ask('GET /v1/owners/k')).json() as { slot: number };
  const views = JSON.parse((await rig.ask('GET /v1/slots')).text) as { owners: string[]; state?: string }[];
  t.equal(views.length, 4096);
  for (const view of views) {
    const isOwn = view.owners.includes('a');
    if (view.owners.length !== 3 || (view.state === 'in_sync') !== isOwn) t.fail(JSON.stringify(view));
  }
  const owner = views[slot]!.owners[0]!;
  await cluster.run(1000);
  const there = JSON.parse((await rig.askNode(owner, 'GET /v1/slots')).text)[slot];
  t.matchStrict(there, { slot, state: 'in_sync', keys: 1, tombstones: 0 });
});

t.test('a repair is awaited, or continues in the background', async (t) => {
  const rig = await HttpRig.formed();
  await rig.ask('PUT /v1/kv/k', { body: 'x' });
  const short = await rig.ask('POST /v1/repair?timeout=1ms');
  t.matchStrict([short.status, short.json()], [202, { node: 'a', repair: { comparisons: 8192 } }]);
  t.matchStrict((await rig.ask('POST /v1/repair')).json(), {
    status: 503,
    code: 'BUSY',
    detail: /is already running a repair/,
  });
  await rig.cluster.eventually(async () => {
    const { antiEntropy } = (await rig.ask('GET /v1/status')).json();
    return (antiEntropy as { repair: unknown }).repair === null;
  });
  const whole = await rig.ask('POST /v1/repair?slot=7&timeout=10s');
  t.matchStrict(
    [whole.status, whole.json()],
    [200, { node: 'a', slots: 1, peers: ['b', 'c'], problems: { length: 0 } }],
  );
});

t.test('the event stream sends the cluster at once, and after each membership change', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  const gateway = rig.gateway('a');
  const listen = (): Promise<HttpResponse> =>
    gateway.onRequest({
      method: 'GET',
      target: '/v1/cluster/events',
      headers: {},
      remote: '',
      client: new TestHttpClient(),
      readBody: async () => new Uint8Array(0),
    });
  const answer = await listen();
  t.matchStrict([answer.status, answer.headers['Content-Type']], [200, 'text/event-stream']);
  const events = (answer.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  const next = async () => {
    const { value } = await cluster.until(events.next());
    const text = Buffer.from(value as Uint8Array).toString();
    const data = /^event: cluster\ndata: (.*)\n\n$/.exec(text)?.[1];
    return data === undefined ? text : JSON.parse(data).live;
  };
  t.strictSame(await next(), ['a', 'b', 'c']);
  t.equal(gateway.listeners, 1);
  t.equal(await next(), ':\n\n', 'nothing has happened for a while');
  cluster.crash('c');
  t.strictSame(await next(), ['a', 'b']);
  for (const isBack of [true, false, true]) {
    if (isBack) await cluster.restart('c');
    else cluster.crash('c');
    await cluster.run(5000);
  }
  t.strictSame(await next(), ['a', 'b', 'c'], 'a client that does not read gets only the current state');
  t.matchStrict(await next(), ':\n\n');
  gateway.listeners = 1000;
  const refused = await listen();
  t.equal(refused.status, 503);
  gateway.isStopping = true;
  t.ok((await cluster.until(events.next())).done, 'it ends with the node');
  t.equal(gateway.listeners, 999);
});

t.test('the slow log covers every protocol', async (t) => {
  const rig = await HttpRig.formed();
  rig.cluster.isolate('a');
  await rig.ask('PUT /v1/kv/a%2F1?timeout=200ms', { body: 'x', headers: { 'user-agent': 'tests' } });
  const client = rig.cluster.client('a');
  await rig.cluster.until(client.set('b', 'x', { budgetMs: 200 }));
  await rig.cluster.until(client.append('c', 'x', { budgetMs: 200 }));
  await rig.ask('POST /redis', { body: '["CONFIG","SET","slowlog-log-slower-than","0"]' });
  const { entries } = (await rig.ask('GET /v1/slowlog')).json() as { entries: object[] };
  t.matchStrict(entries, [
    { command: 'POST /redis' },
    { command: 'config|set' },
    { command: 'change', operation: 'append', key: 'c', clientName: '' },
    { command: 'set', key: 'b', client: String },
    { id: 0, command: 'PUT /v1/kv/{key}', key: 'a/1', client: '127.0.0.1:50000', clientName: 'tests' },
  ]);
  const { elapsedMs, at } = entries[4] as { elapsedMs: number; at: number };
  t.ok(elapsedMs >= 200 && elapsedMs < 300, `${elapsedMs} ms`);
  t.ok(Math.abs(at - rig.cluster.clock.wallMs()) < 1000);
  t.equal(((await rig.ask('GET /v1/slowlog?limit=1')).json().entries as object[]).length, 1);
});

t.test('the slow log has the key of an HTTP request, wherever the request gave it', async (t) => {
  const rig = await HttpRig.formed();
  await rig.ask('POST /redis', { body: '["CONFIG","SET","slowlog-log-slower-than","0"]' });
  for (const [request, key, body] of [
    ['PUT /v1/kv/?keyBase64=Li4', '..', 'x'],
    ['GET /v1/kv/?keyBase64=Li4', '..'],
    ['GET /set?key=a&value=1', 'a'],
    ['GET /get?key=b', 'b'],
    ['GET /get/key=c', 'c'],
    ['DELETE /delete?key=d', 'd'],
    ['PUT /put', 'e', '{"key":"e","value":"1"}'],
    ['GET /GET', 'f', '{"Key":"f"}'],
  ] as const) {
    await rig.ask(request, body === undefined ? {} : { body });
    t.matchStrict(
      (await rig.ask('GET /v1/slowlog?limit=1')).json().entries,
      [{ key: new RegExp(`^${key}$`) }],
      request,
    );
  }
});

t.test('hot keys cover every protocol', async (t) => {
  const rig = await HttpRig.formed();
  const { cluster } = rig;
  for (let i = 0; i < 20; i++) {
    await rig.ask('GET /v1/kv/hot');
    await rig.ask('POST /v1/kv/warm/incr');
    if (i % 2 === 0) await cluster.until(cluster.client('a').set('warm', '1'));
    await rig.ask(`POST /redis/set/cold${i}/x`);
  }
  await rig.ask('GET /v1/kv/%FF');
  const view = (await rig.ask('GET /v1/hotkeys?limit=2')).json();
  t.matchStrict(view, { node: 'a', requestsPerSecond: Number, keys: [{ key: 'warm' }, { key: 'hot' }] });
  const [warm, hot] = view.keys as { share: number }[];
  t.ok(Math.abs(warm!.share - 30 / 71) < 0.02, `${warm!.share}`);
  t.ok(Math.abs(hot!.share - 20 / 71) < 0.02, `${hot!.share}`);
  const all = (await rig.ask('GET /v1/hotkeys?limit=99')).json().keys as object[];
  t.matchStrict([all.length, all.at(-1)], [23, { keyBase64: '/w==' }]);
});
