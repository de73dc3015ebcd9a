/** `transaction` of the library, on real nodes that run on a virtual clock. */
import t from 'tap';
import type { Transaction } from '../../src/client/recipes/transaction.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

const cluster = await Cluster.formed();
const kv = await connected(cluster);
const see = (promise: Promise<unknown>) => outcome(cluster, promise);

t.test('reads include the own writes, which others see only after the commit', async (t) => {
  const version = await see(kv.set('a', 'old', { ttlMs: 600_000 }));
  await see(
    kv.setMany(
      [
        ['b', 'doomed'],
        ['c', 'kept'],
      ],
      { ttlMs: 600_000 },
    ),
  );
  const seen = kv.transaction(async (tx) => {
    t.strictSame((await tx.getEntry('a'))?.version, version);
    const bytes = Buffer.from('new');
    tx.set('a', bytes);
    bytes.fill(0);
    (await tx.getBuffer('a'))?.fill(0);
    tx.delete('b');
    tx.set('c', 'changed', { keepExpiry: true });
    tx.set('d', 'first', { ttlMs: 5000 });
    tx.set('d', 'second', { keepExpiry: true });
    tx.set('e', 'expired', { expiresAtMs: 100_000_000_000 });
    t.strictSame(await tx.getEntry('a'), {
      value: new TextEncoder().encode('new'),
      version: null,
      expiresAtMs: null,
    });
    t.strictSame([await tx.exists('b'), await tx.ttl('a'), await tx.ttl('d')], [false, Infinity, 5000]);
    t.ok(Number.isFinite(await tx.ttl('c')));
    t.strictSame(await kv.getMany([...'abd']), ['old', 'doomed', null]);
    return tx.getMany([...'abcde']);
  });
  const expected = ['new', null, 'changed', 'second', null];
  t.strictSame([await see(seen), await see(kv.getMany([...'abcde']))], [expected, expected]);
  const ttls = await cluster.until(Promise.all([...'acd'].map((key) => kv.ttl(key))));
  t.strictSame(
    ttls.map((ms) => Math.ceil(ms! / 5000)),
    [Infinity, 120, 1],
  );
});

for (const [name, key, interfere] of [
  ['a changed value', 'x', () => kv.set('x', 'other')],
  ['a deleted value', 'x', () => kv.delete('x')],
  ['a created value', 'missing', () => kv.set('missing', 'other')],
] as const)
  t.test(`${name} is hidden from a repeated read, and makes the callback run again`, async (t) => {
    await see(kv.set('x', 'first'));
    let runs = 0;
    const copied = kv.transaction(async (tx) => {
      const value = await tx.get(key);
      if (++runs === 1) await interfere();
      t.equal(await tx.get(key), value);
      tx.set('copy', String(value));
    });
    t.strictSame([await see(copied), runs], [undefined, 2]);
    t.equal(await see(kv.get('copy')), String(await see(kv.get(key))));
  });

t.test('neither a result nor an error of inconsistent reads reaches the caller', async (t) => {
  const setBoth = (value: string) =>
    kv.transaction((tx) => {
      for (const key of 'pq') tx.set(key, value);
    });
  for (const throws of [false, true]) {
    await see(setBoth('1'));
    const seen: string[] = [];
    const read = kv.transaction(async (tx) => {
      const p = await tx.get('p');
      if (seen.length === 0) await setBoth('2');
      seen.push(`${p}${await tx.get('q')}`);
      if (throws && seen.at(-1) === '12') throw new Error('torn');
      return seen.at(-1);
    });
    t.strictSame([await see(read), seen], ['22', ['12', '22']]);
  }
});

t.test('an error of consistent reads is passed on, and nothing is written', async (t) => {
  const error = new Error('mine');
  const failing = kv.transaction(async (tx) => {
    tx.set('unwritten', String(await tx.getMany([...'pq'])));
    throw error;
  });
  t.equal(await see(failing.catch((thrown: unknown) => thrown)), error);
  t.equal(await see(kv.exists('unwritten')), false);
});

