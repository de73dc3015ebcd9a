/** A collection of any size is transferred in parts. Each is `u8 type · u8 section · strings`: consecutive entries of one section. */

import { spend, spendOnScan } from '../base/work-meter.ts';
import { CONSUMERS_SECTION, withoutActiveTimes } from './active-times.ts';
import type { Collection } from './collection.ts';
import { HASH_SECTION, timedValue } from './hash/layout.ts';
import { HashEditor } from './hash-editor.ts';
import type { SectionEditor, Width } from './section-editor.ts';
import { bytesOf, malformed, plain, readStrings, writeStrings } from './strings.ts';
import { type CollectionType, codeOf, collectionTypeOf, TIMED_HASH_CODE, WIDTHS } from './types.ts';

export const PART_HEADER_BYTES = 2;
const STEPS_PER_STRING = 4;
/** Each field with its `timedValue`, and then each `deadlineKey`. */
const TIMED_WIDTHS: readonly Width[] = [2, 1];

export interface Part {
  readonly type: CollectionType;
  /** It belongs to a timed hash. */
  readonly hasTtls: boolean;
  /** Counted from 0. */
  readonly section: number;
  /** Those of all entries, in Latin-1. */
  readonly strings: string[];
}

export function partWidths(type: CollectionType, hasTtls: boolean): readonly Width[] {
  return codeOf(type, hasTtls) === TIMED_HASH_CODE ? TIMED_WIDTHS : WIDTHS[type];
}

/** The number of ranks in each section of {@link readPart}. It reads no page. */
export function partCounts(collection: Collection, withTtls: boolean): number[] {
  const counts = WIDTHS[collection.type].map((_, section) => collection.open(section).count);
  const state = withTtls ? collection.fieldState : undefined;
  if (state !== undefined) counts.push(collection.open(HASH_SECTION.byDeadline).count - state.hiddenCount);
  return counts;
}

export function encodePart(
  type: CollectionType,
  section: number,
  strings: readonly string[],
  hasTtls = false,
): Uint8Array {
  const part = Buffer.allocUnsafe(PART_HEADER_BYTES + bytesOf(strings));
  part[0] = codeOf(type, hasTtls);
  part[1] = section;
  writeStrings(part, PART_HEADER_BYTES, strings);
  return plain(part);
}

/** It does not check the order of the entries. @throws KvError `BAD_REQUEST` */
export function decodePart(bytes: Uint8Array): Part {
  if (bytes.length < PART_HEADER_BYTES) throw malformed('a part is incomplete');
  const [type, section] = [collectionTypeOf(bytes[0]!), bytes[1]!];
  const hasTtls = bytes[0] === TIMED_HASH_CODE;
  const width = partWidths(type, hasTtls)[section];
  if (width === undefined) throw malformed(`a ${type} has no section ${section}`);
  spendOnScan(bytes.length);
  const strings = readStrings(bytes, PART_HEADER_BYTES, bytes.length, []);
  if (strings.length % width !== 0) throw malformed('a part ends within an entry');
  return { type, hasTtls, section, strings };
}

/**
 * Entries from a rank on, of at most `bytesMax` together, not counting deadlines. It covers at least one rank, unless the section ends
 * earlier. `count` is the number of ranks, and so includes the hidden fields that the part omits.
 * @param withTtls otherwise, a timed hash has the parts of a plain one.
 * @throws PagesMissing
 */
export function readPart(
  collection: Collection,
  section: number,
  fromRank: number,
  bytesMax: number,
  withTtls = false,
): { part: Uint8Array; count: number } {
  const { type, fieldState } = collection;
  const hasTtls = withTtls && fieldState !== undefined;
  const width = partWidths(type, hasTtls)[section]!;
  let strings =
    hasTtls && section > 0
      ? stringsWithin(
          collection.open(HASH_SECTION.byDeadline),
          width,
          fieldState.hiddenCount + fromRank,
          bytesMax,
        )
      : stringsWithin(collection.open(section), width, fromRank, bytesMax);
  const count = strings.length / width;
  if (fieldState !== undefined && section === 0)
    strings = new HashEditor(collection)
      .rowsOf(strings)
      .flatMap(([field, value, deadlineMs]) => [field, hasTtls ? timedValue(value, deadlineMs) : value]);
  if (type === 'stream' && section === CONSUMERS_SECTION) strings = withoutActiveTimes(strings);
  return { part: encodePart(type, section, strings, hasTtls), count };
}

function stringsWithin(entries: SectionEditor, width: Width, from: number, bytesMax: number): string[] {
  const strings = from < entries.count ? entries.slice(from, entries.endWithin(from, bytesMax)) : [];
  spend(strings.length * STEPS_PER_STRING);
  for (let bytes = bytesOf(strings); bytes > bytesMax && strings.length > width;)
    bytes -= bytesOf(strings.splice(-width));
  return strings;
}
