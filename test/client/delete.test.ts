/** What `delete` reports when the replicas of a key differ, or other calls overlap it, on a virtual cluster. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.ts';
import { mayDeleteExactly } from '../../src/service/execution/exact-delete.ts';
import { Cluster } from '../support/cluster.ts';
import { connected } from './on-cluster.ts';

type Write = (kv: KvClient) => Promise<unknown>;

const set: Write = (kv) => kv.set('k', '1');
const remove: Write = (kv) => kv.delete('k');
const increment: Write = (kv) => kv.increment('k');

/** Writes that all replicas have, a write that one replica misses, and whether the key then exists. */
const CASES: Record<string, readonly [shared: readonly Write[], missed: Write, exists: boolean]> = {
  'a delete': [[set], remove, false],
  'an atomic delete on the fast path': [[increment, increment], (kv) => kv.getAndDelete('k'), false],
  'a value that has expired': [[set], (kv) => kv.set('k', '2', { ttlMs: 1 }), false],
  'the first value': [[], set, true],
  'a value after a delete': [[set, remove], set, true],
};

/** Puts back the record that a replica had, as if it had missed the last write. */
async function rewind(cluster: Cluster, name: string, record: Uint8Array | undefined): Promise<void> {
  await cluster.stop(name);
  if (record !== undefined) cluster.putStored(name, 'k', record);
  else cluster.disk(name).edit(cluster.engineKey('k'), undefined);
  await cluster.until(cluster.start(name));
  await cluster.linked();
}

for (const [name, [shared, missed, exists]] of Object.entries(CASES))
  for (const lagging of ['a', 'b'])
    t.test(`delete returns ${exists} when replica ${lagging} has missed ${name}`, async (t) => {
      const cluster = await Cluster.formed();
      const kv = await connected(cluster);
      for (const write of shared) await cluster.until(write(kv));
      await cluster.run(10);
      const old = cluster.storedBytes(lagging, 'k');
      await cluster.until(missed(kv));
      await cluster.run(10);
      await rewind(cluster, lagging, old);
      t.strictSame(cluster.storedBytes(lagging, 'k'), old, 'the replica lags');
      t.equal(await cluster.until(kv.delete('k', { w: 3 })), exists);
      t.equal(await cluster.until(kv.delete('k')), false);
    });

t.test('of concurrent deletes, exactly one returns true', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const other = await connected(cluster, 'other');
  for (let round = 0; round < 20; round++) {
    await cluster.until(kv.set('k', '1'));
    const viaNodes = cluster.names.map((name) => cluster.client(name).delete('k'));
    const existed = viaNodes.map((answer) => answer.then((done) => done.kind === 'done' && done.existed));
    const results = await cluster.until(Promise.all([...existed, kv.delete('k'), other.delete('k')]));
    t.equal(results.filter(Boolean).length, 1, `round ${round}`);
  }
});

t.test("a client's later calls on a key follow its delete, also if it does not await that", async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  const all = (...calls: Write[]) => cluster.until(Promise.all(calls.map((call) => call(kv))));
  const get: Write = () => kv.get('k');
  t.strictSame((await all(set, remove, remove, get)).slice(1), [true, false, null]);
  const [, first, , second, , sum] = await all(set, remove, set, remove, set, increment);
  t.strictSame([first, second, sum], [true, true, 2]);
});

t.test("a delete follows the client's earlier set while a replica is down", async (t) => {
  const cluster = await Cluster.formed();
  cluster.crash('c');
  await cluster.run(10_000);
  const kv = await connected(cluster);
  for (let round = 0; round < 3; round++) {
    const [, existed] = await cluster.until(Promise.all([set(kv), remove(kv)]));
    t.strictSame([existed, await cluster.until(kv.get('k'))], [true, null]);
  }
});

t.test('a delete removes a key that is corrupt on all replicas', async (t) => {
  const cluster = await Cluster.formed();
  const kv = await connected(cluster);
  await cluster.until(set(kv));
  await cluster.run(10);
  for (const name of cluster.names) {
    const record = Uint8Array.from(cluster.storedBytes(name, 'k')!);
    record[record.length - 1]! ^= 1;
    await rewind(cluster, name, record);
  }
  await t.rejects(cluster.until(kv.get('k')));
  await cluster.until(remove(kv));
  t.equal(await cluster.until(kv.get('k')), null);
});

t.test(
  'a delete stays plain with its own W, or where the quorums do not suit an atomic operation',
  async (t) => {
    const isExact = (w: number, readQuorum: number, writeQuorum: number) =>
      mayDeleteExactly(w, { readQuorum, writeQuorum, owners: () => ['a', 'b', 'c'] } as never);
    t.strictSame([isExact(0, 0, 0), isExact(0, 1, 2), isExact(0, 2, 3)], [true, true, true]);
    t.strictSame([isExact(2, 0, 0), isExact(0, 3, 1), isExact(0, 1, 3)], [false, false, false]);
  },
);
