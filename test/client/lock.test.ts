/** Locks of the library, on real nodes that run on a virtual clock. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.ts';
import type { LockOptions } from '../../src/client/options/options.ts';
import type { Lock } from '../../src/client/recipes/lock.ts';
import { GET } from '../../src/wire/message-type.ts';
import { Cluster } from '../support/cluster.ts';
import { connected } from './on-cluster.ts';
import { bodyOf, ScriptedCluster } from './scripted-cluster.ts';

t.test('a lock has one holder at a time, and fencing tokens grow', async (t) => {
  const cluster = await Cluster.formed();
  const clients = await Promise.all(['x', 'y', 'z'].map((host) => connected(cluster, host)));
  const tokens: number[] = [];
  let holders = 0;
  const work = async (kv: KvClient): Promise<void> => {
    for (let i = 0; i < 10; i++) {
      const lock = (await kv.lock('l', { ttlMs: 5000, waitMs: 50_000 }))!;
      t.equal(++holders, 1);
      tokens.push(lock.token);
      await new Promise<void>((resolve) => void cluster.clock.setTimer(7, resolve));
      holders--;
      t.equal(await lock.release(), true);
    }
  };
  await cluster.until(Promise.all(clients.map(work)));
  t.equal(tokens.length, 30);
  t.ok(
    tokens.every((token, i) => i === 0 || token > tokens[i - 1]!),
    `${tokens}`,
  );
});

t.test('a lock expires, can be extended, and cannot be released by a former holder', async (t) => {
  const cluster = await Cluster.formed();
  const [a, b] = await Promise.all(['x', 'y'].map((host) => connected(cluster, host)));
  const see = <T>(promise: Promise<T>) => cluster.until(promise);
  const first = (await see(a!.lock('l', { ttlMs: 1000 })))!;
  t.ok(first.leftMs > 900 && first.leftMs <= 1000, `${first.leftMs}`);
  t.equal(await see(b!.lock('l', { ttlMs: 1000 })), null);
  await cluster.run(800);
  t.equal(await see(first.extend()), true);
  await cluster.run(800);
  t.equal(await see(b!.lock('l', { ttlMs: 1000 })), null, 'extended');
  t.equal(await see(first.extend(100)), true);
  t.ok(first.leftMs <= 100);
  const second = (await see(b!.lock('l', { ttlMs: 1000, waitMs: 500 })))!;
  t.equal(first.leftMs, 0);
  t.ok(second.token > first.token);
  t.equal(await see(first.extend()), false);
  t.equal(await see(first.release()), false);
  t.ok(second.leftMs > 0);
  t.equal(await see(second.release()), true);
  t.equal(second.leftMs, 0);
  t.equal(await see(second.release()), false);
  t.equal(await see(a!.exists('l')), false, 'nothing stays behind');
});

t.test('a waiter takes a lock that expires, without polling', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const kv = await connected(cluster);
  await cluster.until(kv.lock('l', { ttlMs: 5000 }));
  const setIfAbsent = t.capture(kv, 'setIfAbsent', kv.setIfAbsent);
  const startMs = cluster.clock.monotonicMs();
  t.ok(await cluster.until(kv.lock('l', { ttlMs: 1000, waitMs: 9000 })));
  t.ok(cluster.clock.monotonicMs() - startMs < 6000, 'on the virtual clock');
  t.ok(setIfAbsent.calls.length <= 3, `${setIfAbsent.calls.length} attempts`);
});

t.test('after a lost reply, the client reads the key to learn whether it holds the lock', async (t) => {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect({ timeoutMs: 300 });
  await cluster.warm(kv);
  let holder = new Uint8Array(0);
  let isStored = true;
  for (const node of cluster.nodes) {
    node.script = (request) => {
      if (request.type === GET && isStored) request.value(holder, 0, 77_777);
      else if (request.type === GET) request.absent();
      else {
        holder = bodyOf(request).value as Uint8Array<ArrayBuffer>;
        node.drop();
      }
      return true;
    };
  }
  const lock = await cluster.run(kv.lock('l', { ttlMs: 5000 }));
  t.equal(lock!.token, 77_777);
  isStored = false;
  t.matchStrict(await cluster.failure(kv.lock('l', { ttlMs: 5000 })), {
    code: 'CONNECTION_LOST',
    definite: false,
  });
});

t.test('a signal aborts the wait for a lock, and invalid options are rejected', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster, 'x');
  await cluster.until(kv.lock('l', { ttlMs: 60_000 }));
  const controller = new AbortController();
  const waiting = kv.lock('l', { ttlMs: 1000, waitMs: 50_000, signal: controller.signal });
  const aborted = t.rejects(cluster.until(waiting), { code: 'ABORTED' });
  cluster.clock.setTimer(2000, () => controller.abort());
  await aborted;
  for (const [options, message] of [
    [{}, /^lock requires ttlMs/],
    [{ ttlMs: 0 }, /^ttlMs must be/],
    [{ ttlMs: 5, waitMs: -1 }, /^waitMs must be/],
    [{ ttl: 5 }, /^unknown option "ttl"; did you mean ttlMs/],
    [undefined, /^options must be an object such as { ttlMs: … }/],
  ] as const)
    await t.rejects(cluster.until(kv.lock('l', options as LockOptions)), { code: 'BAD_REQUEST', message });
});

/** A cluster in which client `x` holds lock `l`. */
async function held(ttlMs: number, timeoutMs: number) {
  const cluster = await Cluster.formed();
  const [holder, rival] = [await connected(cluster, 'x'), await connected(cluster, 'y')];
  const lock = (await cluster.until(holder.lock('l', { ttlMs, timeoutMs })))!;
  await cluster.run(10);
  /** Waits until a replica has stored the next write of the lock, and holds back its reply to the holder. */
  const withholdReply = async (): Promise<void> => {
    const { time } = cluster.stored('a', 'l')!.version;
    const isStored = () => cluster.names.some((name) => cluster.stored(name, 'l')!.version.time > time);
    await cluster.clock.runUntil(cluster.clock.monotonicMs() + 100, isStored);
    for (const name of cluster.names) cluster.network.cutOneWay(name, 'x');
  };
  const rivalTakesIt = async () =>
    (await cluster.until(rival.lock('l', { ttlMs: 60_000, waitMs: 400 }))) !== null;
  return { cluster, lock, withholdReply, rivalTakesIt };
}

