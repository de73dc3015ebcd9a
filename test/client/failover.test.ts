import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import type { KvClient } from '../../src/client/kv-client.ts';
import { SILENCE_MS } from '../../src/client/transport/timeouts.ts';
import { CHANGE, GET, SET } from '../../src/wire/message-type.ts';
import { type Received, ScriptedCluster } from './scripted-cluster.ts';

/** Three nodes, all connected, and a key with its owners in order. */
async function warmed(options = {}) {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect(options);
  await cluster.warm(kv);
  const key = 'user:7';
  const owners = await cluster.ownersOf(key);
  return { cluster, kv, key, owners };
}

const hold = (): boolean => true;

t.test('the error decides whether and where a request is retried', async (t) => {
  const table: [code: string, definite: boolean, operation: 'get' | 'set', isRetried: boolean][] = [
    ['BUSY', true, 'set', true],
    ['CLOCK_NOT_READY', true, 'set', true],
    ['CONFIG_CHANGING', true, 'set', true],
    ['EPOCH_MISMATCH', true, 'set', true],
    ['QUORUM_UNAVAILABLE', true, 'set', true],
    ['STORAGE_FAILED', true, 'set', true],
    ['NOT_A_MEMBER', true, 'set', true],
    ['BUSY', false, 'set', false],
    ['QUORUM_TIMEOUT', false, 'set', false],
    ['QUORUM_CONTESTED', false, 'set', false],
    ['INTERNAL', false, 'set', false],
    ['BAD_REQUEST', true, 'set', false],
    ['TOO_LARGE', true, 'set', false],
    ['QUORUM_TIMEOUT', false, 'get', true],
    ['INTERNAL', false, 'get', true],
    ['BUSY', true, 'get', true],
    ['BAD_REQUEST', true, 'get', false],
    ['UNKNOWN_TYPE', true, 'get', false],
  ];
  for (const [code, definite, operation, isRetried] of table) {
    const { cluster, kv, key, owners } = await warmed();
    owners[0]!.script = (request) => {
      request.error(code, definite);
      return true;
    };
    const promise: Promise<unknown> = operation === 'get' ? kv.get(key) : kv.set(key, 'v');
    const name = `${operation}: ${code}, ${definite ? 'definite' : 'indefinite'}`;
    if (isRetried) {
      await cluster.run(promise);
      t.equal(owners[1]!.received.length, 1, `${name} goes to the next owner`);
    } else {
      const error = await cluster.failure<KvError>(promise);
      t.matchStrict(error, { code, definite }, `${name} is reported`);
      t.matchStrict(error.message, new RegExp(`says the script .*"user:7" at ${owners[0]!.name}`));
      t.equal(owners[1]!.received.length + owners[2]!.received.length, 0);
    }
  }
});

t.test('retries are bounded, except after transient errors', async (t) => {
  const { cluster, kv, key, owners } = await warmed({ retries: 1 });
  let code = 'QUORUM_UNAVAILABLE';
  for (const node of owners) {
    node.script = (request) => {
      request.error(code, true);
      return true;
    };
  }
  t.matchStrict(await cluster.failure(kv.set(key, 'v')), { code });
  t.equal(cluster.received.length, 2);
  cluster.forget();
  code = 'BUSY';
  const startMs = cluster.clock.monotonicMs();
  t.matchStrict(await cluster.failure(kv.set(key, 'v', { timeoutMs: 1000 })), {
    code: 'BUSY',
    definite: true,
  });
  const tookMs = cluster.clock.monotonicMs() - startMs;
  t.ok(tookMs > 500 && tookMs <= 1001, `gave up after ${tookMs} ms`);
  t.ok(cluster.received.length > 4, `${cluster.received.length} attempts`);
});

t.test('new requests avoid a node for a while after a timeout, although it replies to pings', async (t) => {
  for (const [name, timeoutMs, errorAtMs, next] of [
    ['no reply', 2000, 2100, 1],
    ['QUORUM_TIMEOUT', 2000, 1900, 1],
    ['a short timeout', 100, 200, 0],
  ] as const) {
    const { cluster, kv, key, owners } = await warmed();
    owners[0]!.script = (request) => {
      if (request.type !== SET) return false;
      cluster.clock.setTimer(errorAtMs, () => request.error('QUORUM_TIMEOUT', false));
      return true;
    };
    await cluster.failure(kv.set(key, 'v', { timeoutMs }));
    for (const owner of [next, 0]) {
      await cluster.pass(4000);
      cluster.forget();
      await cluster.run(kv.get(key));
      t.strictSame(owners[owner]!.keys(GET), [key], name);
    }
  }
});

t.test('retries: 0 never resends', async (t) => {
  const { cluster, kv, key, owners } = await warmed({ retries: 0 });
  owners[0]!.script = (request) => {
    request.error('BUSY', true);
    return true;
  };
  t.matchStrict(await cluster.failure(kv.get(key)), { code: 'BUSY' });
  t.equal(cluster.received.length, 1);
});

