/** A transaction has the client's methods, and they do the same. On real nodes that run on a virtual clock. */
import t from 'tap';
import type { KvClient, Transaction, Version } from '../../src/client/index.ts';
import { pause } from '../../src/ports/pause.ts';
import { Cluster } from '../support/cluster.ts';
import { inLong } from '../support/long.ts';
import { methodNames } from './method-names.ts';
import { connected, outcome } from './on-cluster.ts';

type Call = (c: Transaction, key: string, version: Version) => unknown;

const cluster = await Cluster.formed(inLong({}, { nodes: ['a'] }));
const kv = await connected(cluster, 'library', { db: 3 });
const see = (promise: Promise<unknown>) => outcome(cluster, promise);
const HOUR_MS = 3_600_000;
const PAST = { expiresAtMs: 100_000_000_000 };
const TTL = { ttlMs: 5 * HOUR_MS };

/** By the reason why a transaction lacks them. */
const CLIENT_ONLY = {
  'a commit validates only ranges in key order': ['scan'],
  'is a transaction itself': ['transaction', 'eval', 'evalBuffer', 'script'],
  'would outlast a discarded run': ['publish', 'subscribe', 'watch', 'lock', 'lease', 'election', 'close'],
  'joins a transaction through its method `in`': ['view'],
  administration: ['ring', 'status', 'owners', 'repair', 'logLevel', 'changeCluster', 'planChange'],
  'reports for kvcli': ['top', 'events', 'space', 'storeLimits', 'getHeader'],
  'transfers for kvcli': [
    'restoreStep',
    'beginBackup',
    'beginIncrement',
    'readParts',
    'writeParts',
    'compareAndExpire',
  ],
  'several keys for kvcli': ['setTogether', 'getTogether', 'existTogether', 'usesMajorities'],
  'imports for kvcli': ['writeRevocably', 'setBounded', 'revoke'],
  internal: ['learn', 'pinTo', 'runRequest', 'stopRenewals'],
} as const;

t.test('every method of the client is in tx, or is listed with a reason', async (t) => {
  type Listed = (typeof CLIENT_ONLY)[keyof typeof CLIENT_ONLY][number] | 'timeoutMs' | symbol;
  // The compiler names any method that the public type lacks.
  ({}) satisfies Record<Exclude<keyof KvClient, keyof Transaction | Listed>, true>;
  const inTransaction = await cluster.until(kv.transaction(methodNames));
  const lacking = methodNames(kv).filter((name) => !inTransaction.includes(name));
  t.strictSame(lacking.sort(), Object.values(CLIENT_ONLY).flat().sort());
});

const STATES: ((c: Transaction, key: string) => unknown)[] = [
  (c, k) => c.delete(k),
  (c, k) => c.set(k, '41', { ttlMs: 2 * HOUR_MS }),
  (c, k) => c.set(k, new Uint8Array([0xff])),
  (c, k) => c.set(k, '7', PAST),
  (c, k) => c.hashSet(k, { f: 'v' }, { ttlMs: 9 * HOUR_MS }),
];
const OPERATIONS: Call[] = [
  (c, k) => c.increment(k),
  (c, k) => c.increment(k, 2n ** 63n - 1n),
  (c, k) => c.increment(k, 1, TTL as never),
  (c, k) => c.append(k, 'é'),
  (c, k) => c.setIfAbsent(k, 'x', TTL),
  (c, k) => c.setIfPresent(k, 'x', { keepExpiry: true }),
  (c, k) => c.compareAndSet(k, null, 'x'),
  (c, k, version) => c.compareAndSet(k, version, 'x'),
  (c, k, version) => c.compareAndDelete(k, version),
  (c, k) => c.getAndSet(k, 'x'),
  (c, k) => c.getAndSetBuffer(k, 'x', TTL),
  (c, k) => c.getAndDelete(k),
  (c, k) => c.getAndDeleteBuffer(k),
  (c, k) => c.expire(k, PAST),
  (c, k) => c.expire(k, { ...TTL, if: 'GT' }),
  (c, k) => c.expire(k, { ...TTL, if: 'NX' }),
  (c, k) => c.persist(k),
  (c, k) => c.setCollection(k, { type: 'set', value: ['a'] }, { if: 'present', keepExpiry: true }),
  (c, k) => c.setMany({ [k]: 'x' }, TTL),
];
const READING: Call[] = [
  (c, k) => c.update(k, (text) => `${text}!`),
  (c, k) => c.update(k, async () => 'x', TTL),
  (c, k) => c.update(k, () => undefined, TTL),
  (c, k) => c.updateBuffer(k, () => null),
  (c, k) => c.updateBuffer(k, (bytes) => bytes, { keepExpiry: false }),
  (c, k) => c.type(k),
  (c, k) => stateOf(c, k),
  (c, k, version) => c.getAny(k).then((entry) => entry?.version?.time === version.time),
  (c, k, version) => c.getWithVersion(k).then((read) => [read.value, read.version?.time === version.time]),
  (c, k) => c.hashScan(k).toArray(),
];

async function stateOf(c: Pick<Transaction, 'getAny'>, key: string) {
  const entry = await c.getAny(key);
  const hours = entry?.expiresAtMs && Math.round((entry.expiresAtMs - cluster.clock.wallMs()) / HOUR_MS);
  return entry && [entry.type, entry.value, entry.contents, hours];
}

let keyCount = 0;
const direct = kv as unknown as Transaction;

