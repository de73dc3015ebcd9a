/** Atomic operations of the library, on real nodes that run on a virtual clock. */
import t from 'tap';
import { toBytes } from '../../src/base/bytes.ts';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

t.test('increment returns a number, and needs a bigint beyond the safe range', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = (promise: Promise<unknown>) => outcome(cluster, promise);
  t.equal(await see(kv.increment('n')), 1);
  t.equal(await see(kv.increment('n', 41)), 42);
  t.equal(await see(kv.increment('n', -50)), -8);
  t.equal(await see(kv.increment('n', 8n)), 0n);
  t.equal(await see(kv.get('n')), '0');
  t.equal(await see(kv.increment('n', Number.MAX_SAFE_INTEGER)), Number.MAX_SAFE_INTEGER);
  t.equal(
    await see(kv.increment('n', 1)),
    'TOO_LARGE?: "n" is now 9007199254740992, which is not a safe integer; increment by a bigint such as 1n',
  );
  t.equal(await see(kv.increment('n', 1n)), 9007199254740993n);
  await see(kv.set('n', '9223372036854775807'));
  const overflow = 'BAD_REQUEST: increment or decrement would overflow [INCREMENT "n"]';
  t.equal(await see(kv.increment('n')), overflow);
  t.equal(await see(kv.get('n')), '9223372036854775807');
  await see(kv.set('word', 'Ada'));
  const noInteger = 'BAD_REQUEST: value is not an integer or out of range [INCREMENT "word"]';
  t.equal(await see(kv.increment('word')), noInteger);
});

t.test('conditional writes store only if the key is absent, present or unchanged', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = <T>(promise: Promise<T>) => cluster.until(promise);
  t.equal(await see(kv.setIfPresent('k', 'a')), null);
  t.strictSame(await see(kv.getWithVersion('k')), { value: null, version: null });
  const first = await see(kv.setIfAbsent('k', 'b'));
  t.strictSame(await see(kv.getWithVersion('k')), { value: 'b', version: first });
  t.equal(await see(kv.setIfAbsent('k', 'c')), null);
  const second = await see(kv.setIfPresent('k', 'd'));
  t.strictSame(await see(kv.getWithVersion('k')), { value: 'd', version: second });
  t.equal(await see(kv.compareAndSet('k', first, 'e')), null);
  t.equal(await see(kv.compareAndSet('k', null, 'e')), null);
  const third = await see(kv.compareAndSet('k', second, 'f'));
  t.strictSame(await see(kv.getWithVersion('k')), { value: 'f', version: third });
  const plain = await see(kv.set('k', 'g'));
  t.equal(await see(kv.compareAndSet('k', third, 'h')), null, 'a plain write counts');
  t.equal(await see(kv.compareAndDelete('k', third!)), false);
  t.equal(await see(kv.compareAndDelete('k', plain)), true);
  t.ok(await see(kv.compareAndSet('k', null, 'i')));
  t.equal(await see(kv.get('k')), 'i');
});

t.test('append extends a value, and exchanges return the previous one', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = <T>(promise: Promise<T>) => cluster.until(promise);
  t.equal(await see(kv.append('k', 'Grüße')), 7);
  t.equal(await see(kv.append('k', '')), 7);
  t.equal(await see(kv.append('k', Uint8Array.of(0xff))), 8);
  const bytes = Uint8Array.of(...toBytes('Grüße'), 0xff);
  t.strictSame(await see(kv.getAndSetBuffer('k', 'new')), bytes);
  t.equal(await see(kv.getAndSet('k', 'newer')), 'new');
  t.equal(await see(kv.getAndSet('other', 'x')), null);
  t.equal(await see(kv.getAndDelete('k')), 'newer');
  t.equal(await see(kv.getAndDelete('k')), null);
  await see(kv.set('k', Uint8Array.of(0, 0xff)));
  t.strictSame(await see(kv.getAndDeleteBuffer('k')), Uint8Array.of(0, 0xff));
  t.equal(await see(kv.exists('k')), false);
});

