/** Address lists, `await using` and the warning for an expiry in seconds, on real nodes on a virtual clock. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { type KvClient, openClient } from '../../src/client/kv-client.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { Cluster } from '../support/cluster.ts';
import { outcome } from './on-cluster.ts';

const cluster = await Cluster.formed();
const hasher = await loadKeyHasher();

function open(addresses: string | string[] = 'a:7400', warn = (_: string): void => {}): Promise<KvClient> {
  const { clock, network } = cluster;
  const random = new SeededRandom(cluster.random.u32());
  return cluster.until(openClient({ clock, network: network.host('app'), random, hasher, warn }, addresses));
}

t.test('addresses may be separated by commas', async (t) => {
  for (const addresses of ['a:1,b:7400', ' a:1 , b:7400, ', ['a:1,b:7400']]) {
    const kv = await open(addresses);
    t.equal((await cluster.until(kv.ring())).members.length, 3);
  }
  await t.rejects(open('a:7400,b'), { code: 'BAD_REQUEST', message: /not "b"/ });
  await t.rejects(open(' , '), { code: 'BAD_REQUEST' });
});

t.test('every method warns of an expiry in seconds, once per client', async (t) => {
  type Call = (kv: KvClient, options: { expiresAtMs: number }) => Promise<unknown>;
  const calls: Record<string, Call> = {
    set: (kv, options) => kv.set('k', 'v', options),
    setMany: (kv, options) => kv.setMany([['k', 'v']], options),
    setIfAbsent: (kv, options) => kv.setIfAbsent('k', 'v', options),
    setIfPresent: (kv, options) => kv.setIfPresent('k', 'v', options),
    compareAndSet: (kv, options) => kv.compareAndSet('k', null, 'v', options),
    getAndSet: (kv, options) => kv.getAndSet('k', 'v', options),
    getAndSetBuffer: (kv, options) => kv.getAndSetBuffer('k', 'v', options),
    expire: (kv, options) => kv.expire('k', options),
    update: (kv, options) => kv.update('k', () => 'v', options),
    updateBuffer: (kv, options) => kv.updateBuffer('k', () => 'v', options),
  };
  for (const [name, call] of Object.entries(calls)) {
    const warnings: string[] = [];
    const kv = await open('a:7400', (message) => void warnings.push(message));
    await cluster.until(call(kv, { expiresAtMs: 1_000_000_000_000 }));
    t.strictSame(warnings, [], `${name}: a past time in milliseconds`);
    for (let i = 0; i < 2; i++) await cluster.until(call(kv, { expiresAtMs: 1_900_000_000 }));
    t.equal(warnings.length, 1, name);
    t.matchStrict(warnings[0], /^expiresAtMs is 1900000000, which looks like seconds/);
  }
});

t.test('disposing of a client completes its operations and closes it', async (t) => {
  const kv = await open();
  const written = kv.set('pending', 'v');
  await cluster.until(kv[Symbol.asyncDispose]());
  await t.resolves(written);
  t.matchStrict(await outcome(cluster, kv.get('pending')), /^CLOSED/);
});

t.test('disposing of a lock releases it, even after its signal has fired', async (t) => {
  const kv = await open();
  const controller = new AbortController();
  const lock = (await cluster.until(kv.lock('l', { ttlMs: 60_000, signal: controller.signal })))!;
  controller.abort();
  await cluster.until(lock[Symbol.asyncDispose]());
  t.strictSame([await cluster.until(kv.exists('l')), lock.leftMs], [false, 0]);
});

t.test('disposing of a released lock needs no connection', async (t) => {
  const kv = await open();
  const lock = (await cluster.until(kv.lock('m', { ttlMs: 60_000 })))!;
  await cluster.until(lock.release());
  await cluster.until(kv.close());
  await t.resolves(cluster.until(lock[Symbol.asyncDispose]()));
});
