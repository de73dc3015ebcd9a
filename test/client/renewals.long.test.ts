/** Self-renewing keys outlast the failure of a node, whatever else their client is doing. */
import t from 'tap';
import type { KvClient } from '../../src/client/index.ts';
import type { Cluster } from '../support/cluster.ts';
import { endOf, leaseRig } from './lease-rig.ts';

const HOLDERS = 21;

/** Locks, leaders and leases in turn. */
function holdAll(kv: KvClient, ttlMs: number): Promise<{ readonly signal: AbortSignal }[]> {
  const hold = async (_: unknown, i: number) => {
    if (i % 3 === 0) return (await kv.lock(`held ${i}`, { ttlMs, renew: true }))!;
    if (i % 3 === 1) return kv.election(`held ${i}`, { ttlMs }).campaign('v');
    const lease = await kv.lease({ ttlMs });
    await lease.set(`held ${i}`, 'v');
    return lease;
  };
  return Promise.all(Array.from({ length: HOLDERS }, hold));
}

/** Starts an increment every 20 ms, and asks for a status, which a node reports without its peers. */
async function runBusy(cluster: Cluster, kv: KvClient, ms: number): Promise<void> {
  for (let i = 0; i < ms / 20; i++) {
    kv.increment(`counter ${i % 50}`).catch(() => {});
    if (i % 10 === 0) kv.status('a').catch(() => {});
    await cluster.run(20);
  }
}

const FAULTS: Record<string, (cluster: Cluster, name: string) => void> = {
  'is partitioned from its peers': (cluster, name) => cluster.isolate(name),
  'is silent to the client': (cluster, name) => cluster.cut(name, 'holder'),
  'runs requests, but its replies are lost': (cluster, name) => cluster.network.cutOneWay(name, 'holder'),
  'is frozen': (cluster, name) => cluster.pause(name),
};

for (const [fault, fail] of Object.entries(FAULTS))
  for (const [ttlMs, inFlightMax] of [
    [1000, 1024],
    [3000, 1024],
    [3000, 2],
  ] as const)
    t.test(`keys of ${ttlMs} ms outlast a node that ${fault}, with a window of ${inFlightMax}`, async (t) => {
      const { cluster, kv, see } = await leaseRig({}, { inFlightMax });
      const holders = await see(holdAll(kv, ttlMs));
      await runBusy(cluster, kv, ttlMs / 3 - 200);
      fail(cluster, 'a');
      await runBusy(cluster, kv, 2 * ttlMs);
      t.strictSame(holders.map(endOf).filter(Boolean), []);
    });

t.test('renewals get past two partitioned nodes of five', async (t) => {
  const { cluster, kv, see } = await leaseRig({ nodes: ['a', 'b', 'c', 'd', 'e'], options: { replicas: 5 } });
  const holders = await see(holdAll(kv, 1000));
  for (const name of ['a', 'b']) cluster.isolate(name);
  await runBusy(cluster, kv, 2000);
  t.strictSame(holders.map(endOf).filter(Boolean), []);
});

t.test('a client with one lock and one connection outlasts a failure of any node', async (t) => {
  for (const name of ['a', 'b', 'c']) {
    const { cluster, kv, see } = await leaseRig();
    const lock = (await see(kv.lock('l', { ttlMs: 1000, renew: true })))!;
    cluster.isolate(name);
    await cluster.run(3000);
    t.equal(endOf(lock), undefined, name);
  }
});
