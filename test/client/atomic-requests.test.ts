/** What atomic operations of the library look like on the wire, and which of them are sent again. */
import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { CHANGE } from '../../src/wire/message-type.ts';
import { requestIdSchema } from '../../src/wire/request-id.ts';
import { parse } from '../../src/wire/schema.ts';
import { bodyOf, type Received, ScriptedCluster } from './scripted-cluster.ts';

const version = { time: 2 ** 52 + 5, node: 0xfffffffe };
const onWire = [version.time, version.node];
const done = { done: true, version: onWire };

t.test('each atomic operation sends the expected request', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect({ timeoutMs: 1500, retries: 0 });
  const [node] = cluster.nodes;
  const value = new TextEncoder().encode('v');
  const ask = async (promise: Promise<unknown>, answer: object = done) => {
    node!.received.length = 0;
    const asked = cluster.run(promise);
    await cluster.pass(2);
    const [request] = node!.received;
    t.matchStrict(request, { type: CHANGE, key: 'k' });
    request!.result(answer);
    return [bodyOf(request!), await asked];
  };
  node!.script = () => true;
  const budget = 1500;
  t.strictSame(await ask(kv.increment('k'), { value: '7' }), [{ op: 'increment', by: '1', budget }, 7]);
  t.strictSame(await ask(kv.increment('k', -(2n ** 63n)), { value: '7' }), [
    { op: 'increment', by: '-9223372036854775808', budget },
    7n,
  ]);
  t.strictSame(await ask(kv.append('k', 'v', { timeoutMs: 700.9 }), { length: 9 }), [
    { op: 'append', value, budget: 700 },
    9,
  ]);
  t.strictSame(await ask(kv.setIfAbsent('k', 'v', { ttlMs: 258 })), [
    { op: 'set', value, if: 'absent', ttl: 258, budget },
    version,
  ]);
  t.strictSame(await ask(kv.setIfPresent('k', 'v', { keepExpiry: true }), { done: false, version: onWire }), [
    { op: 'set', value, if: 'present', keepExpiry: true, budget },
    null,
  ]);
  t.strictSame(await ask(kv.compareAndSet('k', version, 'v', { expiresAtMs: 2 ** 40 })), [
    { op: 'set', value, if: onWire, expiry: 2 ** 40, budget },
    version,
  ]);
  t.strictSame(await ask(kv.compareAndDelete('k', version)), [{ op: 'delete', if: onWire, budget }, true]);
  t.strictSame(await ask(kv.getAndSet('k', 'v'), { ...done, before: { value, expiry: 0 } }), [
    { op: 'set', value, get: true, budget },
    'v',
  ]);
  t.strictSame(await ask(kv.getAndDelete('k'), { ...done, before: null }), [
    { op: 'delete', get: true, budget },
    null,
  ]);
  t.strictSame(await ask(kv.expire('k', { ttlMs: 5, if: 'GT' })), [
    { op: 'expire', ttl: 5, if: 'GT', budget },
    true,
  ]);
  t.strictSame(await ask(kv.persist('k')), [{ op: 'persist', budget }, true]);
});

/** Has the nodes answer in turn, whichever is asked. */
async function answering(...answers: ((request: Received) => void)[]) {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  for (const node of cluster.nodes) {
    node.script = (request) => {
      answers.shift()!(request);
      return true;
    };
  }
  const attempts = () => cluster.received.map((request) => bodyOf(request) as Record<string, unknown>);
  const ids = () => attempts().map(({ request }) => parse(requestIdSchema, request)!);
  return { cluster, kv, attempts, ids };
}

t.test('after a definite error, an operation restarts with its remaining time', async (t) => {
  const { cluster, kv, attempts, ids } = await answering(
    (request) => request.error('CLOCK_NOT_READY', true),
    (request) => request.error('QUORUM_CONTESTED', true),
    (request) => request.result({ value: '5' }),
  );
  t.equal(await cluster.run(kv.increment('k')), 5);
  const [first, second, third] = attempts();
  t.not(cluster.received[1]!.node, cluster.received[0]!.node, 'at another node');
  t.ok(Number(first!.budget) > Number(second!.budget) && Number(second!.budget) > Number(third!.budget));
  t.strictSame(
    ids().map(({ sequence, isRetry }) => [sequence, isRetry]),
    [1, 2, 3].map((sequence) => [sequence, false]),
  );
});

