/** Finds the entries of a slot that this replica cannot read, and discards them. `doubtful-slots.ts` decides when. */
import { copyBytes } from '../../base/bytes.js';
import type { NamelessEntry } from '../../ports/storage-engine.js';
import { hashedKey, type KeyRef } from '../../ring/key-ref.js';
import { type Slot, slotOf } from '../../ring/slot.js';
import { ChunkSize } from '../../storage/chunk-size.js';
import { engineKey, keyOfEngineKey, slotRange } from '../../storage/keyspace.js';
import type { Parts } from '../replica/local-parts.js';

export type UnreadableParts = Parts<'store' | 'scheduler' | 'hasher' | 'isSound' | 'replica' | 'pages'>;

export interface UnreadableEntries {
  /** The keys whose records fail their checksum. */
  readonly corrupt: readonly KeyRef[];
  readonly nameless: readonly NamelessEntry[];
}

/** Reads the whole slot. This also advances the repair of its corrupt records. */
export async function findUnreadable(parts: UnreadableParts, slot: Slot): Promise<UnreadableEntries> {
  const { store, scheduler, hasher, isSound } = parts;
  const { from, to } = slotRange(slot);
  const iterator = store.iterate(from, to);
  const size = new ChunkSize();
  const corrupt: KeyRef[] = [];
  try {
    for (;;) {
      const chunk = await iterator.next(size.records);
      if (chunk.length === 0) return { corrupt, nameless: iterator.nameless ?? [] };
      for (const [key, record] of chunk)
        if (!isSound(key, record)) corrupt.push(hashedKey(hasher, copyBytes(keyOfEngineKey(key))));
      const bytes = chunk.reduce((sum, [, record]) => sum + record.length, 0);
      size.onRead(chunk.length, bytes);
      await scheduler.turn('antiEntropy', { read: chunk.length, bytes });
    }
  } finally {
    await iterator.close();
  }
}

/** Rewrites the nameless entries whose records are still in memory. It reads the whole cache once. */
export function restoreFromCache(
  { store, hasher, replica }: UnreadableParts,
  nameless: ReadonlyMap<Slot, readonly NamelessEntry[]>,
): void {
  if (nameless.size === 0) return;
  for (const bytes of store.keysInMemory(new Set(nameless.keys()))) {
    const key = hashedKey(hasher, bytes);
    const stored = engineKey(slotOf(key.hashHi), bytes);
    if (nameless.get(slotOf(key.hashHi))?.some((entry) => entry.isOf(stored))) replica.onCorruptFound(key);
  }
}

/** Removes the entries, except those whose keys have been written since they were found, and those that the cache can restore. */
export async function discard(
  parts: UnreadableParts,
  found: ReadonlyMap<Slot, UnreadableEntries>,
): Promise<void> {
  const { replica, pages } = parts;
  const nameless = new Map<Slot, readonly NamelessEntry[]>();
  for (const [slot, entries] of found) {
    for (const key of entries.corrupt) replica.maintenance.restore(key, undefined, true);
    if (entries.nameless.length > 0) nameless.set(slot, entries.nameless);
  }
  // A removal by hash bypasses the cache. A record that stayed there would pass for stored, and no copy would be written again.
  restoreFromCache(parts, nameless);
  await Promise.all([...nameless.values()].flat().map((entry) => entry.remove()));
  // A nameless record may have had pages, which only a listing can find.
  for (const slot of nameless.keys()) if (pages.slots.has(slot)) pages.slots.requestListing(slot);
}
