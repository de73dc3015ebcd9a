import t from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { DELETE, GET, OWNERS, SET, STATUS } from '../../src/wire/message-type.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

t.test('set, get, exists and delete', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  t.equal(await cluster.run(kv.get('a')), null);
  t.equal(await cluster.run(kv.exists('a')), false);
  t.strictSame(await cluster.run(kv.set('a', 'Grüße')), { time: 8192, node: 6 });
  t.equal(await cluster.run(kv.get('a')), 'Grüße');
  t.equal(await cluster.run(kv.exists('a')), true);
  t.equal(await cluster.run(kv.delete('a')), true);
  t.equal(await cluster.run(kv.delete('a')), false);
});

t.test('keys and values are bytes as well', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const value = new Uint8Array(100_000).map((_, i) => (i * 7) & 0xff);
  await cluster.run(kv.set(new Uint8Array([0xff, 0]), value));
  t.strictSame(await cluster.run(kv.getBuffer(new Uint8Array([0xff, 0]))), value);
  t.equal(await cluster.run(kv.getBuffer('b')), null);
  await cluster.run(kv.set('empty', ''));
  t.equal(await cluster.run(kv.get('empty')), '');
  await cluster.run(kv.set('mark', '\ufeffx'));
  t.equal(await cluster.run(kv.get('mark')), '\ufeffx');
});

t.test('each operation sends the expected request', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect({ timeoutMs: 1500 });
  const [node] = cluster.nodes;
  const ask = async (promise: Promise<unknown>) => {
    node!.received.length = 0;
    await cluster.run(promise);
    const { type, frame } = node!.received[0]!;
    return [type, frame.flags, [...frame.body]];
  };
  const at = (ms: number) => [ms >> 8, ms & 0xff];
  t.strictSame(await ask(kv.get('k')), [GET, 0, [0, 0, ...at(1500)]]);
  t.strictSame(await ask(kv.get('k', { r: 3, timeoutMs: 700.9 })), [GET, 0, [3, 0, ...at(700)]]);
  t.strictSame(await ask(kv.exists('k', { r: 1 })), [GET, 1, [1, 0, ...at(1500)]]);
  t.strictSame(await ask(kv.delete('k', { w: 2 })), [DELETE, 0, [2, 0, ...at(1500)]]);
  t.strictSame(await ask(kv.set('k', 'v', { w: 1 })), [
    SET,
    0,
    [1, 0, ...at(1500), 0, 0, 0, 0, 0, 0, 0, 0, 118],
  ]);
  t.strictSame(await ask(kv.set('k', 'v', { ttlMs: 258 })), [
    SET,
    0,
    [0, 0, ...at(1500), 0, 0, 0, 0, 0, 0, 1, 2, 118],
  ]);
  t.strictSame(await ask(kv.set('k', '', { expiresAtMs: 2 ** 40 })), [
    SET,
    1,
    [0, 0, ...at(1500), 0, 0, 1, 0, 0, 0, 0, 0],
  ]);
});

t.test('entries and times to live', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect();
  let expiryMs = 0;
  cluster.nodes[0]!.script = (request) => {
    if (request.key === 'absent') return false;
    request.value(request.frame.flags & 1 ? '' : 'v', expiryMs, 2 ** 52 + 5, 0xfffffffe);
    return true;
  };
  const version = { time: 2 ** 52 + 5, node: 0xfffffffe };
  t.strictSame(await cluster.run(kv.getEntry('k')), {
    value: new TextEncoder().encode('v'),
    version,
    expiresAtMs: null,
  });
  t.equal(await cluster.run(kv.ttl('k')), Number.POSITIVE_INFINITY);
  expiryMs = cluster.clock.wallMs() + 1000;
  t.strictSame(await cluster.run(kv.getEntry('k')), {
    value: new TextEncoder().encode('v'),
    version,
    expiresAtMs: expiryMs,
  });
  const before = cluster.clock.wallMs();
  const ttlMs = (await cluster.run(kv.ttl('k')))!;
  t.ok(ttlMs >= expiryMs - cluster.clock.wallMs() && ttlMs <= expiryMs - before, `${ttlMs}`);
  expiryMs = cluster.clock.wallMs() - 1;
  t.equal(await cluster.run(kv.ttl('k')), 0);
  t.equal(await cluster.run(kv.ttl('absent')), null);
  t.equal(await cluster.run(kv.getEntry('absent')), null);
});

