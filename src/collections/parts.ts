/** A collection of any size is transferred in parts. Each is `u8 type · u8 section · strings`: consecutive entries of one section. */
import { spend, spendOnScan } from '../base/work-meter.js';
import type { Collection } from './collection.js';
import { bytesOf, malformed, plain, readStrings, writeStrings } from './strings.js';
import { type CollectionType, collectionTypeOf, VALUE_TYPES, WIDTHS } from './types.js';

export const PART_HEADER_BYTES = 2;
const STEPS_PER_STRING = 4;

export interface Part {
  readonly type: CollectionType;
  /** Counted from 0. */
  readonly section: number;
  /** Those of all entries, in Latin-1. */
  readonly strings: string[];
}

export function encodePart(type: CollectionType, section: number, strings: readonly string[]): Uint8Array {
  const part = Buffer.allocUnsafe(PART_HEADER_BYTES + bytesOf(strings));
  part[0] = VALUE_TYPES.indexOf(type);
  part[1] = section;
  writeStrings(part, PART_HEADER_BYTES, strings);
  return plain(part);
}

/** It does not check the order of the entries. @throws KvError `BAD_REQUEST` */
export function decodePart(bytes: Uint8Array): Part {
  if (bytes.length < PART_HEADER_BYTES) throw malformed('a part is incomplete');
  const [type, section] = [collectionTypeOf(bytes[0]!), bytes[1]!];
  const width = WIDTHS[type][section];
  if (width === undefined) throw malformed(`a ${type} has no section ${section}`);
  spendOnScan(bytes.length);
  const strings = readStrings(bytes, PART_HEADER_BYTES, bytes.length, []);
  if (strings.length % width !== 0) throw malformed('a part ends within an entry');
  return { type, section, strings };
}

/**
 * Entries from a rank on, of at most `bytesMax` together. There is at least one, unless the section ends before that rank.
 * @throws PagesMissing
 */
export function readPart(
  collection: Collection,
  section: number,
  fromRank: number,
  bytesMax: number,
): { part: Uint8Array; count: number } {
  const { type } = collection;
  const [entries, width] = [collection.open(section), WIDTHS[type][section]!];
  const strings =
    fromRank < entries.count ? entries.slice(fromRank, entries.endWithin(fromRank, bytesMax)) : [];
  spend(strings.length * STEPS_PER_STRING);
  for (let bytes = bytesOf(strings); bytes > bytesMax && strings.length > width; )
    bytes -= bytesOf(strings.splice(-width));
  return { part: encodePart(type, section, strings), count: strings.length / width };
}
