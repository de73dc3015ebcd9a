/** `update` of the library, on real nodes that run on a virtual clock. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.ts';
import { Cluster } from '../support/cluster.ts';
import { connected, outcome } from './on-cluster.ts';

t.test('update: nothing is lost between clients that change the same value', async (t) => {
  const cluster = await Cluster.formed();
  const clients = await Promise.all(['x', 'y', 'z'].map((host) => connected(cluster, host)));
  const add = (kv: KvClient, word: string) =>
    kv.update('list', (text) => (text === null ? word : `${text} ${word}`), { timeoutMs: 10_000 });
  const words = Array.from({ length: 30 }, (_, i) => `w${i}`);
  await cluster.until(Promise.all(words.map((word, i) => add(clients[i % 3]!, word))));
  const list = await cluster.until(clients[0]!.get('list'));
  t.strictSame(list!.split(' ').toSorted(), words.toSorted());
});

t.test('update handles each kind of callback result and propagates callback errors', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = (promise: Promise<unknown>) => outcome(cluster, promise);
  t.equal(await see(kv.update('k', () => undefined)), undefined);
  t.equal(await see(kv.update('k', () => null)), null);
  t.equal(await see(kv.exists('k')), false);
  t.equal(await see(kv.update('k', async (value) => `${value}!`)), 'null!');
  t.equal(await see(kv.update('k', () => undefined)), undefined);
  t.equal(await see(kv.get('k')), 'null!');
  await t.rejects(
    cluster.until(
      kv.update('k', () => {
        throw new Error('mine');
      }),
    ),
    { message: 'mine' },
  );
  t.matchStrict(
    await see(kv.update('k', () => 7 as never)),
    /^BAD_REQUEST: the value of "k" must be a string/,
  );
  t.equal(await see(kv.update('k', () => null)), null);
  t.equal(await see(kv.exists('k')), false);
  await see(kv.set('k', Uint8Array.of(0xff)));
  t.equal(
    await see(kv.update('k', (value) => value)),
    'BAD_REQUEST: the value of "k" is not valid UTF-8; use updateBuffer',
  );
  t.strictSame(
    await see(kv.updateBuffer('k', (value) => Buffer.from([...value!, 1]))),
    Buffer.from([0xff, 1]),
  );
  t.strictSame(await see(kv.getBuffer('k')), Uint8Array.of(0xff, 1));
});

t.test('update fails definitely at its deadline if it has stored nothing', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  let calls = 0;
  const beaten = kv.update(
    'k',
    async () => {
      await kv.set('k', `another ${++calls}`);
      return 'mine';
    },
    { timeoutMs: 300 },
  );
  const error = String(await outcome(cluster, beaten));
  t.matchStrict(
    error,
    /^TIMEOUT: "k" was not updated within 300 ms: it conflicted with other writes \d+ times$/,
  );
  t.ok(calls > 3, `${calls} attempts`);
  t.equal(await outcome(cluster, kv.get('k')), `another ${calls}`);
  const slow = () =>
    new Promise<string>((resolve) => void cluster.clock.setTimer(200, () => resolve('late')));
  t.equal(
    await outcome(cluster, kv.update('k', slow, { timeoutMs: 100 })),
    'TIMEOUT: "k" was not updated within 100 ms: its callback, or an earlier one for this key, took too long',
  );
  t.equal(await outcome(cluster, kv.get('k')), `another ${calls}`);
});

t.test('concurrent updates of one client share a write, and each has its own result', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = (promise: Promise<unknown>) => outcome(cluster, promise);
  const rounds = async () => {
    const counts = await Promise.all(cluster.names.map((name) => cluster.requests(name)));
    return counts.reduce((sum, { atomics }) => sum + atomics!, 0);
  };
  const before = await rounds();
  const add = () => kv.update('n', (text) => String(Number(text ?? 0) + 1));
  const sums = (await see(Promise.all(Array.from({ length: 500 }, add)))) as string[];
  t.strictSame(
    sums.map(Number),
    Array.from({ length: 500 }, (_, i) => i + 1),
  );
  t.equal(await see(kv.get('n')), '500');
  t.ok((await rounds()) - before <= 3, `${(await rounds()) - before} rounds`);

  const ended = await cluster.until(
    Promise.allSettled([
      kv.update('w', () => 'a', { ttlMs: 50_000 }),
      kv.updateBuffer('w', (bytes) => bytes?.fill(0x21) && undefined),
      kv.update('w', () => {
        throw new Error('mine');
      }),
      kv.update('w', () => 7 as never),
      kv.update('w', (text) => `${text}b`),
      kv.update('gone', () => 'x'),
      kv.update('gone', () => null),
    ]),
  );
  t.strictSame(
    ended.map((end) => (end.status === 'fulfilled' ? end.value : String(end.reason.message).slice(0, 22))),
    ['a', undefined, 'mine', 'the value of "w" must ', 'ab', 'x', null],
  );
  t.equal(await see(kv.get('w')), 'ab');
  t.ok(Number(await see(kv.ttl('w'))) > 49_000, 'the expiry of the first stays');
  t.equal(await see(kv.exists('gone')), false);
});

t.test(
  'a hung or aborted callback is excluded from the write and blocks others only until its deadline',
  async (t) => {
    const cluster = await Cluster.formed();
    const kv = await connected(cluster);
    const see = (promise: Promise<unknown>) => outcome(cluster, promise);
    const controller = new AbortController();
    const { signal } = controller;
    const hangs = () => new Promise<string>(() => {});
    const add = (letter: string) => (text: string | null) => `${text ?? ''}${letter}`;
    const ended = Promise.all([
      see(kv.update('k', add('a'), { timeoutMs: 50 })),
      see(kv.update('k', hangs, { timeoutMs: 200 })),
      see(kv.update('k', add('b'))),
      see(kv.update('k', hangs, { signal })),
      see(kv.update('k', add('c'))),
    ]);
    cluster.clock.setTimer(400, () => controller.abort());
    t.strictSame(await ended, [
      'TIMEOUT: "k" was not updated within 50 ms: its callback, or an earlier one for this key, took too long',
      'TIMEOUT: "k" was not updated within 200 ms: its callback, or an earlier one for this key, took too long',
      'b',
      'ABORTED: the update of "k" was aborted',
      'bc',
    ]);
    t.equal(await see(kv.get('k')), 'bc');
    t.matchStrict(await see(kv.update('k', add('d'), { signal })), /^ABORTED: /);
    t.equal(await see(kv.get('k')), 'bc');
  },
);

t.test('every update in a batch is indefinite if the outcome of the write is unknown', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const see = (promise: Promise<unknown>) => outcome(cluster, promise);
  await see(kv.set('k', 'v'));
  // No node replies once the callbacks have run.
  const change = (text: string | null) => {
    for (const name of cluster.names) cluster.pause(name);
    return `${text}!`;
  };
  const [one, other] = await Promise.all([
    see(kv.update('k', change, { timeoutMs: 500 })),
    see(kv.update('k', change, { timeoutMs: 500 })),
  ]);
  t.matchStrict(one, /^TIMEOUT\?: .*it may /);
  t.matchStrict(other, /^TIMEOUT\?: .*it may /);
});
