/** What the library publishes through `node:diagnostics_channel`, and the manual's recipe for OpenTelemetry. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, tracingChannel, unsubscribe } from 'node:diagnostics_channel';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import t, { type Test } from 'tap';
import type {
  CallMessage,
  ConflictMessage,
  ConnectionMessage,
  RetryMessage,
} from '../../src/client/index.ts';
import { codeBlocks, readPage } from '../docs/pages.ts';
import { Cluster } from '../support/cluster.ts';
import { methodNames } from './method-names.ts';
import { connected } from './on-cluster.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

const EVENTS = ['start', 'end', 'error', 'asyncStart', 'asyncEnd'];
const eventChannel = (event: string) => `tracing:quoral:call:${event}`;
const caller = new AsyncLocalStorage<string>();

function listen(t: Test, channel: string, listener: (message: unknown) => void): void {
  subscribe(channel, listener);
  t.teardown(() => void unsubscribe(channel, listener));
}

/** The channel's messages from now on, each with the caller in whose context it was published. */
function record<Message>(t: Test, channel: string): (Message & { caller?: string })[] {
  const messages: (Message & { caller?: string })[] = [];
  listen(t, channel, (message) => {
    const name = caller.getStore();
    messages.push({ ...(message as Message), ...(name !== undefined && { caller: name }) });
  });
  return messages;
}

const cluster = await Cluster.formed();
const kv = await connected(cluster, 'plain');
const keyed = await connected(cluster, 'keyed', { traceKeys: true, db: 3 });

t.test('a call has the events of a tracing channel, all with one message', async (t) => {
  const events: string[] = [];
  const messages = new Set();
  for (const event of EVENTS)
    listen(t, eventChannel(event), (message) => {
      events.push(event);
      messages.add(message);
    });
  await cluster.until(kv.set('k', 'v'));
  t.strictSame(events.splice(0), ['start', 'end', 'asyncStart', 'asyncEnd']);
  t.strictSame([...messages], [{ method: 'set', db: 0 }]);
  await t.rejects(cluster.until(kv.get('')), { code: 'BAD_REQUEST' });
  t.strictSame(events, EVENTS);
});

t.test('each call is one trace, whatever it does inside', async (t) => {
  const ended = record<CallMessage>(t, eventChannel('asyncEnd'));
  const rows: [call: () => Promise<unknown>, traces: string][] = [
    [() => keyed.getAndSet(Buffer.from('é'), 'v'), 'getAndSet é'],
    [() => keyed.update('u', () => 'v'), 'update u'],
    [() => keyed.update('u', async () => void (await keyed.get('inner'))), 'get inner, update u'],
    [() => keyed.update('u', () => null), 'update u'],
    [() => keyed.setMany({ a: '1', b: '2' }), 'setMany'],
    [() => keyed.transaction(async (tx) => tx.hashSet('h', 'f', (await tx.get('a'))!)), 'transaction'],
    [() => keyed.transaction(() => keyed.get('inner')), 'get inner, transaction'],
    [() => keyed.command('HSET', 'h', 'a', 1, 'b', 2, 'c', 3), 'command'],
    [() => keyed.eval('return 1'), 'eval'],
    [() => keyed.script('return 1').run(), 'script.run'],
    [() => keyed.listMove('from', 'to', 'left', 'right', { waitMs: 20 }), 'listMove from'],
    [() => keyed.list({ from: 'a', to: 'c', limit: 2, pageSize: 1 }).toArray(), 'list, list'],
    [() => keyed.scan({ prefix: 'a' }).next(), 'scan'],
    [() => keyed.hashScan('h').toArray(), 'hashScan h'],
    [
      async () => {
        await using lock = await keyed.lock('l', { ttlMs: 1000 });
        await keyed.lock('l', { ttlMs: 1000, waitMs: 100 });
        await lock!.extend();
      },
      'lock l, lock l, lock.extend l, lock.release l',
    ],
    [
      async () => {
        await using lease = await keyed.lease({ ttlMs: 1000 });
        await lease.set('s', 'v');
        await keyed.listPop('empty', { waitMs: 1000 });
      },
      'lease.set s, listPop empty, lease.close',
    ],
    [
      async () => {
        await using election = keyed.election('e');
        await election.campaign('v');
      },
      'election.campaign e, election.resign e',
    ],
    [async () => (await keyed.lock('r', { ttlMs: 1000, renew: true }))!.release(), 'lock r, lock.release r'],
  ];
  for (const [call, traces] of rows) {
    await cluster.until(call());
    const seen = ended.splice(0).map(({ method, key }) => (key === undefined ? method : `${method} ${key}`));
    t.equal(seen.join(', '), traces);
  }
});

