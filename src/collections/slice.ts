/** Consecutive elements of a collection as a small collection of their own, which has the usual JSON form. */
import { Collection, type CollectionType, WIDTHS } from './collection.ts';
import { HashEditor, ListEditor, SetEditor, SortedSetEditor } from './editors.ts';
import { EMPTY_SECTION } from './entries.ts';
import { splitTimedValue } from './hash/layout.ts';
import type { FieldRow } from './hash-editor.ts';
import { decodePart, readPart } from './parts.ts';
import { SCORE_BYTES, scoreIn } from './score-key.ts';
import { FragmentBuilder, ROW_SECTIONS } from './stream/fragment.ts';
import { SECTION } from './stream/layout.ts';

const SLICE_BYTES_MAX = 64 * 1024;
const SEARCH_BYTES_MAX = 4 * 1024 * 1024;

const SHOWN_SECTIONS: Readonly<Record<CollectionType, readonly number[]>> = {
  hash: [0],
  set: [0],
  zset: [1],
  list: [0],
  stream: ROW_SECTIONS,
};

/** The sections that users see, in their order: a sorted set by score. The others derive from them. */
export function shownSections(type: CollectionType): readonly number[] {
  return SHOWN_SECTIONS[type];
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
  if (offset < collection.size && collection.fieldState !== undefined)
    return hashOfRows(rowsFrom(new HashEditor(collection), offset, count));
  if (offset < collection.size)
    return collectionOfEntries(type, read(shownSections(type)[0]!, offset, count));
  return Collection.of(
    type,
    WIDTHS[type].map(() => EMPTY_SECTION),
  );
}

/** @param offset counts visible fields, and is below their number. */
function rowsFrom(hash: HashEditor, offset: number, count: number): FieldRow[] {
  const rows: FieldRow[] = [];
  let [skipped, bytes] = [hash.countHiddenBefore(offset), 0];
  // The reads grow, so that a long run of hidden fields takes few rounds of loading.
  for (let from = offset, readBytes = SLICE_BYTES_MAX; from < hash.rankCount; readBytes *= 8) {
    const to = hash.endWithin(from, Math.min(readBytes, SEARCH_BYTES_MAX));
    for (const row of hash.rows(from, to)) {
      if (skipped-- > 0) continue;
      bytes += row[0].length + row[1].length;
      if (bytes > SLICE_BYTES_MAX && rows.length > 0) return rows;
      if (rows.push(row) === count) return rows;
    }
    hash.forgetReads();
    from = to;
  }
  return rows;
}

function hashOfRows(rows: readonly FieldRow[]): Collection {
  const hash = new HashEditor();
  for (const [field, value, deadlineMs] of rows) {
    hash.set(field, value);
    if (deadlineMs > 0) hash.setDeadline(field, deadlineMs);
  }
  return hash.seal()!;
}

/**
 * @param strings entries of one of the {@link shownSections}; at least one.
 * @param section which one, in a stream.
 * @param hasTtls they come from a part of a timed hash.
 */
export function collectionOfEntries(
  type: CollectionType,
  strings: readonly string[],
  section = 0,
  hasTtls = false,
): Collection {
  switch (type) {
    case 'stream':
      return new FragmentBuilder().addAll(section, strings).seal();
    case 'hash': {
      const rows: FieldRow[] = [];
      for (let i = 0; i < strings.length; i += 2)
        rows.push(
          hasTtls ? [strings[i]!, ...splitTimedValue(strings[i + 1]!)] : [strings[i]!, strings[i + 1]!, 0],
        );
      return hashOfRows(rows);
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
