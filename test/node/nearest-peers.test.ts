/** Which peers a node reads and copies from when its links are unequal. */
import t from 'tap';
import { SCAN } from '../../src/wire/message-type.ts';
import type { Cluster } from '../support/cluster.ts';
import { countTraffic, dispersedCluster } from '../support/distances.ts';
import { longTest } from '../support/long-test.ts';

const KEYS = Array.from({ length: 200 }, (_, i) => `item:${i}`);
const VALUE = 'the-payload';

async function filled(nodes: readonly string[], later: readonly string[] = []): Promise<Cluster> {
  const cluster = await dispersedCluster({ nodes }, later);
  const client = cluster.client(nodes[0]!);
  await cluster.until(Promise.all(KEYS.map((key) => client.set(key, VALUE))));
  await cluster.run(1000);
  return cluster;
}

const storedOn = (cluster: Cluster, name: string) => KEYS.filter((key) => cluster.stored(name, key)).length;

async function rebuild(cluster: Cluster, name: string): Promise<void> {
  cluster.loseDisk(name);
  await cluster.until(cluster.start(name));
  await cluster.eventually(() =>
    cluster.log.some((line) => line.startsWith(`${name} info recovery complete`)),
  );
}

t.test('reads and scans ask the nearest replicas', async (t) => {
  const cluster = await filled(['ap1', 'eu1', 'us1'], ['us2']);
  cluster.add('us2', { weight: 0 });
  await cluster.until(cluster.start('us2'));
  await cluster.run(3000);
  const reads = (from: string, quorum: number) =>
    countTraffic(cluster, { from, text: 'item:' }, async () => {
      const client = cluster.client(from);
      for (const key of KEYS.slice(0, 100)) await cluster.until(client.get(key, { quorum }));
    });
  t.strictSame(await reads('us1', 1), {}, 'R = 1 on a replica');
  t.strictSame(await reads('us2', 1), { us1: 100 }, 'R = 1 elsewhere');
  t.strictSame(await reads('us1', 2), { eu1: 100 }, 'R = 2 on a replica');
  t.strictSame(await reads('us2', 2), { us1: 100, eu1: 100 }, 'R = 2 elsewhere');
  const client = cluster.client('us1');
  const scanned = await countTraffic(cluster, { to: 'us1', text: 'item:' }, async () => {
    let cursor: unknown;
    do {
      const page = await cluster.until(client.call(SCAN, { cursor, limit: 20 }));
      cursor = page.kind === 'result' ? page.body.cursor : null;
    } while (cursor !== null);
  });
  t.strictSame(['eu1' in scanned, 'ap1' in scanned], [true, false], 'a scan');
  let slowestMs = 0;
  for (const key of KEYS) {
    const startMs = cluster.clock.monotonicMs();
    await cluster.until(client.get(key));
    slowestMs = Math.max(slowestMs, cluster.clock.monotonicMs() - startMs);
  }
  t.ok(slowestMs < 100, `no batched read waits for the far region: ${slowestMs} ms`);

  cluster.cut('us1', 'us2');
  t.ok((await reads('us2', 1)).eu1! >= 100, 'the next nearest takes over');
  cluster.heal();
  await cluster.run(10_000);
  await reads('us2', 1);
  t.strictSame(await reads('us2', 1), { us1: 100 }, 'the nearest takes over again');
});

longTest('a join and a rebuild copy each record from its nearest replica', async (t) => {
  const cluster = await filled(['ap1', 'eu1', 'us1'], ['eu2']);
  cluster.add('eu2');
  const joined = await countTraffic(cluster, { to: 'eu2', text: VALUE }, async () => {
    await cluster.until(cluster.start('eu2'));
    await cluster.linked();
    await cluster.settled();
  });
  t.strictSame(joined, { eu1: storedOn(cluster, 'eu2') });
  const rebuilt = await countTraffic(cluster, { to: 'us1', text: VALUE }, () => rebuild(cluster, 'us1'));
  t.strictSame(Object.keys(rebuilt).sort(), ['eu1', 'eu2']);
  t.equal(storedOn(cluster, 'us1'), KEYS.length);
});

longTest('in a rebuild, far peers with few slots do not overtake the near peer', async (t) => {
  const cluster = await filled(['ap1', 'ap2', 'eu1', 'us1']);
  const rebuilt = await countTraffic(cluster, { to: 'us1', text: VALUE }, () => rebuild(cluster, 'us1'));
  t.strictSame(rebuilt, { eu1: KEYS.length });
});
