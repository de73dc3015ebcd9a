/** A rewrite goes only to a key's owners, so it cannot give a previous owner its vote on the key back. Nothing may wait for that. */
import t from 'tap';
import { KeyPromises } from '../../src/replication/replica/acceptor/key-promises.ts';
import { loadKeyHasher } from '../../src/ring/hash.ts';
import { hashedKey } from '../../src/ring/key-ref.ts';
import { slotOf } from '../../src/ring/slot.ts';
import { Cluster } from '../support/cluster.ts';

const hasher = await loadKeyHasher();
const KEYS = Array.from({ length: 20 }, (_, i) => hashedKey(hasher, Buffer.from(`k${i}`)));

t.test('a move ends although a node has no vote on keys in slots that it gives up', async (t) => {
  const { onPlacement } = KeyPromises.prototype;
  const tables = new Set<KeyPromises>();
  t.intercept(KeyPromises.prototype, 'onPlacement', {
    value(this: KeyPromises, placement: Parameters<typeof onPlacement>[0]) {
      tables.add(this);
      onPlacement.call(this, placement);
    },
  });
  const cluster = await Cluster.joined({ nodes: [...'abcd'], options: { replicas: 4 } });
  const promises = [...tables][0]!;
  // The state after a reopen of the storage, if the keys once had inherited promises.
  for (const key of KEYS)
    promises.inherit({ slot: slotOf(key.hashHi), key: key.key(), ballot: { time: 1, node: 2 } });
  promises.onVotingStarted(new Set(KEYS.map(({ hashHi }) => slotOf(hashHi))), 0);
  t.equal([...promises.nonVotingKeys()].length, KEYS.length);

  await cluster.change('a', 'replicas', { replicas: 3, force: true });
  await t.resolves(cluster.settled());
  t.notOk(KEYS.some(({ hashHi, hashLo }) => promises.isNonVotingKey(hashHi, hashLo)));
});
