/** The types of values, and the sections of each type of collection. */
import { ORDERED_HASH_CODE, prefixBytes, prefixOf } from './field-order.ts';
import { HASH_SECTION } from './hash/layout.ts';
import type { SectionShape, Width } from './section-editor.ts';
import { malformed } from './strings.ts';

/** As Redis's TYPE names them. The index is the type's code in the encoding. */
export const VALUE_TYPES = ['string', 'hash', 'set', 'zset', 'list', 'stream'] as const;
export type ValueType = (typeof VALUE_TYPES)[number];
export type CollectionType = Exclude<ValueType, 'string'>;

/** The width of the entries in each section. `FORMAT.md` gives their meaning. */
export const WIDTHS: Readonly<Record<CollectionType, readonly Width[]>> = {
  hash: [2],
  set: [1],
  zset: [2, 1],
  list: [1],
  stream: [2, 2, 2, 2, 2, 1],
};

export const HASH_CODE = 1;
export const STREAM_CODE = 5;
/** A hash in which some field has a TTL. Its type is `hash` too. */
export const TIMED_HASH_CODE = 6;
const TIMED_HASH_WIDTHS: readonly Width[] = [2, 2, 1, 1];
/** A paged string. It is always a tree, and has no collection type. */
export const STRING_CODE = 7;
const STRING_SHAPES: readonly SectionShape[] = [
  { width: 2, isSorted: true, staysInRoot: false },
  { width: 1, isSorted: false, staysInRoot: true },
];

/** The type code of an encoding, after any prefix. It is no valid code if a prefix precedes anything but a hash. */
export function codeIn(encoded: Uint8Array): number {
  const prefix = prefixOf(encoded);
  const code = encoded[prefixBytes(prefix)] ?? 0;
  return prefix === undefined || code === HASH_CODE || code === TIMED_HASH_CODE ? code : ORDERED_HASH_CODE;
}

/** @throws KvError */
export function collectionTypeOf(code: number): CollectionType {
  const type = code === TIMED_HASH_CODE ? 'hash' : VALUE_TYPES[code];
  if (type === undefined || type === 'string') throw malformed(`unknown type ${code}`);
  return type;
}

/** @param hasTtls counts only for a hash. */
export function codeOf(type: CollectionType, hasTtls: boolean): number {
  return hasTtls && type === 'hash' ? TIMED_HASH_CODE : VALUE_TYPES.indexOf(type);
}

/** @throws KvError */
export function widthsOf(code: number): readonly Width[] {
  return code === TIMED_HASH_CODE ? TIMED_HASH_WIDTHS : WIDTHS[collectionTypeOf(code)];
}

/** @throws KvError */
export function shapesOf(code: number): readonly SectionShape[] {
  SHAPES[code] ??= deriveShapes(code);
  return SHAPES[code];
}

const SHAPES: Record<number, readonly SectionShape[]> = { [STRING_CODE]: STRING_SHAPES };

function deriveShapes(code: number): SectionShape[] {
  return widthsOf(code).map((width, section) => {
    const staysInRoot = code === TIMED_HASH_CODE && section === HASH_SECTION.state;
    return { width, isSorted: !staysInRoot && collectionTypeOf(code) !== 'list', staysInRoot };
  });
}