t.test('after an indeterminate error, a retry keeps its request id', async (t) => {
  const { cluster, kv, ids } = await answering(
    (request) => request.node.drop(),
    (request) => request.error('QUORUM_CONTESTED', false),
    (request) => request.error('QUORUM_CONTESTED', false),
    (request) => request.error('BUSY', true),
    (request) => request.result({ value: '5' }),
  );
  t.equal(await cluster.run(kv.increment('k')), 5);
  const [first, ...others] = ids();
  t.equal(first!.isRetry, false);
  t.strictSame(others, new Array(4).fill({ ...first, isRetry: true }), 'once per unresolved attempt');
});

t.test('without a clock in WELCOME, the stamp is the lowest until a refusal brings one', async (t) => {
  const { cluster, kv, ids } = await answering(
    (request) => request.result({ refused: true, clock: [0, 2 ** 40] }),
    (request) => request.result({ value: '5' }),
  );
  t.equal(await cluster.run(kv.increment('k')), 5);
  t.strictSame(
    ids().map(({ stamp }) => stamp),
    [1, 2 ** 40 + 1],
  );
});

t.test('an operation fails over from a silent node', async (t) => {
  const { cluster, kv, ids } = await answering(
    () => {},
    (request) => request.result({ length: 1 }),
  );
  t.equal(await cluster.run(kv.append('k', 'v')), 1);
  const [first, second] = ids();
  t.strictSame(second, { ...first, isRetry: true });
});

t.test('a definite error after an in-doubt attempt is reported as indefinite', async (t) => {
  const lost = (request: Received) => request.node.drop();
  const refused = await answering(lost, (request) => request.error('BAD_REQUEST', true));
  const error = await refused.cluster.failure<KvError>(refused.kv.increment('k'));
  t.matchStrict(error, { code: 'BAD_REQUEST', definite: false });
  t.matchStrict(error.message, /; an earlier attempt may have taken effect$/);
  const late = await answering(lost, (request) => request.error('CONFIG_CHANGING', true));
  late.cluster.nodes.forEach((node) => {
    const { script } = node;
    node.script = (request) => (late.attempts().length < 3 ? script!(request) : true);
  });
  const timeout = await late.cluster.failure<KvError>(late.kv.increment('k', 1, { timeoutMs: 1200 }));
  t.matchStrict(timeout, { code: 'TIMEOUT', definite: false });
});

t.test('with retries: 0 an atomic operation is sent once, without an id', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect({ retries: 0 });
  cluster.nodes[0]!.script = (request) => {
    request.node.drop();
    return true;
  };
  const error = await cluster.failure<KvError>(kv.increment('k'));
  t.matchStrict(error, { code: 'CONNECTION_LOST', definite: false });
  t.matchStrict(error.message, /while INCREMENT "k" was in flight to n\d.*; it may have taken effect$/);
  t.strictSame(cluster.received.map(bodyOf), [{ op: 'increment', by: '1', budget: 2000 }]);
});

t.test('retries go on until the timeout', async (t) => {
  const { cluster, kv } = await answering(
    ...Array.from({ length: 200 }, () => (request: Received) => request.error('QUORUM_CONTESTED', false)),
  );
  const startMs = cluster.clock.monotonicMs();
  const error = await cluster.failure<KvError>(kv.increment('k', 1, { timeoutMs: 10_000 }));
  t.matchStrict(error, { code: 'QUORUM_CONTESTED', definite: false });
  const tookMs = cluster.clock.monotonicMs() - startMs;
  t.ok(tookMs > 9000 && tookMs < 10_100, `${tookMs} ms`);
});

t.test('values count against the bytes in flight', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect({ inFlightBytesMax: 1000 });
  cluster.nodes[0]!.script = () => true;
  const appended = [1, 2].map(() => kv.append('k', new Uint8Array(600)));
  await cluster.pass(5);
  t.equal(cluster.received.length, 1);
  cluster.received[0]!.result({ length: 600 });
  await cluster.run(appended[0]!);
  await cluster.pass(5);
  t.equal(cluster.received.length, 2);
  cluster.received[1]!.result({ length: 1200 });
  t.equal(await cluster.run(appended[1]!), 1200);
});
