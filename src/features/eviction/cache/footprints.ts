/** What keys occupy on this node. The indexes in memory usually tell, so that few records are read. */
import { latin1 } from '../../../base/bytes.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import type { KeyRef } from '../../../ring/key-ref.ts';
import { slotOf } from '../../../ring/slot.ts';
import { engineKey } from '../../../storage/keyspace.ts';
import { TYPICAL_PAGE_BYTES } from '../../../storage/pages/ledger.ts';
import { type KeySize, readHeads, sizeOf, usageOf } from '../../listing/space/key-sizes.ts';
import type { CacheKeys } from './cache-keys.ts';
import type { Footprint, Measure } from './gauges.ts';

export type FootprintParts = Parts<'engine' | 'store' | 'pages' | 'dueIndex' | 'clock'>;

/** @param bytes including `pageBytes`. */
export function footprintOf(bytes: number, pageBytes: number): Footprint {
  return { entries: 1 + pageBytes / TYPICAL_PAGE_BYTES, bytes };
}

/** The key's size on the disk, if the engine's index has all of it. */
export function indexedBytesOf({ store, pages }: FootprintParts, key: KeyRef): number | undefined {
  if (pages.slots.has(slotOf(key.hashHi)) && store.mayHoldRoot(key)) return undefined;
  return store.diskBytesOf(key.hashHi, key.bytes, key.start, key.length) || undefined;
}

interface Usage extends Pick<KeySize, 'isPaged' | 'expiryMs'> {
  readonly bytes: number;
}

/** Reads the starts of the committed records. Omits keys without a value. */
export async function readSizes(parts: FootprintParts, keys: readonly KeyRef[]): Promise<Map<KeyRef, Usage>> {
  const byName = new Map(keys.map((key) => [latin1(key.key()), key]));
  const engineKeys = keys.map((key) => engineKey(slotOf(key.hashHi), key.key()));
  const sizes = new Map<KeyRef, Usage>();
  for await (const heads of readHeads(parts, engineKeys))
    for (const head of heads) {
      const size = sizeOf(head, parts.clock.wallMs());
      if (size === undefined) continue;
      const key = byName.get(latin1(size.key));
      if (key !== undefined)
        sizes.set(key, { bytes: usageOf(size), isPaged: size.isPaged, expiryMs: size.expiryMs });
    }
  return sizes;
}

/** What evicting each of these keys of the cache would free. Omits those that the declaration spares. */
export async function costsOf(
  parts: FootprintParts,
  cache: CacheKeys,
  measure: Measure,
  keys: readonly KeyRef[],
): Promise<Map<KeyRef, number>> {
  const costs = new Map<KeyRef, number>();
  const unknown: KeyRef[] = [];
  for (const key of keys) {
    const isEvictable = cache.mayEvict(key, 0) || parts.dueIndex.expiring.hasKeyTtl(key);
    if (isEvictable === false) continue;
    const bytes = indexedBytesOf(parts, key);
    if (isEvictable === undefined || bytes === undefined) unknown.push(key);
    else costs.set(key, measure.sizeOf(footprintOf(bytes, 0)));
  }
  for (const [key, { bytes, isPaged, expiryMs }] of await readSizes(parts, unknown))
    if (cache.mayEvict(key, expiryMs))
      costs.set(key, measure.sizeOf(footprintOf(bytes, isPaged ? bytes : 0)));
  return costs;
}