t.test('a lost connection: reads go on elsewhere, writes in flight are indefinite', async (t) => {
  const { cluster, kv, key, owners } = await warmed();
  cluster.stored.set(key, Buffer.from('v'));
  owners[0]!.script = hold;
  const [other] = await cluster.keysOf(owners[0]!, 1);
  const inFlight = kv.get(other!);
  const write = cluster.failure<KvError>(kv.set(key, 'w'));
  const behindWrite = kv.get(key);
  await cluster.pass(3);
  owners[0]!.crash();
  t.strictSame(await cluster.run(Promise.all([inFlight, behindWrite])), [null, 'v']);
  const error = await write;
  t.matchStrict(error, { code: 'CONNECTION_LOST', definite: false });
  t.matchStrict(
    error.message,
    /read ECONNRESET .*SET "user:7" was in flight to n\d .*it may have taken effect: a read cannot rule that out/,
  );
  t.equal(cluster.received.filter(({ type }) => type === SET).length, 1, 'the write is not sent again');
  t.ok(owners[1]!.keys(GET).includes(key));
});

t.test('a write fails definitely if no connection can be opened', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  for (const node of cluster.nodes) node.crash();
  await cluster.pass(5);
  const startMs = cluster.clock.monotonicMs();
  const error = await cluster.failure<KvError>(kv.set('k', 'v'));
  t.matchStrict(error, { code: 'CONNECT_FAILED', definite: true });
  t.matchStrict(error.message, /no node is reachable for SET "k".*ECONNREFUSED/);
  t.ok(cluster.clock.monotonicMs() - startMs < 1000, 'it does not wait for the deadline');
});

t.test('a write waits for a node to come back, and is sent once', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect({ retries: 10 });
  for (const node of cluster.nodes) node.crash();
  await cluster.pass(5);
  const write = kv.set('k', 'v');
  await cluster.pass(200);
  cluster.nodes[2]!.listens = 'yes';
  await cluster.run(write);
  t.equal(cluster.received.length, 1);
});

t.test('the client reconnects on demand, with backoff', async (t) => {
  const { cluster, kv, key, owners } = await warmed();
  const primary = owners[0]!;
  primary.crash();
  await cluster.pass(5);
  primary.attempts = 0;
  await cluster.pass(60_000);
  t.equal(primary.attempts, 0, 'no request needed it');
  const attempts: number[] = [];
  for (let second = 0; second < 20; second++) {
    const before: number = primary.attempts;
    for (let i = 0; i < 50; i++) {
      await cluster.run(kv.get(key));
      await cluster.pass(18);
    }
    attempts.push(primary.attempts - before);
  }
  t.ok(attempts[0]! >= 3, `first second: ${attempts[0]}`);
  const late = attempts.slice(10).reduce((sum, count) => sum + count, 0);
  t.ok(late >= 2 && late <= 7, `last ten seconds: ${late}`);
  primary.listens = 'yes';
  cluster.forget();
  for (let i = 0; i < 400; i++) {
    await cluster.run(kv.get(key));
    await cluster.pass(10);
  }
  t.equal(primary.openLinks.length, 1, 'it is connected again');
  t.equal(owners[1]!.keys(GET).length + primary.keys(GET).length, 400);
  t.ok(primary.keys(GET).length > 50, 'and preferred again');
});

t.test('reads leave an unresponsive node, and return once it responds', async (t) => {
  const { cluster, kv, key, owners } = await warmed();
  cluster.stored.set(key, Buffer.from('v'));
  const [first, second] = owners;
  first!.isPaused = true;
  const [other] = await cluster.keysOf(first!, 1);
  const startMs = cluster.clock.monotonicMs();
  const write = cluster.failure<KvError>(kv.set(other!, 'w'));
  t.equal(await cluster.run(kv.get(key)), 'v');
  const tookMs = cluster.clock.monotonicMs() - startMs;
  t.ok(tookMs >= SILENCE_MS && tookMs < SILENCE_MS + 50, `the read took ${tookMs} ms`);
  await cluster.run(kv.set(key, 'x'));
  t.strictSame(second!.keys(SET), [key], 'a new write goes elsewhere at once');
  t.matchStrict(await write, { code: 'TIMEOUT', definite: false });
  first!.resume();
  await cluster.pass(5);
  t.equal(first!.pings, 1, 'it was asked for a sign of life once');
  cluster.forget();
  await cluster.run(kv.get(key));
  t.strictSame(first!.keys(GET), [key], 'it is the primary again');
});

