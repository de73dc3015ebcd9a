/** A version belongs to one key, unless it says that it is shared. Batched reads and Merkle trees rely on that. */
import { formatVersion, isSharedVersion, versionNode } from '../../../src/version/version.ts';
import type { StoredRecords } from './replicas.ts';

/** @returns a sentence for each version that several keys have, on any nodes. An expired form counts as its record. */
export function findReusedVersions(stored: StoredRecords): string[] {
  const keysOf = new Map<string, Set<string>>();
  for (const records of stored.values())
    for (const [key, { version, tombstone }] of records) {
      if (tombstone && isSharedVersion(version.node)) continue;
      const text = formatVersion({ time: version.time, node: versionNode(version.node) });
      keysOf.set(text, (keysOf.get(text) ?? new Set<string>()).add(key));
    }
  return [...keysOf]
    .filter(([, keys]) => keys.size > 1)
    .map(([text, keys]) => `${[...keys].join(' and ')} have the version ${text}`);
}
