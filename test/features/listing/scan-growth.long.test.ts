/** The work of a scan per key does not depend on the size of a slot or of the cluster. Counts log entries read. */
import t, { type Test } from 'tap';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { EntryReader } from '../../../src/storage/log/entry-reader.ts';
import { SCAN } from '../../../src/wire/message-type.ts';
import { Cluster } from '../../support/cluster.ts';
import { RespClient } from '../../support/resp-client.ts';

const hasher = await loadKeyHasher();

/** Keys that fill the first slots as a large store would. */
function keysIn(slots: number, keysPerSlot: number): string[] {
  const keys: string[] = [];
  const bytes = Buffer.from('key:....');
  const left = new Array<number>(slots).fill(keysPerSlot);
  for (let i = 0; keys.length < slots * keysPerSlot; i++) {
    for (let digit = 0; digit < 4; digit++) bytes[4 + digit] = 48 + ((i >>> (6 * digit)) & 63);
    hasher.hash(bytes);
    const slot = slotOf(hasher.hi);
    if (slot < slots && left[slot]!-- > 0) keys.push(bytes.toString());
  }
  return keys.sort();
}

async function filled(nodes: readonly string[], keys: readonly string[]): Promise<Cluster> {
  const cluster = await Cluster.formed({ nodes });
  const client = cluster.client('a');
  await cluster.until(Promise.all(keys.map((key) => client.set(key, 'v'))));
  await cluster.run(2000);
  return cluster;
}

async function redisScan(cluster: Cluster): Promise<string[]> {
  const client = await RespClient.connect(cluster, 'a');
  const found: string[] = [];
  let cursor = '0';
  do {
    const [next, keys] = JSON.parse(await client.run('SCAN', cursor)) as [string, string[]];
    found.push(...keys);
    cursor = next;
  } while (cursor !== '0');
  return found.sort();
}

/** @param between runs after each page. */
async function nativeScan(cluster: Cluster, between?: (page: number) => Promise<void>): Promise<string[]> {
  const client = cluster.client('a');
  const found: string[] = [];
  let cursor: unknown;
  for (let page = 0; cursor !== null; page++) {
    const answer = await cluster.until(client.call(SCAN, { limit: 50, ...(cursor ? { cursor } : {}) }));
    if (answer.kind !== 'result') throw new Error(`the scan failed: ${JSON.stringify(answer)}`);
    for (const [key] of answer.body.entries as [Uint8Array][]) found.push(Buffer.from(key).toString());
    cursor = answer.body.cursor;
    await between?.(page);
  }
  return found.sort();
}

async function readsPerKey(t: Test, keys: readonly string[], scan: () => Promise<string[]>): Promise<number> {
  const { read } = EntryReader.prototype;
  let entries = 0;
  EntryReader.prototype.read = function (some) {
    entries += some.length;
    return read.call(this, some);
  };
  try {
    t.strictSame(await scan(), keys);
  } finally {
    EntryReader.prototype.read = read;
  }
  return entries / keys.length;
}

const THREE = ['a', 'b', 'c'];

for (const [nodes, slots, keysPerSlot] of [
  [THREE, 12, 70],
  [THREE, 2, 700],
  [[...THREE, 'd', 'e', 'f'], 12, 70],
] as const) {
  t.test(`${nodes.length} nodes, ${keysPerSlot} keys in a slot`, async (t) => {
    const keys = keysIn(slots, keysPerSlot);
    const cluster = await filled(nodes, keys);
    const redis = await readsPerKey(t, keys, () => redisScan(cluster));
    t.ok(redis <= (nodes.length === 3 ? 2 : 3), `SCAN reads ${redis} entries per key`);
    // Each of two replicas reads a slot once to sort it, and then page by page.
    const native = await readsPerKey(t, keys, () => nativeScan(cluster));
    t.ok(native <= 6, `pages of 50 keys read ${native} entries per key`);
  });
}

t.test('a slot that changes between two pages is read again', async (t) => {
  const keys = keysIn(1, 200);
  const [added, deleted] = keys.slice(-2) as [string, string];
  const cluster = await filled(THREE, keys.toSpliced(-2, 1));
  const client = cluster.client('b');
  const found = await nativeScan(cluster, async (page) => {
    if (page === 0) await cluster.until(client.set(added, 'v'));
    if (page === 1) await cluster.until(client.delete(deleted));
  });
  t.strictSame(found, keys.slice(0, -1));
});

t.test('when a chosen replica stops answering, the page asks the others', async (t) => {
  const keys = keysIn(4, 100);
  const cluster = await filled(THREE, keys);
  for (const name of ['b', 'c']) {
    cluster.pause(name);
    t.strictSame(await redisScan(cluster), keys, `without ${name}`);
    cluster.resume(name);
    await cluster.linked();
  }
});