t.test('expiries are set, changed, kept and removed', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = <T>(promise: Promise<T>) => cluster.until(promise);
  const ttl = async () => Math.ceil(((await see(kv.ttl('k'))) ?? 0) / 1000);
  t.equal(await see(kv.expire('k', { ttlMs: 1000 })), false, 'an absent key');
  await see(kv.setIfAbsent('k', 'v', { ttlMs: 10_000 }));
  t.equal(await ttl(), 10);
  t.equal(await see(kv.expire('k', { ttlMs: 20_000, if: 'NX' })), false);
  t.equal(await see(kv.expire('k', { ttlMs: 5000, if: 'GT' })), false);
  t.equal(await see(kv.expire('k', { ttlMs: 20_000, if: 'GT' })), true);
  t.equal(await ttl(), 20);
  await see(kv.setIfPresent('k', 'w', { keepExpiry: true }));
  t.equal(await ttl(), 20);
  await see(kv.update('k', () => 'x'));
  t.equal(await ttl(), 20, 'update keeps it');
  await see(kv.update('k', () => 'y', { ttlMs: 30_000 }));
  t.equal(await ttl(), 30);
  t.equal(await see(kv.persist('k')), true);
  t.equal(await see(kv.persist('k')), false);
  t.equal(await ttl(), Number.POSITIVE_INFINITY);
  t.equal(await see(kv.expire('k', { expiresAtMs: Math.floor(cluster.clock.wallMs()) + 3000 })), true);
  await cluster.run(3001);
  t.equal(await see(kv.get('k')), null);
  await see(kv.set('k', 'v'));
  t.equal(await see(kv.expire('k', { expiresAtMs: 1 })), true);
  t.equal(await see(kv.get('k')), null, 'a moment in the past deletes');
});

t.test('invalid arguments are rejected before anything is sent', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const wrong = <T>(value: unknown) => value as T;
  const table: [() => Promise<unknown>, RegExp][] = [
    [
      () => kv.increment('k', 0.5),
      /^BAD_REQUEST: the increment must be a safe integer or a bigint, not 0.5$/,
    ],
    [
      () => kv.increment('k', 2 ** 53),
      /^BAD_REQUEST: the increment must be a safe integer or a bigint, not 9007/,
    ],
    [() => kv.increment('k', wrong<number>('1')), /^BAD_REQUEST: the increment must be/],
    [() => kv.increment('k', 2n ** 63n), /^BAD_REQUEST: the increment -?\d+ does not fit in 64 bits/],
    [() => kv.increment('k', 1, wrong({ ttl: 5 })), /^BAD_REQUEST: unknown option "ttl"/],
    [() => kv.append('k', wrong<string>(null)), /^BAD_REQUEST: the value of "k" must be/],
    [
      () => kv.append('k', new Uint8Array(VALUE_BYTES_MAX + 1)),
      /^TOO_LARGE: the value of "k" is \d+ bytes long/,
    ],
    [() => kv.setIfAbsent('k', 'v', { ttlMs: 0 }), /^BAD_REQUEST: ttlMs must be/],
    [
      () => kv.setIfPresent('k', 'v', { ttlMs: 5, keepExpiry: true }),
      /^BAD_REQUEST: specify keepExpiry or an expiry/,
    ],
    [() => kv.compareAndSet('k', wrong(undefined), 'v'), /^BAD_REQUEST: version must be .* not undefined$/],
    [
      () => kv.compareAndSet('k', { time: -1, node: 0 }, 'v'),
      /^BAD_REQUEST: version must be .* not {"time":-1/,
    ],
    [
      () => kv.expire('k', wrong(60)),
      /^BAD_REQUEST: options must be an object such as { ttlMs: … }, not 60$/,
    ],
    [() => kv.expire('k', {} as never), /^BAD_REQUEST: expire requires ttlMs or expiresAtMs$/],
    [
      () => kv.expire('k', { ttlMs: 5, if: wrong('later') }),
      /^BAD_REQUEST: if must be one of NX, XX, GT, LT, not later$/,
    ],
    [() => kv.update('k', () => 'v', { timeoutMs: 0 }), /^BAD_REQUEST: timeoutMs must be/],
  ];
  const atomics = async () => {
    const counts = await Promise.all(cluster.names.map((name) => cluster.requests(name)));
    return counts.map((count) => count.atomics);
  };
  const before = await atomics();
  for (const [ask, message] of table) t.matchStrict(await outcome(cluster, ask()), message);
  t.strictSame(await atomics(), before);
});
