/** The signal that leases, elections and self-renewing locks share, and the methods of a lease. */
import { once } from 'node:events';
import t from 'tap';
import type { KvClient, LeaseOptions } from '../../src/client/index.ts';
import { endOf, leaseRig, TTL_MS } from './lease-rig.ts';

const HOLDERS: Record<string, (kv: KvClient) => Promise<{ signal: AbortSignal } & AsyncDisposable>> = {
  async lease(kv) {
    const lease = await kv.lease({ ttlMs: TTL_MS });
    await lease.set('k', 'v');
    return lease;
  },
  lock: async (kv) => (await kv.lock('k', { ttlMs: TTL_MS, renew: true }))!,
  leader: (kv) => kv.election('k', { ttlMs: TTL_MS }).campaign('v'),
};

for (const [name, hold] of Object.entries(HOLDERS))
  t.test(`the signal of a ${name} aborts before its key is free`, async (t) => {
    const { cluster, kv, other, see, cutOff } = await leaseRig();
    const disposed = await see(hold(kv));
    await cluster.run(2 * TTL_MS);
    t.strictSame([await see(other.exists('k')), endOf(disposed)], [true, undefined]);
    const disposal = disposed[Symbol.asyncDispose]();
    t.equal(endOf(disposed), 'CLOSED');
    await see(Promise.resolve(disposal));
    t.equal(await see(other.exists('k')), false);

    const deleted = await see(hold(kv));
    await see(other.delete('k'));
    await cluster.run(TTL_MS / 2);
    t.equal(endOf(deleted), 'CONFLICT');

    const isolated = await see(hold(kv));
    // Slow replies would use up part of the margin if the TTL were counted from their arrival.
    for (const node of cluster.names) cluster.network.setDelayOneWay(node, 'holder', [300, 300]);
    await cluster.run(TTL_MS / 2);
    cutOff();
    await see(once(isolated.signal, 'abort'));
    const leftMs = (await see(other.ttl('k')))!;
    t.ok(Math.abs(leftMs - TTL_MS / 5) < 20, `${leftMs} ms are left`);
    t.equal(endOf(isolated), 'TIMEOUT');
    await see(Promise.resolve(isolated[Symbol.asyncDispose]()));
    await cluster.run(leftMs);

    const orphan = await see(hold(other));
    await see(other.close());
    t.equal(endOf(orphan), 'CLOSED');
    await t.rejects(see(hold(other)), { code: 'CLOSED' });
  });

t.test('a lease of 5 s outlasts a pause or a partition of any one node', async (t) => {
  const { cluster, kv, other, see } = await leaseRig({}, { timeoutMs: 10_000 });
  const lease = await kv.lease({ ttlMs: 5000 });
  await see(lease.set('k', 'v'));
  for (const name of cluster.names) {
    cluster.pause(name);
    await cluster.run(10_000);
    cluster.resume(name);
    await cluster.linked();
    cluster.isolate(name);
    await cluster.run(10_000);
    cluster.heal();
    await cluster.linked();
  }
  t.strictSame([await see(other.get('k')), endOf(lease)], ['v', undefined]);
});

t.test('calls on one key take effect in order, and close covers a set in flight', async (t) => {
  const { cluster, kv, other, see } = await leaseRig();
  const lease = await kv.lease({ ttlMs: TTL_MS });
  await see(Promise.all([lease.set('k', '1'), lease.delete('k'), lease.set('k', '2'), lease.set('k', '3')]));
  await see(other.set('foreign', 'v'));
  t.equal(await see(lease.delete('foreign')), false);
  await cluster.run(2 * TTL_MS);
  t.equal(await see(other.get('k')), '3');
  await see(
    Promise.all([t.rejects(lease.set('late', 'v'), { code: 'CLOSED', definite: false }), lease.close()]),
  );
  await t.rejects(lease.set('k', 'v'), { code: 'CLOSED', definite: true });
  t.strictSame(await see(other.getMany(['k', 'late', 'foreign'])), [null, null, 'v']);
});

for (const isRepeated of [false, true])
  t.test(
    `an indeterminate set of an owned key ${isRepeated ? 'can be repeated' : 'ends the lease in time'}`,
    async (t) => {
      const { cluster, kv, other, see, withholdReplies } = await leaseRig();
      const lease = await kv.lease({ ttlMs: TTL_MS });
      await see(lease.set('k', '1'));
      withholdReplies();
      await t.rejects(see(lease.set('k', '2', { timeoutMs: 100 })), { name: 'KvError', definite: false });
      cluster.heal();
      await cluster.run(TTL_MS / 2);
      if (isRepeated) await see(lease.set('k', '2'));
      await cluster.run(isRepeated ? 2 * TTL_MS : TTL_MS / 3);
      t.strictSame([await see(other.get('k')), endOf(lease)], ['2', isRepeated ? undefined : 'TIMEOUT']);
    },
  );

t.test('a lease holds 1000 keys, and rejects invalid options', async (t) => {
  const { cluster, kv, see } = await leaseRig({ nodes: ['a'] });
  const lease = await kv.lease({ ttlMs: TTL_MS });
  const sets = Array.from({ length: 1000 }, (_, i) => lease.set(`k${i}`, 'v'));
  await t.rejects(lease.set('more', 'v'), { code: 'TOO_LARGE' });
  await see(Promise.all([...sets, lease.set('k0', 'again'), lease.delete('k1')]));
  await see(lease.set('more', 'v'));
  await cluster.run(TTL_MS);
  t.equal(endOf(lease), undefined);
  await t.rejects(lease.set('k0', 'v', { ttlMs: 5 } as LeaseOptions), { code: 'BAD_REQUEST' });
  for (const options of [
    { ttlMs: 10 },
    { ttlMs: 2 ** 40 },
    { ttl: 5000 },
    { timeoutMs: 0 },
    { signal: lease.signal },
    null,
  ])
    await t.rejects(kv.lease(options as LeaseOptions), { code: 'BAD_REQUEST' });
});
