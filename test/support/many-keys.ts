/** Writes and reads many keys of a virtual cluster at once. */
import { partOf } from '../../src/membership/config/move.ts';
import { slotOfEngineKey } from '../../src/storage/keyspace.ts';
import type { Cluster } from './cluster.ts';
import { brief } from './frame-client.ts';

export function numberedKeys(count: number, prefix = 'k'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

export function slotOfKey(cluster: Cluster, key: string): number {
  return slotOfEngineKey(cluster.engineKey(key));
}

/** The keys of the part that a move cuts over first. */
export function inFirstPart(cluster: Cluster, keys: readonly string[]): string[] {
  return keys.filter((key) => partOf(slotOfKey(cluster, key)) === 0);
}

/** Without a value, it writes tombstones. @throws unless every write is acknowledged. */
export async function writeKeys(
  cluster: Cluster,
  at: string,
  keys: readonly string[],
  value?: string,
): Promise<void> {
  const client = cluster.client(at);
  const writes = keys.map((key) =>
    value === undefined ? client.delete(key, cluster.plainWrite(at)) : client.set(key, value),
  );
  const failed = (await cluster.until(Promise.all(writes))).find(({ kind }) => kind !== 'done');
  client.close();
  if (failed !== undefined) throw new Error(`a write through ${at} failed: ${brief(failed)}`);
}

/** @returns the distinct replies, sorted. */
export async function readKeys(cluster: Cluster, at: string, keys: readonly string[]): Promise<string[]> {
  const client = cluster.client(at);
  const replies = await cluster.until(Promise.all(keys.map((key) => client.get(key))));
  client.close();
  return [...new Set(replies.map(brief))].sort();
}

/** How many of the keys have this value on a node's disk. An empty value counts the keys without a record. */
export function countStored(cluster: Cluster, name: string, keys: readonly string[], value: string): number {
  return keys.filter((key) => cluster.storedValues(key, [name])[0] === value).length;
}
