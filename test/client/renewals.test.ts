/** When a renewal is sent to a further node. */
import t from 'tap';
import { endOf } from './lease-rig.ts';
import { bodyOf, type Received, ScriptedCluster } from './scripted-cluster.ts';

/** A lease of 3 s, whose keys have the same first replica. Its first renewals are due in a second. */
async function leased(
  keyCount: number,
  onRenewal: (request: Received, confirm: () => void) => void,
  gapMs = 0,
) {
  const cluster = new ScriptedCluster();
  const kv = await cluster.connect();
  await cluster.warm(kv);
  for (const node of cluster.nodes)
    node.script = (request) => {
      if (bodyOf(request).op !== 'renew') request.result({ done: true, version: [8192, 6] });
      else onRenewal(request, () => request.result({ done: true, exists: true }));
      return true;
    };
  const lease = await kv.lease({ ttlMs: 3000 });
  const keys = await cluster.keysOf(cluster.nodes[0]!, keyCount);
  const sets: Promise<unknown>[] = [];
  for (const key of keys) {
    sets.push(lease.set(key, 'v'));
    await cluster.pass(gapMs);
  }
  await cluster.run(Promise.all(sets));
  cluster.forget();
  return { cluster, lease, counts: () => cluster.nodes.map((node) => node.received.length) };
}

t.test('a late reply still counts after other nodes were tried', async (t) => {
  const { cluster, lease, counts } = await leased(1, (request, confirm) =>
    request.node.cluster.clock.setTimer(1000, confirm),
  );
  await cluster.pass(1900);
  t.ok(counts().every((count) => count > 0));
  await cluster.pass(5000);
  t.equal(endOf(lease), undefined);
});

t.test('a node that works through a backlog of renewals gets no duplicates', async (t) => {
  let freeAtMs = 0;
  const { cluster, lease, counts } = await leased(40, (request, confirm) => {
    freeAtMs = Math.max(freeAtMs, request.atMs) + 20;
    request.node.cluster.clock.setTimer(freeAtMs - request.atMs, confirm);
  });
  await cluster.pass(1900);
  t.strictSame([counts(), endOf(lease)], [[40, 0, 0], undefined]);
});

t.test('a renewal leaves a node that confirms only other keys', async (t) => {
  let stuck: string | undefined;
  const onRenewal = ({ key, node }: Received, confirm: () => void) => {
    stuck ??= key;
    if (key !== stuck || node.name !== 'n1') confirm();
  };
  const { cluster, lease } = await leased(10, onRenewal, 95);
  await cluster.pass(6000);
  t.equal(endOf(lease), undefined);
});