t.test('calls behind a write to an unresponsive node succeed within their own timeouts', async (t) => {
  type Call = (kv: KvClient, key: string) => Promise<unknown>;
  const table: [name: string, atMs: number, call: Call, endMs: number][] = [
    ['a get', 0, (kv, key) => kv.get(key), 1500],
    ['a get with a short timeout', 0, (kv, key) => kv.get(key, { timeoutMs: 700 }), SILENCE_MS],
    ['a later one', 800, (kv, key) => kv.get(key, { timeoutMs: 100 }), 800],
    ['a get that can outwait the write', 800, (kv, key) => kv.get(key), 2000],
    ['getMany', 0, async (kv, key) => (await kv.getMany([key]))[0], 1500],
    [
      'an update',
      0,
      (kv, key) => new Promise((resolve) => kv.update(key, (old) => void resolve(old)).catch(resolve)),
      1500,
    ],
  ];
  for (const [name, atMs, call, endMs] of table) {
    const { cluster, kv, key, owners } = await warmed();
    cluster.stored.set(key, Buffer.from('v'));
    owners[0]!.isPaused = true;
    const startMs = cluster.clock.monotonicMs();
    const write = kv.set(key, 'w').catch((error: unknown) => error);
    await cluster.pass(atMs);
    t.equal(await cluster.run(call(kv, key).catch(String)), 'v', name);
    const tookMs = cluster.clock.monotonicMs() - startMs;
    t.ok(tookMs >= endMs && tookMs < endMs + 70, `after ${tookMs} ms`);
    t.matchStrict(await cluster.run(write), { code: 'TIMEOUT', definite: false });
  }
});

t.test('a read does not overtake or end a write whose node resumes in time', async (t) => {
  const { cluster, kv, key, owners } = await warmed();
  owners[0]!.isPaused = true;
  const calls = Promise.all([kv.set(key, 'w'), kv.get(key)]);
  await cluster.pass(1400);
  owners[0]!.resume();
  t.equal((await cluster.run(calls))[1], 'w');
});

t.test('atomic operations fail over from a silent node after a delay', async (t) => {
  const table = [
    { count: 1, timeoutMs: 2000, leaveMs: SILENCE_MS },
    { count: 101, timeoutMs: 2000, leaveMs: SILENCE_MS + 200 },
    { count: 1000, timeoutMs: 2000, leaveMs: 2 * SILENCE_MS },
    { count: 1000, timeoutMs: 700, leaveMs: SILENCE_MS + 100 },
  ];
  for (const { count, timeoutMs, leaveMs } of table) {
    const { cluster, sentAgain } = await burstAtPausedNode(count, timeoutMs);
    await cluster.pass(leaveMs - 10);
    t.equal(sentAgain(), 0, `${count} with ${timeoutMs} ms: none before ${leaveMs} ms`);
    await cluster.pass(20);
    t.equal(sentAgain(), count, 'then all');
  }
});

t.test('many atomic operations stay with a node that was only busy', async (t) => {
  const { cluster, paused, sentAgain } = await burstAtPausedNode(300, 2000);
  await cluster.pass(SILENCE_MS + 300);
  paused.resume();
  await cluster.pass(SILENCE_MS + 300);
  t.strictSame([paused.keys(CHANGE).length, sentAgain()], [300, 0]);
});

/** Increments without a reply: only where they are sent counts. */
async function burstAtPausedNode(count: number, timeoutMs: number) {
  const { cluster, kv, key, owners } = await warmed();
  for (const owner of owners) owner.script = ({ type }) => type === CHANGE;
  const paused = owners[0]!;
  paused.isPaused = true;
  void Promise.allSettled(Array.from({ length: count }, () => kv.increment(key, 1, { timeoutMs })));
  return { cluster, paused, sentAgain: () => owners.slice(1).flatMap((owner) => owner.keys(CHANGE)).length };
}

t.test('a node that stays silent loses its connection', async (t) => {
  const { cluster, kv, key, owners } = await warmed();
  owners[0]!.isPaused = true;
  await cluster.run(kv.get(key));
  t.equal(owners[0]!.openLinks.length, 1);
  await cluster.pass(11_000);
  t.equal(owners[0]!.openLinks.length, 0);
});

t.test('a slow reply from a responsive node is awaited', async (t) => {
  const { cluster, kv, owners, key } = await warmed();
  const primary = owners[0]!;
  const held: Received[] = [];
  primary.script = (request) => {
    if (request.key !== key) return false;
    held.push(request);
    return true;
  };
  const [other] = await cluster.keysOf(primary, 1);
  const slow = kv.get(key);
  for (let i = 0; i < 15; i++) {
    await cluster.run(kv.get(other!));
    await cluster.pass(98);
  }
  held[0]!.value('late');
  t.equal(await cluster.run(slow), 'late');
  t.equal(owners[1]!.received.length, 0);
});

t.test('a connection that cannot be opened is given up in time', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect({ connectTimeoutMs: 700 });
  const [other] = cluster.nodes.slice(1);
  other!.listens = 'silent';
  const [key] = await cluster.keysOf(other!, 1);
  await cluster.run(kv.get(key!));
  t.equal(other!.attempts, 1);
  await cluster.pass(600);
  await cluster.run(kv.get(key!));
  t.equal(other!.attempts, 1, 'one attempt at a time');
  await cluster.pass(300);
  await cluster.run(kv.get(key!));
  t.equal(other!.attempts, 2);
});

t.test('a retry connects to another owner if only the failing node is connected', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const connected = cluster.nodes.filter(({ openLinks }) => openLinks.length > 0);
  const [isolated, ...others] = connected;
  for (const node of others) node.drop();
  await cluster.pass(100);
  const [key] = await cluster.keysOf(isolated!, 1);
  isolated!.script = (request) => {
    request.error('QUORUM_UNAVAILABLE', true);
    return true;
  };
  await t.resolves(cluster.run(kv.set(key!, 'v')));
});
