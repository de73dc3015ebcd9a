/** A collection that need not fit in memory, and functions that treat it and an ordinary one alike. */
import {
  type Collection,
  type CollectionType,
  type Value,
  type ValueType,
  WIDTHS,
} from '../../../src/collections/collection.js';
import { decodePart, readPart } from '../../../src/collections/parts.js';
import { collectionOfEntries, shownSection } from '../../../src/collections/slice.js';
import { Spool } from './spool.js';

export type AnyCollection = Collection | SpooledCollection;
export type AnyValue = Value | SpooledCollection;

export const PART_BYTES = 256 * 1024;

export class SpooledCollection {
  readonly type: CollectionType;
  /** The parts of each section. */
  readonly sections: readonly Spool[];
  /** The number of elements. */
  size = 0;
  /** About the size of the encoding. */
  length = 0;

  private constructor(type: CollectionType) {
    this.type = type;
    this.sections = WIDTHS[type].map(() => new Spool());
  }

  /** The caller must pass the result to {@link closeValue}. */
  static async build(
    type: CollectionType,
    fill: (empty: SpooledCollection) => Promise<void>,
  ): Promise<SpooledCollection> {
    const collection = new SpooledCollection(type);
    try {
      await fill(collection);
      return collection;
    } catch (error) {
      closeValue(collection);
      throw error;
    }
  }

  /** All elements, a part at a time. */
  *slices(): Generator<Collection> {
    for (const strings of stringsOf(this, shownSection(this.type)))
      yield collectionOfEntries(this.type, strings);
  }
}

export function closeValue(value: AnyValue | undefined): void {
  if (value instanceof SpooledCollection) for (const spool of value.sections) spool.close();
}

export function typeOfAny(value: AnyValue): ValueType {
  return value instanceof Uint8Array ? 'string' : value.type;
}

export function inMemory(collection: AnyCollection): Collection {
  if (!(collection instanceof SpooledCollection)) return collection;
  const { type } = collection;
  return collectionOfEntries(type, [...stringsOf(collection, shownSection(type))].flat());
}

/** The strings of each part of a section. */
export function* stringsOf(collection: AnyCollection, section: number): Generator<readonly string[]> {
  for (const part of partsOf(collection, section)) yield decodePart(part).strings;
}

/** As `writeParts` takes them. */
export function* allPartsOf(collection: AnyCollection): Generator<Uint8Array> {
  for (const section of WIDTHS[collection.type].keys()) yield* partsOf(collection, section);
}

function* partsOf(collection: AnyCollection, section: number): Generator<Uint8Array> {
  if (collection instanceof SpooledCollection) return yield* collection.sections[section]!.blocks();
  for (let rank = 0; rank < collection.size; ) {
    const { part, count } = readPart(collection, section, rank, PART_BYTES);
    yield part;
    rank += count;
  }
}
