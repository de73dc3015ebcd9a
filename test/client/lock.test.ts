/** Locks of the library, on real nodes that run on a virtual clock. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.js';
import type { LockOptions } from '../../src/client/options.js';
import { GET } from '../../src/wire/message-type.js';
import { Cluster } from '../support/cluster.js';
import { connected } from './on-cluster.js';
import { bodyOf, ScriptedCluster } from './scripted-cluster.js';

t.test('one has it at a time, and tokens grow', async (t) => {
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

t.test('it ends by itself, can be extended, and is not released by who has lost it', async (t) => {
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

t.test('an answer that was lost is looked up', async (t) => {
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

t.test('waiting ends with its signal, and wrong options are refused', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster, 'x');
  await cluster.until(kv.lock('l', { ttlMs: 60_000 }));
  const controller = new AbortController();
  const waiting = kv.lock('l', { ttlMs: 1000, waitMs: 50_000, signal: controller.signal });
  const aborted = t.rejects(cluster.until(waiting), { code: 'ABORTED' });
  cluster.clock.setTimer(2000, () => controller.abort());
  await aborted;
  for (const [options, message] of [
    [{}, /^lock needs ttlMs/],
    [{ ttlMs: 0 }, /^ttlMs must be/],
    [{ ttlMs: 5, waitMs: -1 }, /^waitMs must be/],
    [{ ttl: 5 }, /^there is no option "ttl" here; did you mean ttlMs/],
    [undefined, /^options are an object such as { ttlMs: … }/],
  ] as const)
    await t.rejects(cluster.until(kv.lock('l', options as LockOptions)), { code: 'BAD_REQUEST', message });
});
