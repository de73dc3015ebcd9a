/** An entry whose key is unreadable. The index still has the key's hash, by which the entry can be recognized and deleted. */
import type { IndexEntry } from './entry-reader.ts';
import { SLOT_GROUPS } from './key-index.ts';
import type { KeyReader } from './key-reader.ts';
import { EXTENT_AT, LOCATION_AT } from './key-table.ts';
import type { BatchOwner, LogNamelessEntry } from './log-batch.ts';

interface SessionParts {
  readonly owner: BatchOwner;
  readonly keyReader: KeyReader;
}

export function namelessEntry(
  { owner, keyReader }: SessionParts,
  group: number,
  { a, b, location, extent }: IndexEntry,
): LogNamelessEntry {
  const isCurrent = (): boolean => {
    const table = owner.index.table(group)!;
    const at = table.find(a, b);
    return at >= 0 && table.words[at + LOCATION_AT] === location && table.words[at + EXTENT_AT] === extent;
  };
  return {
    id: [a, b, location, extent].join(),
    isOf(key) {
      const found = keyReader.find(key) ? keyReader.indexEntry() : undefined;
      return found?.a === a && found.b === b;
    },
    isRecord: group < SLOT_GROUPS,
    placeIn: (session) => (session === owner && isCurrent() ? { group, a, b } : undefined),
  };
}