t.test('extend returns false when its reply arrives after the extension has expired', async (t) => {
  const { cluster, lock, withholdReply, rivalTakesIt } = await held(100, 5000);
  const extended = lock.extend();
  await withholdReply();
  t.ok(await rivalTakesIt());
  cluster.heal();
  t.equal(await cluster.until(extended), false);
  t.equal(lock.leftMs, 0);
});

const SHORTENING = {
  'a shorter extend': (lock: Lock) => lock.extend(50),
  release: (lock: Lock) => lock.release(),
};
for (const [name, shorten] of Object.entries(SHORTENING))
  t.test(`leftMs allows for ${name} whose outcome is unknown`, async (t) => {
    const { cluster, lock, withholdReply, rivalTakesIt } = await held(60_000, 1000);
    const failure = shorten(lock).catch((error: unknown) => error);
    await withholdReply();
    t.ok(await rivalTakesIt());
    t.equal(lock.leftMs, 0, 'while it is in flight');
    t.matchStrict(await cluster.until(failure), { definite: false });
    t.equal(lock.leftMs, 0, 'after it has timed out');
  });

t.test('extend returns false when a concurrent release takes effect in the same write', async (t) => {
  const { cluster, lock } = await held(60_000, 1000);
  t.strictSame(await cluster.until(Promise.all([lock.extend(), lock.release()])), [false, true]);
});

t.test('an extend that fails definitely leaves the lock as it was', async (t) => {
  const { cluster, lock } = await held(60_000, 1000);
  await t.rejects(lock.extend(0), { code: 'BAD_REQUEST' });
  for (const name of cluster.names) cluster.cut(name, 'x');
  t.matchStrict(await cluster.until(lock.extend(50).catch((error: unknown) => error)), { definite: true });
  t.ok(lock.leftMs > 50_000);
});
