/** Consecutive elements of a collection as a small collection of their own, which has the usual JSON form. */
import { Collection, type CollectionType, WIDTHS } from './collection.js';
import { HashEditor, ListEditor, SetEditor, SortedSetEditor } from './editors.js';
import { EMPTY_SECTION } from './entries.js';
import { decodePart, readPart } from './parts.js';
import { SCORE_BYTES, scoreIn } from './score-key.js';
import { FragmentBuilder, ROW_SECTIONS } from './stream/fragment.js';
import { SECTION } from './stream/layout.js';

const SLICE_BYTES_MAX = 64 * 1024;

/** The sections that users see, in their order: a sorted set by score. The others derive from them. */
export function shownSections(type: CollectionType): readonly number[] {
  return type === 'stream' ? ROW_SECTIONS : [type === 'zset' ? 1 : 0];
}

/**
 * At most `count` elements from a rank on, and fewer if they are large. It is empty only past the end. A slice of a stream also
 * has its state and its first groups.
 * @throws PagesMissing
 */
export function sliceOf(collection: Collection, offset: number, count: number): Collection {
  const { type } = collection;
  const read = (section: number, rank: number, limit = Number.POSITIVE_INFINITY): string[] => {
    const { strings } = decodePart(readPart(collection, section, rank, SLICE_BYTES_MAX).part);
    return strings.slice(0, limit * WIDTHS[type][section]!);
  };
  if (type === 'stream')
    return new FragmentBuilder()
      .addAll(SECTION.state, read(SECTION.state, 0))
      .addAll(SECTION.groups, read(SECTION.groups, 0))
      .addAll(SECTION.entries, read(SECTION.entries, offset, count))
      .seal();
  if (offset < collection.size)
    return collectionOfEntries(type, read(shownSections(type)[0]!, offset, count));
  return Collection.of(
    type,
    WIDTHS[type].map(() => EMPTY_SECTION),
  );
}

/** @param strings entries of one of the {@link shownSections}; at least one. @param section which one, in a stream. */
export function collectionOfEntries(
  type: CollectionType,
  strings: readonly string[],
  section = 0,
): Collection {
  switch (type) {
    case 'stream':
      return new FragmentBuilder().addAll(section, strings).seal();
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
    case 'list': {
      const list = new ListEditor();
      for (const element of strings) list.insert(list.size, element);
      return list.seal()!;
    }
  }
}
