/** What the ordered index writes for a new key, in a small store and in one of four times the size. */
import t from 'tap';
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { leafKey } from '../../src/storage/keyspace.ts';
import { openRig, type Rig } from '../storage/ordered/rig.ts';
import { checkAtMost } from '../support/cost-bounds.ts';

const KEYS_PER_BATCH = 100;
const LEAF_TAG = leafKey(0)[0];

/** As long and as random as `session:UUID`. */
function sessionKey(random: SeededRandom): string {
  const hex = (digits: number) => random.u32().toString(16).padStart(8, '0').slice(0, digits);
  return `\x00session:${hex(8)}-${hex(4)}-${hex(4)}-${hex(4)}-${hex(4)}${hex(8)}`;
}

/** Counts the contents of leaves that the rig writes from now on. */
function meterLeaves(rig: Rig) {
  const written = { leaves: 0, bytes: 0 };
  const put = rig.committer.put.bind(rig.committer);
  rig.committer.put = (key, value) => {
    if (key[0] === LEAF_TAG) {
      written.leaves++;
      written.bytes += value.length;
    }
    return put(key, value);
  };
  return written;
}

t.test('the leaves written for a new session key do not grow with the store', async (t) => {
  const [rig, random] = [await openRig(), new SeededRandom(1)];
  const written = meterLeaves(rig);
  rig.orderedKeys.enable();
  async function add(keys: number) {
    for (let i = 1; i <= keys; i++) {
      rig.set(sessionKey(random));
      if (i % KEYS_PER_BATCH === 0) await rig.run(10);
    }
  }
  async function measure(keys: number, range: string) {
    written.leaves = written.bytes = 0;
    await add(keys);
    checkAtMost(t, Math.round((1000 * written.leaves) / keys), 9, `leaves per 1,000 keys, ${range}`);
    checkAtMost(t, Math.round(written.bytes / keys), 100, `leaf bytes per key, ${range}`);
  }
  await add(15_000);
  await measure(15_000, 'up to 30,000 keys');
  await add(30_000);
  await measure(60_000, 'up to 120,000 keys');
});