t.test('invalid arguments are rejected before anything is sent', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const long = 'x'.repeat(KEY_BYTES_MAX + 1);
  const table: [() => Promise<unknown>, string, RegExp][] = [
    [() => kv.get(long), 'TOO_LARGE', /the key "x{40}"… is 8193 bytes long; the limit is 8192/],
    [
      () => kv.set('k', new Uint8Array(VALUE_BYTES_MAX + 1)),
      'TOO_LARGE',
      /the value of "k" is \d+ bytes long/,
    ],
    [
      () => kv.get(7 as unknown as string),
      'BAD_REQUEST',
      /a key must be a string or a Uint8Array, not number/,
    ],
    [() => kv.set('k', null as unknown as string), 'BAD_REQUEST', /the value of "k" must be .* not null/],
    [() => kv.get('k', { r: 9 }), 'BAD_REQUEST', /r must be/],
    [() => kv.set('k', 'v', { w: 0 }), 'BAD_REQUEST', /w must be/],
    [() => kv.delete('k', { timeoutMs: 0 }), 'BAD_REQUEST', /timeoutMs/],
    [() => kv.owners([] as unknown as string), 'BAD_REQUEST', /a key must be/],
    [() => kv.status('nobody'), 'BAD_REQUEST', /HOST:PORT/],
    [() => kv.scan({ pageSize: 0 }).next(), 'BAD_REQUEST', /pageSize/],
    [() => kv.getMany(['a', long]), 'TOO_LARGE', /1 of 2 keys failed/],
  ];
  for (const [ask, code, message] of table) {
    const error = await cluster.failure<KvError>(ask());
    t.matchStrict(error, { code, definite: true }, error.message);
    t.matchStrict(error.message, message);
  }
  t.strictSame(
    cluster.received.map((request) => request.key),
    ['a'],
  );
  await cluster.run(kv.set('k'.repeat(KEY_BYTES_MAX), new Uint8Array(VALUE_BYTES_MAX)));
});

t.test('the operator views', async (t) => {
  const cluster = new ScriptedCluster();
  cluster.live = ['n1', 'n3'];
  const kv = await cluster.connect();
  cluster.nodes.forEach((node) => {
    node.script = (request) => {
      if (request.type === STATUS) request.result({ node: node.name, ready: true });
      if (request.type === OWNERS) {
        request.result({ slot: 615, hash: '26', owners: [{ name: 'n2', address: 'a:1', live: false }] });
      }
      return true;
    };
  });
  const ring = await cluster.run(kv.ring());
  t.matchStrict(ring, { clusterId: 'c', epoch: 1, replicas: 3, live: ['n1', 'n3'], self: 'n1' });
  t.strictSame(
    ring.members.map((member) => member.name),
    ['n1', 'n2', 'n3'],
  );
  t.strictSame(await cluster.run(kv.status('n2')), { node: 'n2', ready: true });
  t.strictSame(await cluster.run(kv.status(cluster.nodes[2]!.address)), { node: 'n3', ready: true });
  t.matchStrict(await cluster.run(kv.status()), { ready: true });
  t.strictSame(await cluster.run(kv.owners('k')), {
    slot: 615,
    hash: '26',
    owners: [{ name: 'n2', address: 'a:1', live: false }],
  });
});

t.test(
  'the status of a node that is down is an error about that node, not another one’s status',
  async (t) => {
    const cluster = new ScriptedCluster();
    const kv = await cluster.connect();
    await cluster.warm(kv);
    cluster.nodes[1]!.crash();
    await cluster.pass(2);
    const error = await cluster.failure<KvError>(kv.status('n2'));
    t.matchStrict(error, { code: 'CONNECT_FAILED', definite: true });
    t.matchStrict(error.message, /10\.0\.0\.2:7400/);
  },
);

t.test('the stack of an error includes the caller', async (t) => {
  const cluster = new ScriptedCluster({ nodes: 1 });
  const kv = await cluster.connect();
  cluster.nodes[0]!.script = (request) => {
    request.error('BAD_REQUEST', true);
    return true;
  };
  async function namedCaller() {
    await kv.get('k');
  }
  const error = await cluster.failure(namedCaller());
  t.matchStrict(error.stack, /^KvError: says the script \[GET "k" at n1 \(10\.0\.0\.1:7400\)\]/);
  t.matchStrict(error.stack, /namedCaller/);
});

