/** An entry whose key is unreadable. The index still has the key's hash, by which the entry can be recognized and deleted. */
import type { NamelessEntry } from '../../ports/storage-engine.js';
import type { IndexEntry } from './entry-reader.js';
import type { KeyIndex } from './key-index.js';
import type { KeyReader } from './key-reader.js';
import type { LogBatch } from './log-batch.js';

interface SessionParts {
  readonly owner: { readonly index: KeyIndex; batch(): LogBatch };
  readonly keyReader: KeyReader;
}

export function namelessEntry(
  { owner, keyReader }: SessionParts,
  group: number,
  { a, b, location, extent }: IndexEntry,
): NamelessEntry {
  const isCurrent = (): boolean => {
    const table = owner.index.table(group)!;
    const at = table.find(a, b);
    return at >= 0 && table.words[at + 2] === location && table.words[at + 3] === extent;
  };
  return {
    id: [a, b, location, extent].join(),
    isOf(key) {
      const found = keyReader.find(key) ? keyReader.indexEntry() : undefined;
      return found?.a === a && found.b === b;
    },
    remove() {
      const batch = owner.batch();
      batch.deleteByHash(group, a, b);
      // A batch that is still queued may write the key, and that write must stay.
      batch.condition = isCurrent;
      return new Promise((resolve, reject) => {
        batch.write(false, (error) => (error === undefined ? resolve() : reject(error)));
      });
    },
  };
}
