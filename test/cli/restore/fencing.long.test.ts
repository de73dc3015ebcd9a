/** Fencing tokens keep growing after a restore from a cluster whose clock ran ahead. */
import t from 'tap';
import { FROM_FRAME } from '../../../src/base/origin.ts';
import type { KvClient } from '../../../src/client/kv-client.ts';
import { Cluster } from '../../support/cluster.ts';
import { clientOf, record, restore } from './rig.ts';

const HOUR_MS = 3_600_000;
const BLOCKS = [[record('k', 'v')]];

async function tokenOf(cluster: Cluster, client: KvClient, key: string): Promise<number> {
  return (await cluster.until(client.lock(key, { ttlMs: 60_000, timeoutMs: 10_000 })))!.token;
}

/** A token of a cluster whose clock is ahead. The lock is not in the backup. */
async function oldToken(aheadMs: number): Promise<number> {
  const cluster = new Cluster({ nodes: ['a'] });
  cluster.skew('a', aheadMs);
  await cluster.until(cluster.start('a'));
  return tokenOf(cluster, await clientOf(cluster), 'lock');
}

const versionTime = await oldToken(5 * HOUR_MS);

/** The version time of an atomic write that this node coordinates, as a lock would get it. */
async function tokenAt(cluster: Cluster, node: string, key: string): Promise<number> {
  const { service } = cluster.machine(node).node!.host!;
  const session = service.open(service.newCaller(FROM_FRAME, 'test:1'));
  const write = session.execute(Buffer.from(key), {
    op: 'set',
    value: Buffer.from('x'),
    if: 'absent',
  });
  return (await write).version.time;
}

t.test('without the advance, tokens fall', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await clientOf(cluster);
  await restore(cluster, client, BLOCKS, { versionTime: 0 });
  t.ok((await tokenOf(cluster, client, 'lock')) < versionTime);
});

t.test('every member is past the backup when the clock step returns, even after a power loss', async (t) => {
  const cluster = await Cluster.formed({ options: { fsync: 'everysec' } });
  cluster.skew('b', -HOUR_MS);
  const client = await clientOf(cluster);
  await cluster.until(client.restoreStep({ step: 'clock', time: versionTime }));
  for (const name of cluster.names) cluster.losePower(name, true);
  for (const name of cluster.names) {
    await cluster.restart(name);
    const { clock } = (await cluster.status(name)) as { clock: { versionsAheadMs: number } };
    t.ok(clock.versionsAheadMs > 4.9 * HOUR_MS, `${name}, alone`);
    cluster.crash(name);
  }
});

t.test('tokens grow, also through a member that was down', async (t) => {
  for (const down of ['a', 'c']) {
    const cluster = await Cluster.formed({ delayMs: [2, 5] });
    cluster.crash(down);
    await cluster.run(5000);
    const client = await clientOf(cluster, {}, 'b');
    const { begun } = await restore(cluster, client, BLOCKS, { versionTime });
    t.strictSame(begun.unreached, [down]);
    t.ok((await tokenOf(cluster, client, 'lock')) > versionTime);
    // Requests that wait for the member's first link run before its first heartbeat arrives.
    void cluster.start(down);
    const tokens: number[] = [];
    for (let i = 0; tokens.length === 0; i++) {
      tokenAt(cluster, down, `lock${i}`).then(
        (token) => tokens.push(token),
        () => {},
      );
      await cluster.run(1);
    }
    t.ok(Math.min(...tokens) > versionTime, `through ${down}`);
  }
});

t.test('a time that the nodes would not follow is refused, and changes nothing', async (t) => {
  const cluster = await Cluster.formed({ nodes: ['a'] });
  const client = await clientOf(cluster);
  const refusal = /fencing tokens cannot keep growing: .* 4\d hours ahead/;
  await t.rejects(restore(cluster, client, BLOCKS, { versionTime: await oldToken(48 * HOUR_MS) }), refusal);
  t.equal(await cluster.until(client.get('k')), null);
  t.ok((await tokenOf(cluster, client, 'lock')) < versionTime);
});