t.test('an unknown option is rejected with a suggestion', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const refusal = (promise: Promise<unknown>) =>
    cluster.run(promise.then(String, ({ code, message }: KvError) => `${code}: ${message}`));
  const wrong = (options: unknown) => options as object;
  const ttl = 'did you mean ttlMs, in milliseconds?';
  for (const [ask, message] of [
    [() => kv.set('k', 'v', wrong({ ttl: 60 })), `"ttl"; ${ttl}`],
    [() => kv.set('k', 'v', wrong({ EX: 60 })), `"EX"; ${ttl}`],
    [() => kv.set('k', 'v', wrong({ TTLMS: 60 })), `"TTLMS"; ${ttl}`],
    [
      () => kv.set('k', 'v', wrong({ nx: true })),
      'valid options are timeoutMs, signal, w, ttlMs, expiresAtMs',
    ],
    [() => kv.set('k', 'v', wrong(60)), 'options must be an object such as { timeoutMs: … }, not 60'],
    [() => kv.get('k', wrong({ fresh: true })), 'valid options are timeoutMs, signal, r'],
    [() => kv.delete('k', wrong({ timeout: 5 })), 'did you mean timeoutMs, in milliseconds?'],
    [() => kv.scan(wrong({ count: 5 })).next(), 'did you mean pageSize?'],
    [() => kv.status(undefined, wrong({ verbose: 1 })), 'valid options are timeoutMs, signal'],
    [() => cluster.connect(wrong({ retry: 1 })), 'valid options are timeoutMs, connectTimeoutMs,'],
  ] as const) {
    const text = await refusal(ask());
    t.matchStrict(text, /^BAD_REQUEST: /);
    t.ok(text.includes(message), text);
  }
  t.equal(await refusal(kv.set('k', 'v', { ttlMs: undefined })).then((text) => text.slice(0, 3)), '[ob');
});

t.test('one object of options serves all operations', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const quorums = { r: 2, w: 2, ttlMs: 60_000, timeoutMs: 900 };
  for (const ask of [
    () => kv.set('k', 'v', quorums),
    () => kv.get('k', quorums),
    () => kv.delete('k', quorums),
    () => kv.ttl('k', quorums),
  ])
    t.equal(await cluster.run(ask().then(() => 'done', String)), 'done');
});

t.test('an option of another operation is rejected if it would control what is stored', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const wrong = (options: unknown) => options as object;
  for (const [name, ask] of [
    ['if', () => kv.set('k', 'v', wrong({ if: 'NX' }))],
    ['keepExpiry', () => kv.set('k', 'v', wrong({ keepExpiry: true }))],
    ['if', () => kv.setMany([['k', 'v']], wrong({ if: 'NX' }))],
    ['if', () => kv.delete('k', wrong({ if: 'XX' }))],
    ['if', () => kv.setIfPresent('k', 'v', wrong({ if: 'GT' }))],
    ['ttlMs', () => kv.append('k', 'v', wrong({ ttlMs: 60_000 }))],
    ['keepExpiry', () => kv.increment('k', 1, wrong({ keepExpiry: true }))],
    ['expiresAtMs', () => kv.append('k', 'v', wrong({ expiresAtMs: 1 }))],
    ['if', () => kv.getAndDelete('k', wrong({ if: 'XX' }))],
  ] as const) {
    const { code, message } = await cluster.failure<KvError>(ask());
    t.equal(code, 'BAD_REQUEST');
    t.ok(message.includes(`unknown option "${name}"`), message);
  }
  t.strictSame(
    cluster.nodes.flatMap(({ received }) => received),
    [],
    'nothing was sent',
  );
  const passedOn = wrong({ if: undefined, keepExpiry: undefined });
  t.equal(typeof (await cluster.run(kv.set('k', 'v', passedOn))), 'object');
});

t.test('options of the wrong type are refused, also by batch operations', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  const signal = new AbortController() as unknown as AbortSignal;
  const yes = 1 as unknown as boolean;
  for (const [message, ask] of [
    ['signal must be an AbortSignal', () => kv.get('k', { signal })],
    ['signal must be an AbortSignal', () => kv.setMany([['k', 'v']], { signal })],
    ['signal must be an AbortSignal', () => kv.update('k', () => 'v', { signal })],
    ['signal must be an AbortSignal', () => kv.lock('k', { ttlMs: 5, signal })],
    ['keepExpiry must be true or false, not 1', () => kv.setIfPresent('k', 'v', { keepExpiry: yes })],
    ['keepExpiry must be true or false, not 1', () => kv.update('k', () => 'v', { keepExpiry: yes })],
    ['values must be true or false, not 1', () => kv.scan({ values: yes }).next()],
  ] as const) {
    const error = await cluster.failure<KvError>(ask());
    t.equal(error.code, 'BAD_REQUEST');
    t.ok(error.message.includes(message), error.message);
  }
});