t.test('every method of the client is traced, or is a known exception', async (t) => {
  const exceptions =
    `close lease election script view watch scan list hashScan hashScanBuffers setScan setScanBuffers
    sortedSetScan sortedSetScanBuffers learn call runCommand runRequest targetOf stopRenewals tracePage top events space
    restoreStep usesMajorities pinTo beginBackup beginIncrement readParts writeParts storeLimits getHeader compareAndExpire
    setTogether getTogether existTogether writeRevocably setBounded revoke`.split(/\s+/);
  const started = record<CallMessage>(t, eventChannel('start'));
  const names = methodNames(kv).filter((name) => !exceptions.includes(name));
  const calls = names.map((name) => Promise.try(() => Reflect.get(kv, name).call(kv)));
  await cluster.until(Promise.allSettled(calls));
  t.strictSame(
    started.map(({ method }) => method),
    names,
  );
});

t.test('messages contain no values, and keys only on request', async (t) => {
  const messages = [...EVENTS.map(eventChannel), 'quoral:retry', 'quoral:conflict'].map((name) =>
    record<CallMessage>(t, name),
  );
  for (const client of [kv, keyed]) {
    await cluster.until(client.set('secret-key', 'secret-value'));
    await cluster.until(client.get('secret-key'));
    const failures = [
      client.increment('secret-key'),
      client.eval("return redis.error_reply('secret-value')"),
      client.command('HINCRBY', 'secret-key', 'secret-value', 1),
      client.update('secret-key', (value) => Promise.reject(new Error(value!))),
    ];
    const outcomes = await cluster.until(Promise.allSettled(failures));
    for (const outcome of outcomes)
      t.matchStrict(inspect(outcome), /secret/i, 'the caller gets the whole error');
    const errors = messages[2]!.map(({ error }) => `${error!.code} ${error!.definite}`).toSorted();
    t.strictSame(errors, ['BAD_REQUEST true', 'OTHER false', 'SCRIPT_FAILED false', 'WRONG_TYPE true']);
    const published = messages.map((list) => list.splice(0));
    const text = inspect(published, { depth: null, showHidden: true });
    t.notMatch(text, /secret-value/i);
    t.equal(text.includes('secret-key'), client === keyed);
  }
});

t.test('a conflict is published in the context of each call that it concerns', async (t) => {
  const conflicts = record<ConflictMessage>(t, 'quoral:conflict');
  const rival = await connected(cluster, 'rival', { db: 3 });
  let interference: Promise<unknown> | undefined;
  const interfere = async () => {
    interference ??= rival.increment('n');
    await interference;
    return '0';
  };
  await cluster.until(
    Promise.all(['a', 'b'].map((name) => caller.run(name, () => keyed.update('n', interfere)))),
  );
  interference = undefined;
  await cluster.until(
    caller.run('c', () =>
      keyed.transaction(async (tx) => tx.set('n', `${await tx.get('n')}${await interfere()}`)),
    ),
  );
  t.strictSame(conflicts, [
    { method: 'update', db: 3, key: 'n', conflicts: 1, caller: 'a' },
    { method: 'update', db: 3, key: 'n', conflicts: 1, caller: 'b' },
    { method: 'transaction', db: 3, key: 'n', conflicts: 1, caller: 'c' },
  ]);
});

