/** What three nodes send and log for a round of evictions, beside the sets of the same keys. */
import t from 'tap';
import { indexedBytesOf } from '../../src/features/eviction/cache/footprints.ts';
import { LogBatch } from '../../src/storage/log/log-batch.ts';
import { count, keysOf } from '../simulation/scenario.ts';
import { denseKeys } from '../support/dense-keys.ts';
import { chooseVictims } from '../support/evictor.ts';
import { RespClient } from '../support/resp-client.ts';
import { costsOf, steadyCluster } from './meter.ts';

const KEYS = 128;
const cluster = await steadyCluster();
const redis = await RespClient.connect(cluster, 'a');
// An eviction is compared with sets that are requests of their own.
await redis.run('QUORAL', 'PIPELINE', 'fenced');
const { putWithin } = LogBatch.prototype;
let entries = 0;
LogBatch.prototype.putWithin = function (key, value) {
  entries++;
  putWithin.call(this, key, value);
};

async function measure(send: () => Promise<unknown>) {
  entries = 0;
  const { peerMessages } = await costsOf(cluster, send);
  return { frames: peerMessages, logEntriesPerKey: Math.round(entries / KEYS) };
}

const EARLY_EXPIRY = { frames: 8, logEntriesPerKey: 3 };
const PLAIN = { frames: 4 * KEYS, logEntriesPerKey: 3 };
const ATOMIC = { frames: 8 * KEYS, logEntriesPerKey: 6 };

for (const [options, set, eviction] of [
  [[], PLAIN, EARLY_EXPIRY],
  [['EX', '1000'], PLAIN, EARLY_EXPIRY],
  [['NX', 'EX', '1000'], ATOMIC, EARLY_EXPIRY],
  [['NX'], ATOMIC, ATOMIC],
] as const)
  t.test(['SET', ...options].join(' '), async (t) => {
    const keys = keysOf(KEYS, options.join(''));
    t.strictSame(
      await measure(() => redis.pipeline(keys.map((key) => ['SET', key, 'v', ...options]))),
      set,
      'sets',
    );
    // Node a could take the fast path, which an old key does not have.
    const evict = chooseVictims(cluster, 'b', keys);
    const costs = await measure(async () => t.strictSame(count(await evict()), { evicted: KEYS }));
    t.strictSame(costs, eviction, 'evictions');
  });

t.test('the size of a string needs no read, although its slot has pages', async (t) => {
  const [list, ...strings] = denseKeys(9, 3).map((key) => Buffer.from(key, 'latin1'));
  await redis.run('RPUSH', list!, ...Array(100).fill('e'.repeat(100)));
  for (const key of strings) await redis.run('SET', key, 'v');
  const parts = cluster.machine('a').parts!;
  const isIndexed = (key: Uint8Array) =>
    indexedBytesOf({ ...parts, engine: parts.storage.engine }, parts.coordinator.pages.keyRef(key)) !==
    undefined;
  await cluster.run(100);
  t.strictSame([list!, ...strings].map(isIndexed), [false, true, true]);
});
