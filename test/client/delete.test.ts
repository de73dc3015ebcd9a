/** What `delete` reports when the replicas of a key differ, on a virtual cluster. */
import t from 'tap';
import type { KvClient } from '../../src/client/kv-client.js';
import { Cluster } from '../support/cluster.js';
import { connected } from './on-cluster.js';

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
