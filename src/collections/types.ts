/**
 * The types of values, and the sections of each type of collection.
 *
 * Code that depends on the type uses a table of all types or an exhaustive `switch`. A new entry in {@link TYPE_CODES} therefore makes the
 * compiler list the places that must handle it.
 */
import { ORDERED_HASH_CODE, prefixBytes, prefixOf } from './field-order.ts';
import { HASH_SECTION } from './hash/layout.ts';
import type { SectionShape, Width } from './section-editor.ts';
import { malformed } from './strings.ts';

/**
 * The types, as Redis's TYPE names them, and their codes. Records, backups and the native protocol contain the codes, so a code never
 * changes. A new type must also avoid the {@link VARIANT_CODES}.
 */
export const TYPE_CODES = { string: 0, hash: 1, set: 2, zset: 3, list: 4, stream: 5 } as const;
export type ValueType = keyof typeof TYPE_CODES;
export type CollectionType = Exclude<ValueType, 'string'>;
export const VALUE_TYPES = Object.keys(TYPE_CODES) as readonly ValueType[];
export const COLLECTION_TYPES: readonly CollectionType[] = VALUE_TYPES.filter((type) => type !== 'string');

const TYPES_BY_CODE: (ValueType | undefined)[] = [];
for (const type of VALUE_TYPES) TYPES_BY_CODE[TYPE_CODES[type]] = type;

/** The width of the entries in each section. `FORMAT.md` gives their meaning. */
export const WIDTHS: Readonly<Record<CollectionType, readonly Width[]>> = {
  hash: [2],
  set: [1],
  zset: [2, 1],
  list: [1],
  stream: [2, 2, 2, 2, 2, 1],
};

interface Traits {
  /** Its entries are sorted by their first strings, which are distinct. Otherwise they keep their positions. */
  readonly isSorted: boolean;
  /** Its key outlives its last element. */
  readonly mayBeEmpty: boolean;
  /** Some blocking command waits for its elements. */
  readonly mayHaveWaiters: boolean;
}

export const TRAITS: Readonly<Record<CollectionType, Traits>> = {
  hash: { isSorted: true, mayBeEmpty: false, mayHaveWaiters: false },
  set: { isSorted: true, mayBeEmpty: false, mayHaveWaiters: false },
  zset: { isSorted: true, mayBeEmpty: false, mayHaveWaiters: true },
  list: { isSorted: false, mayBeEmpty: false, mayHaveWaiters: true },
  stream: { isSorted: true, mayBeEmpty: true, mayHaveWaiters: true },
};

export const HASH_CODE = TYPE_CODES.hash;
export const STREAM_CODE = TYPE_CODES.stream;
/** A hash in which some field has a TTL. Its type is `hash` too. */
export const TIMED_HASH_CODE = 6;
const TIMED_HASH_WIDTHS: readonly Width[] = [2, 2, 1, 1];
/** A paged string. It is always a tree, and has no collection type. */
export const STRING_CODE = 7;
const STRING_SHAPES: readonly SectionShape[] = [
  { width: 2, isSorted: true, staysInRoot: false },
  { width: 1, isSorted: false, staysInRoot: true },
];

/** The codes of the further encodings that a type has. Clients see only the type. */
export const VARIANT_CODES: readonly { readonly code: number; readonly type: ValueType }[] = [
  { code: TIMED_HASH_CODE, type: 'hash' },
  { code: STRING_CODE, type: 'string' },
  { code: ORDERED_HASH_CODE, type: 'hash' },
];

/** For messages and help: "hash, set or list". */
export function typeNames(types: readonly ValueType[]): string {
  return `${types.slice(0, -1).join(', ')} or ${types.at(-1)}`;
}

/** The inverse of {@link TYPE_CODES}. */
export function typeWithCode(code: number): ValueType | undefined {
  return TYPES_BY_CODE[code];
}

/** The code of the type whose encoding starts with this byte. */
export function typeCodeOf(encodingCode: number): number {
  for (const { code, type } of VARIANT_CODES) if (code === encodingCode) return TYPE_CODES[type];
  return encodingCode;
}

/** The type code of an encoding, after any prefix. It is no valid code if a prefix precedes anything but a hash. */
export function codeIn(encoded: Uint8Array): number {
  const prefix = prefixOf(encoded);
  const code = encoded[prefixBytes(prefix)] ?? 0;
  return prefix === undefined || code === HASH_CODE || code === TIMED_HASH_CODE ? code : ORDERED_HASH_CODE;
}

/** @throws KvError */
export function collectionTypeOf(code: number): CollectionType {
  const type = code === TIMED_HASH_CODE ? 'hash' : TYPES_BY_CODE[code];
  if (type === undefined || type === 'string') throw malformed(`unknown type ${code}`);
  return type;
}

/** @param hasTtls counts only for a hash. */
export function codeOf(type: CollectionType, hasTtls: boolean): number {
  return hasTtls && type === 'hash' ? TIMED_HASH_CODE : TYPE_CODES[type];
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
    return { width, isSorted: !staysInRoot && TRAITS[collectionTypeOf(code)].isSorted, staysInRoot };
  });
}