t.test('a retry is published in the context of its call, and a change of a connection in none', async (t) => {
  const retries = record<RetryMessage>(t, 'quoral:retry');
  const changes = record<ConnectionMessage>(t, 'quoral:connection');
  const scripted = new ScriptedCluster({ nodes: 1, replicas: 1 });
  const node = scripted.nodes[0]!;
  const { address } = node;
  const client = await caller.run('opener', () => scripted.connect({ traceKeys: true, db: 2 }));
  node.script = (request) => {
    if (node.received.length === 1) request.error('BUSY', true);
    else if (node.received.length === 2) node.drop();
    return node.received.length <= 2;
  };
  t.equal(await scripted.run(caller.run('reader', () => client.get('k'))), null);
  const retry = { request: 'GET', db: 2, key: 'k', address, caller: 'reader' };
  t.strictSame(retries, [
    { ...retry, attempt: 1, code: 'BUSY' },
    { ...retry, attempt: 2, code: 'CONNECTION_LOST' },
  ]);
  await scripted.run(client.close());
  node.crash();
  await scripted.failure(scripted.open({ retries: 0 }));
  t.strictSame(changes, [
    { state: 'connected', address, node: 'n1' },
    { state: 'lost', address, node: 'n1', code: 'CONNECTION_LOST' },
    { state: 'connected', address, node: 'n1' },
    { state: 'closed', address, node: 'n1' },
    { state: 'failed', address, node: '', code: 'CONNECT_FAILED' },
  ]);
});

t.test('a store that is bound to the start of a call is visible to its callback', async (t) => {
  const { start } = tracingChannel<CallMessage, string>('quoral:call');
  start.bindStore(caller, ({ method }) => method);
  t.teardown(() => void start.unbindStore(caller));
  t.equal(await cluster.until(kv.transaction(() => caller.getStore())), 'transaction');
});

t.test('subscribers that throw change no outcome', async (t) => {
  const uncaught: unknown[] = [];
  process.setUncaughtExceptionCaptureCallback((error) => uncaught.push(error));
  t.teardown(() => process.setUncaughtExceptionCaptureCallback(null));
  for (const event of EVENTS)
    listen(t, eventChannel(event), () => {
      throw event;
    });
  t.equal(await cluster.until(kv.increment('thrown')), 1);
  await t.rejects(cluster.until(kv.hashGet('thrown', 'f')), { code: 'WRONG_TYPE' });
  await new Promise(setImmediate);
  t.strictSame(new Set(uncaught), new Set(EVENTS));
});

// The recipe never unsubscribes, so this test is the last.
t.test("the manual's recipe makes each call a span under its caller's, and marks errors", async (t) => {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const [recipe] = codeBlocks(readPage('cli/docs/monitor.md'), 'ts');
  await import(pathToFileURL(join(t.testdir({ 'recipe.ts': recipe! }), 'recipe.ts')).href);
  const inSpan = (name: string, call: () => Promise<unknown>) =>
    trace.getTracer('test').startActiveSpan(name, (span) => call().finally(() => span.end()));
  await cluster.until(
    Promise.allSettled([
      inSpan('first', () => kv.update('k', () => 'text')),
      inSpan('second', () => kv.update('k', () => 'text').then(() => kv.increment('k'))),
      inSpan('third', () => keyed.get('k')),
    ]),
  );
  const spans = exporter.getFinishedSpans();
  const nameOf = new Map(spans.map((span) => [span.spanContext().spanId, span.name]));
  const seen = spans
    .filter(({ kind }) => kind === SpanKind.CLIENT)
    .map(({ name, parentSpanContext, status, attributes }) => [
      `${nameOf.get(parentSpanContext!.spanId)} > ${name}`,
      status.code,
      attributes['error.type'],
      attributes['quoral.key'],
    ]);
  t.strictSame(seen.toSorted(), [
    ['first > update', SpanStatusCode.UNSET, undefined, undefined],
    ['second > increment', SpanStatusCode.ERROR, 'BAD_REQUEST', undefined],
    ['second > update', SpanStatusCode.UNSET, undefined, undefined],
    ['third > get', SpanStatusCode.UNSET, undefined, 'k'],
  ]);
});