t.test('a transaction that always conflicts ends with a definite error', async (t) => {
  let runs = 0;
  const beaten = async (tx: Transaction) => {
    tx.set('unwritten', String(await tx.get('hot')));
    await kv.set('hot', String(++runs));
  };
  t.matchStrict(
    await see(kv.transaction(beaten, { attempts: 3 })),
    /^CONFLICT: .* all 3 attempts, last on "hot"/,
  );
  t.equal(runs, 3);
  t.matchStrict(await see(kv.transaction(beaten, { timeoutMs: 100 })), /^TIMEOUT: /);
  t.equal(await see(kv.exists('unwritten')), false);
});

t.test('the deadline and the signal end a callback that hangs, and its tx is then unusable', async (t) => {
  let leaked!: Transaction;
  const hanging = (tx: Transaction) => {
    leaked = tx;
    tx.set('unwritten', 'x');
    return new Promise(() => {});
  };
  t.matchStrict(
    await see(kv.transaction(hanging, { timeoutMs: 50 })),
    /^TIMEOUT: .* within 50 ms: its callback/,
  );
  const controller = new AbortController();
  const aborted = kv.transaction(hanging, { signal: controller.signal });
  controller.abort();
  t.matchStrict(await see(aborted), /^ABORTED: /);
  t.throws(() => leaked.set('unwritten', 'x'), /the transaction has ended/);
  t.throws(() => leaked.delete('a'), /the transaction has ended/);
  await t.rejects(leaked.get('unwritten'), /the transaction has ended/);
  t.equal(await see(kv.exists('unwritten')), false);
});

t.test('invalid and oversized transactions are refused, and write nothing', async (t) => {
  const writing = (count: number, bytes: number) => (tx: Transaction) => {
    for (let i = 0; i < count; i++) tx.set(`big ${i}`, new Uint8Array(bytes));
  };
  const ignoringErrors = (tx: Transaction) => void t.throws(() => writing(4097, 1)(tx));
  const cases: [Promise<unknown>, RegExp][] = [
    [kv.transaction(7 as never), /^BAD_REQUEST: transaction requires a function/],
    [kv.transaction(() => {}, { attempts: 0 }), /^BAD_REQUEST: attempts must be/],
    [kv.transaction(() => {}, { ttlMs: 5 } as never), /^BAD_REQUEST: unknown option "ttlMs"/],
    [kv.transaction((tx) => tx.set('k', 'v', { ttl: 5 } as never)), /^BAD_REQUEST: .*did you mean ttlMs/],
    [
      kv.transaction((tx) => tx.set('k', 'v', { ttlMs: 5, keepExpiry: true })),
      /^BAD_REQUEST: specify keepExpiry/,
    ],
    [kv.transaction((tx) => tx.set('', 'v')), /^BAD_REQUEST: .*a key must be 1 to/],
    [kv.transaction((tx) => tx.getMany('key' as never)), /^BAD_REQUEST: .*an array of keys/],
    [kv.transaction(writing(4097, 1)), /^TOO_LARGE: .* at most 4096 keys/],
    [kv.transaction(ignoringErrors), /^TOO_LARGE: .* at most 4096 keys/],
    [kv.transaction(writing(17, 2 ** 20)), /^TOO_LARGE: the transaction needs \d+ bytes/],
  ];
  for (const [promise] of cases) promise.catch(() => {});
  for (const [promise, expected] of cases) t.matchStrict(await see(promise), expected);
  t.equal(await see(kv.exists('big 0')), false);
});

t.test('rivals take turns, so each commits within a few attempts', async (t) => {
  const clients = [];
  for (let i = 0; i < 6; i++) clients.push(await connected(cluster, `rival${i}`));
  const addOne = async (tx: Transaction) => {
    for (const key of 'mn') tx.set(key, String(Number(await tx.get(key)) + 1));
  };
  const working = clients.map(async (client) => {
    for (let i = 0; i < 3; i++) await client.transaction(addOne, { attempts: 4 });
  });
  await cluster.until(Promise.all(working));
  t.strictSame(await see(kv.getMany([...'mn'])), ['18', '18']);
});
