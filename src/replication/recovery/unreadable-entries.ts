/** Finds the entries of a slot that this replica cannot read, and discards them. `doubtful-slots.ts` decides when. */
import { copyBytes } from '../../base/bytes.ts';
import type { NamelessEntry } from '../../ports/storage-engine.ts';
import { hashedKey, type KeyRef } from '../../ring/key-ref.ts';
import type { Slot } from '../../ring/slot.ts';
import { keyOfEngineKey, wholeSlot } from '../../storage/keyspace.ts';
import type { NamelessBySlot } from '../../storage/records/record-store.ts';
import type { Parts } from '../replica/local-parts.ts';

export type UnreadableParts = Parts<
  'storage' | 'store' | 'scheduler' | 'hasher' | 'isSound' | 'replica' | 'pages'
>;

export interface UnreadableEntries {
  /** The keys whose records fail their checksum. */
  readonly corrupt: readonly KeyRef[];
  readonly nameless: readonly NamelessEntry[];
}

/** Reads the whole slot. This also advances the repair of its corrupt records. */
export async function findUnreadable(parts: UnreadableParts, slot: Slot): Promise<UnreadableEntries> {
  const { storage, scheduler, hasher, isSound } = parts;
  const corrupt: KeyRef[] = [];
  const { nameless } = await storage.generation.scan(wholeSlot(slot), (entries, work) => {
    for (const [key, record] of entries)
      if (!isSound(key, record)) corrupt.push(hashedKey(hasher, copyBytes(keyOfEngineKey(key))));
    return scheduler.turn('antiEntropy', work);
  });
  return { corrupt, nameless };
}

/** Rewrites the nameless entries whose records are still in memory. */
export function restoreFromCache(
  { store, hasher, replica }: UnreadableParts,
  nameless: NamelessBySlot,
): void {
  for (const key of store.namesInMemory(nameless, hasher)) replica.onCorruptFound(key);
}

/** Removes the entries, except those whose keys have been written since they were found, and those that the cache can restore. */
export async function discard(
  parts: UnreadableParts,
  found: ReadonlyMap<Slot, UnreadableEntries>,
): Promise<void> {
  const { storage, store, hasher, replica, pages } = parts;
  const nameless = new Map<Slot, readonly NamelessEntry[]>();
  for (const [slot, entries] of found) {
    for (const key of entries.corrupt) replica.maintenance.restore(key, undefined, true);
    if (entries.nameless.length > 0) nameless.set(slot, entries.nameless);
  }
  if (nameless.size === 0) return;
  store.removeNameless(nameless, hasher, (key) => replica.onCorruptFound(key));
  await storage.generation.committed();
  // A nameless record may have had pages, which only a listing can find.
  for (const slot of nameless.keys()) if (pages.slots.has(slot)) pages.slots.requestListing(slot);
}
