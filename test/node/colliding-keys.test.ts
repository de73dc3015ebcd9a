/** Reads of keys whose hashes collide, after a flush has given their tombstones one version. */
import t from 'tap';
import { AntiEntropy } from '../../src/replication/anti-entropy/schedule.ts';
import { HeldVersions } from '../../src/replication/replica/held-versions.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { patch } from '../simulation/planted/planted-bug.ts';
import { ColdCluster } from '../support/cold-cluster.ts';
import { SAME_HASH, SAME_LOW_HALF } from '../support/colliding-keys.ts';

t.test('the keys collide', async (t) => {
  const hasher = await loadKeyHasher();
  const hashed = (keys: readonly string[]) => keys.map((key) => hashedKey(hasher, Buffer.from(key)));
  t.equal(new Set(hashed(SAME_HASH).map(({ hashHi, hashLo }) => `${hashHi} ${hashLo}`)).size, 1);
  t.equal(new Set(hashed(SAME_LOW_HALF).map(({ hashHi, hashLo }) => `${slotOf(hashHi)} ${hashLo}`)).size, 1);
});

const CASES = [
  { peers: 'have evicted the other tombstone', keys: SAME_LOW_HALF, isEvicted: true },
  { peers: 'cache the other tombstone', keys: SAME_HASH },
  { peers: 'would confirm the tombstone, as 0.5.0 does', keys: SAME_HASH, isOld: true },
];

for (const { peers, keys, isEvicted, isOld } of CASES)
  t.test(`a replica that missed a write after a flush reads it, if its peers ${peers}`, async (t) => {
    t.teardown(patch(AntiEntropy.prototype, { onTick() {} }));
    const [key, other] = keys;
    const cold = await ColdCluster.start({ hintsMax: 0 });
    const { cluster } = cold;
    await cold.send('a', [key, other], 'SET', 'old');
    t.strictSame(await cold.send('a', ['SYNC'], 'FLUSHALL'), ['+OK']);
    cluster.isolate('c');
    await cluster.run(8000);
    await cold.send('a', [key], 'SET', 'new');
    if (isEvicted) {
      await cold.evict();
      // Colliding keys take each other's logged version, so the tombstone must be evicted last.
      for (const name of ['a', 'b']) await cold.send(name, [other], 'GET');
      await cold.evict();
    }
    cluster.heal();
    await cluster.linked();
    t.strictSame(cluster.storedValues(key), ['new', 'new', '-']);
    if (isOld) t.teardown(patch(HeldVersions.prototype, { confirms: () => true }));
    t.matchStrict(await cold.send('c', [key], 'GET'), [/new/]);
  });