/** The result or error code of a call on a new key, and the key's state after it. A new version counts as true. */
async function effectOf(
  prepare: (typeof STATES)[number] | undefined,
  run: (key: string, version: Version) => unknown,
) {
  const key = `key ${keyCount++}`;
  await prepare?.(direct, key);
  const version = (await kv.getAny(key))?.version ?? { time: 1, node: 1 };
  const ended = await Promise.resolve(run(key, version)).then(
    (result) => ({ result: 'time' in Object(result) || result, error: undefined }),
    ({ code, definite }) => ({ result: undefined, error: [code, definite] }),
  );
  return { ...ended, state: await stateOf(kv, key) };
}

for (const call of [...OPERATIONS, ...READING])
  t.test(`tx and the client agree on ${call}`, async (t) => {
    const compare = async (prepare: (typeof STATES)[number]) => {
      const expected = await effectOf(prepare, (k, v) => call(direct, k, v));
      t.strictSame(
        await effectOf(prepare, (k, v) => kv.transaction((tx) => call(tx, k, v))),
        expected,
        `awaited: ${prepare}`,
      );
      if (OPERATIONS.includes(call)) {
        const ignored = await effectOf(prepare, (k, v) => kv.transaction((tx) => void call(tx, k, v)));
        t.strictSame(ignored, { ...expected, result: undefined }, `not awaited: ${prepare}`);
      }
      // A transaction's own write has no version to pass.
      if (call.length === 3) return;
      const own = await effectOf(undefined, (k, v) =>
        kv.transaction((tx) => {
          prepare(tx, k);
          return call(tx, k, v);
        }),
      );
      t.strictSame(own, expected.error ? { ...expected, state: null } : expected, `after its own ${prepare}`);
    };
    await cluster.until(Promise.all(STATES.map(compare)));
  });

t.test('operations copy their bytes, and later reads see them', async (t) => {
  const seen = kv.transaction(async (tx) => {
    const [key, value] = [Buffer.from('copied'), Buffer.from('4')];
    await tx.get(key);
    tx.append(key, value);
    key.fill(0);
    value.fill(0);
    tx.increment('copied');
    return tx.getWithVersion('copied');
  });
  t.strictSame([await see(seen), await see(kv.get('copied'))], [{ value: '5', version: null }, '5']);
});

t.test('only an awaited increment conflicts, and neither is lost', async (t) => {
  for (const isAwaited of [false, true]) {
    const key = `counter ${isAwaited}`;
    let runs = 0;
    await see(
      kv.transaction(async (tx) => {
        const sum = tx.increment(key);
        if (isAwaited) await sum;
        if (++runs === 1) await kv.increment(key, 10);
      }),
    );
    t.strictSame([runs, await see(kv.get(key))], [isAwaited ? 2 : 1, '11']);
  }
});

t.test('a run does not commit if the time has changed the result of an operation', async (t) => {
  const cases: [(tx: Transaction) => Promise<unknown>, unknown][] = [
    [(tx) => tx.increment('own'), 1],
    [(tx) => tx.append('own', 'x'), 1],
    [(tx) => tx.getAndDelete('own'), null],
    [(tx) => tx.setIfAbsent('own', 'x'), true],
    [(tx) => tx.expire('stored', { ttlMs: 60_000, if: 'GT' }), true],
  ];
  for (const [call, expected] of cases) {
    await see(kv.set('stored', 'v', { ttlMs: 60_300 }));
    const expiresAtMs = Math.floor(cluster.clock.wallMs()) + 300;
    let runs = 0;
    const seen = kv.transaction(async (tx) => {
      tx.set('own', '5', { expiresAtMs });
      const result = await call(tx);
      if (++runs === 1) await pause(cluster.clock, 400);
      return result;
    });
    t.strictSame([await see(seen), runs], [expected, 2], String(call));
  }
});

async function* slowEntries(): AsyncGenerator<[string, string]> {
  yield ['whole', '1'];
  await pause(cluster.clock, 10);
  yield ['rest', '2'];
}

t.test('update and setMany take effect whole, or cancel the transaction', async (t) => {
  const mark = (tx: Transaction) => tx.update('whole', (text) => `${text}!`);
  const cases: [(tx: Transaction) => unknown, RegExp][] = [
    [(tx) => void mark(tx), /^BAD_REQUEST: .*await that call/],
    [(tx) => void tx.setMany(slowEntries()), /^BAD_REQUEST: .*await that call/],
    [(tx) => Promise.all([mark(tx), tx.increment('whole')]), /^BAD_REQUEST: .*written during its tx.update/],
    [(tx) => tx.setMany({ whole: '1', bad: 2 as never }).catch(() => 0), /^BAD_REQUEST: the value of "bad"/],
  ];
  for (const [callback, error] of cases)
    t.matchStrict([await see(kv.transaction(callback)), await see(kv.exists('whole'))], [error, false]);
  const marked = kv.transaction(async (tx) =>
    Promise.all([await tx.setMany(slowEntries()), mark(tx), mark(tx)]),
  );
  t.strictSame(
    [await see(marked), await see(kv.getMany(['whole', 'rest']))],
    [
      [2, '1!', '1!!'],
      ['1!!', '2'],
    ],
  );
});

t.test('a transaction copies and scans a large collection', async (t) => {
  await see(
    kv.setAdd(
      'large',
      Array.from({ length: 3000 }, (_, i) => `member ${i}`.padEnd(100)),
    ),
  );
  const scanned = kv.transaction(async (tx) => {
    tx.setCollection('copy', (await tx.getAny('large'))!.collection!);
    tx.setAdd('large', 'own');
    return (await tx.setScan('large').toArray()).length;
  });
  t.strictSame([await see(scanned), await see(kv.setLength('copy'))], [3001, 3000]);
});
