/** The types of values, and the sections of each type of collection. */
import type { SectionShape, Width } from './section-editor.js';
import { malformed } from './strings.js';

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

/** @throws KvError */
export function collectionTypeOf(code: number): CollectionType {
  const type = VALUE_TYPES[code];
  if (type === undefined || type === 'string') throw malformed(`unknown type ${code}`);
  return type;
}

export function shapesOf(type: CollectionType): SectionShape[] {
  return WIDTHS[type].map((width) => ({ width, isSorted: type !== 'list' }));
}
