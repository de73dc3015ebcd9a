/** The measurements of `large`, in the order in which they run. Each checks its results. */
import { rm } from 'node:fs/promises';
import { itemsOf, textOf } from '../../protocols/batch-connection.ts';
import { untilResponds } from '../../servers/node-state.ts';
import type { Cost, DenseCluster } from './dense-cluster.ts';

const VALUE = 'v'.repeat(100);
const LARGE_VALUE = 'v'.repeat(100_000);
const EXPIRIES_PER_SECOND = 2000;
const WAIT_MS = 120_000;

export interface Row {
  readonly name: string;
  /** What the cost is divided by. */
  readonly unit: string;
  /** @param seconds the length of a paced load. */
  measure(dense: DenseCluster, seconds: number): Promise<Cost & { readonly garbageShare?: number }>;
}

/** Every key has a TTL, so that the search for due keys has the most to look through. */
export function writeAll(dense: DenseCluster): Promise<void> {
  return dense.sendEach(dense.keys, (key) => ['SET', key, VALUE, 'EX', '86400'], 'OK');
}

export function readAll(dense: DenseCluster): Promise<void> {
  return dense.sendEach(dense.keys, (key) => ['GET', key], VALUE);
}

export const ROWS: readonly Row[] = [
  { name: 'SET', unit: 'key', measure: (dense) => dense.measure(dense.keys.length, () => writeAll(dense)) },
  { name: 'GET', unit: 'key', measure: (dense) => dense.measure(dense.keys.length, () => readAll(dense)) },
  { name: 'SCAN', unit: 'key', measure: (dense) => dense.measure(dense.keys.length, () => scanAll(dense)) },
  { name: 'Merges', unit: '100 kB', measure: overwrite },
  { name: 'Expiry', unit: 'key', measure: expire },
  { name: 'Rebuild', unit: 'key', measure: rebuild },
];

/** A write precedes each call, in the slot that the scan has reached. */
async function scanAll({ connections, keys }: DenseCluster): Promise<void> {
  const seen = new Set<string>();
  let [cursor, last, count] = ['0', keys[0]!, 0];
  do {
    await connections[0]!.call(['SET', last, VALUE, 'KEEPTTL']);
    const [next, found] = itemsOf(await connections[0]!.call(['SCAN', cursor]));
    for (const key of itemsOf(found)) {
      last = textOf(key);
      seen.add(last);
      count++;
    }
    cursor = textOf(next!);
  } while (cursor !== '0');
  if (count !== keys.length || !keys.every((key) => seen.has(key)))
    throw new Error(`SCAN returned ${count} keys, ${seen.size} of them distinct, instead of ${keys.length}`);
}

/** 10 MB a second over 20 keys, so that each closed log is garbage. */
async function overwrite(dense: DenseCluster, seconds: number) {
  const diskBytes = async () => (await dense.monitor.sample()).states[0]!.diskBytes;
  const [writes, keys] = [300 * seconds, Array.from({ length: 20 }, (_, i) => `large${i}`)];
  const [before, startMs] = [await diskBytes(), Date.now()];
  const cost = await dense.measure(writes, async () => {
    for (let sent = 0; sent < writes; sent++) {
      await dense.connections[0]!.call(['SET', keys[sent % keys.length]!, LARGE_VALUE]);
      await dense.sleep(Math.max(0, (startMs - Date.now()) / 1000 + sent / 100));
    }
  });
  return { ...cost, garbageShare: Math.max(0, (await diskBytes()) - before) / (writes * LARGE_VALUE.length) };
}

async function expire(dense: DenseCluster, seconds: number): Promise<Cost> {
  const keys = dense.keys.slice(0, Math.min(dense.keys.length / 2, EXPIRIES_PER_SECOND * seconds));
  const tombstones = async () => (await dense.monitor.sample()).states[0]!.tombstones;
  const [before, firstMs] = [await tombstones(), Date.now() + 2000 + keys.length / 10];
  const dueAt = (i: number) => `${Math.round(firstMs + (i * 1000) / EXPIRIES_PER_SECOND)}`;
  await dense.sendEach(keys, (key, i) => ['PEXPIREAT', key, dueAt(i)], '1');
  await dense.sleep(Math.max(0, firstMs - Date.now()) / 1000);
  return dense.measure(keys.length, async () => {
    while ((await tombstones()) < before + keys.length) {
      if (Date.now() > firstMs + WAIT_MS) throw new Error('the keys have not expired');
      await dense.sleep(1);
    }
  });
}

/** The cost begins when the empty node responds, because its start does not depend on the data. */
async function rebuild(dense: DenseCluster): Promise<Cost> {
  const { cluster, monitor, keys } = dense;
  const node = cluster.nodes.at(-1)!;
  await node.stop(monitor.shell);
  await rm(node.data, { recursive: true });
  cluster.restart(node);
  await untilResponds(node.address, monitor.shell, WAIT_MS);
  return dense.measure(keys.length, async () => {
    const isRefilled = await monitor.until(({ states }) => {
      const state = states.at(-1);
      return state?.state === 'serving' && state.entries >= keys.length;
    }, WAIT_MS);
    if (!isRefilled) throw new Error(`${node.name} was not refilled`);
  });
}
