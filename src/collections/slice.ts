/** Consecutive elements of a collection as a small collection of their own, which has the usual JSON form. */

import { Collection, type CollectionType, WIDTHS } from './collection.js';
import { HashEditor, ListEditor, SetEditor, SortedSetEditor } from './editors.js';
import { EMPTY_SECTION } from './entries.js';
import { decodePart, readPart } from './parts.js';
import { SCORE_BYTES, scoreIn } from './score-key.js';
import { StreamEditor } from './stream/editor.js';
import { decodeAll, decodeEntry } from './stream/layout.js';

const SLICE_BYTES_MAX = 64 * 1024;

/** The section in the order that users see: a sorted set by score. */
export function shownSection(type: CollectionType): number {
  return type === 'zset' ? 1 : 0;
}

/** At most `count` elements from a rank on, and fewer if they are large. It is empty only past the end. @throws PagesMissing */
export function sliceOf(collection: Collection, offset: number, count: number): Collection {
  const { type } = collection;
  if (offset >= collection.size)
    return Collection.of(
      type,
      WIDTHS[type].map(() => EMPTY_SECTION),
    );
  const section = shownSection(type);
  const { strings } = decodePart(readPart(collection, section, offset, SLICE_BYTES_MAX).part);
  return collectionOfEntries(type, strings.slice(0, count * WIDTHS[type][section]!));
}

/** @param strings entries of the {@link shownSection}; at least one. */
export function collectionOfEntries(type: CollectionType, strings: readonly string[]): Collection {
  switch (type) {
    case 'hash': {
      const hash = new HashEditor();
      for (let i = 0; i < strings.length; i += 2) hash.set(strings[i]!, strings[i + 1]!);
      return hash.seal()!;
    }
    case 'zset': {
      const sortedSet = new SortedSetEditor();
      for (const entry of strings) sortedSet.set(entry.slice(SCORE_BYTES), scoreIn(entry));
      return sortedSet.seal()!;
    }
    case 'set': {
      const set = new SetEditor();
      for (const member of strings) set.add(member);
      return set.seal()!;
    }
    case 'stream': {
      const stream = new StreamEditor();
      for (const entry of decodeAll(strings, decodeEntry)) stream.append(entry);
      return stream.seal()!;
    }
    case 'list': {
      const list = new ListEditor();
      for (const element of strings) list.insert(list.size, element);
      return list.seal()!;
    }
  }
}
