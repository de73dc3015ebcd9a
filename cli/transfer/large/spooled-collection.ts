/** A collection that need not fit in memory, and functions that treat it and an ordinary one alike. */
import {
  Collection,
  type CollectionType,
  type Value,
  type ValueType,
  WIDTHS,
} from '../../../src/collections/collection.ts';
import { sectionOfRun } from '../../../src/collections/flat.ts';
import {
  decodePart,
  PART_HEADER_BYTES,
  partCounts,
  partWidths,
  readPart,
} from '../../../src/collections/parts.ts';
import { collectionOfEntries, shownSections } from '../../../src/collections/slice.ts';
import { SECTION } from '../../../src/collections/stream/layout.ts';
import { Spool } from './spool.ts';

export type AnyCollection = Collection | SpooledCollection;
export type AnyValue = Value | SpooledCollection;

export const PART_BYTES = 256 * 1024;

type Form = Pick<SpooledCollection, 'type' | 'isTimed'>;

export class SpooledCollection {
  readonly type: CollectionType;
  /** Whether the parts are those of a timed hash. */
  readonly isTimed: boolean;
  /** The parts of each section. None is empty. */
  readonly sections: readonly Spool[];
  /** The number of elements. */
  size = 0;
  /** About the size of the encoding. */
  length = 0;

  private constructor({ type, isTimed }: Form) {
    this.isTimed = isTimed;
    this.type = type;
    this.sections = partWidths(type, isTimed).map(() => new Spool());
  }

  /** The caller must pass the result to {@link closeValue}. */
  static async build(
    form: Form,
    fill: (empty: SpooledCollection) => Promise<void>,
  ): Promise<SpooledCollection> {
    const collection = new SpooledCollection(form);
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
    for (const section of shownSections(this.type))
      for (const strings of stringsOf(this, section))
        yield collectionOfEntries(this.type, strings, section, this.isTimed);
  }
}

export function closeValue(value: AnyValue | undefined): void {
  if (value instanceof SpooledCollection) for (const spool of value.sections) spool.close();
}

export function typeOfAny(value: AnyValue): ValueType {
  return value instanceof Uint8Array ? 'string' : value.type;
}

/** Whether its parts are those of a timed hash: fields with their deadlines and values, and then deadlines with their fields. */
export function isTimed(collection: AnyCollection): boolean {
  return collection instanceof SpooledCollection ? collection.isTimed : collection.fieldState !== undefined;
}

export function inMemory(collection: AnyCollection): Collection {
  if (!(collection instanceof SpooledCollection)) return collection;
  const { type } = collection;
  if (collection.isTimed) return collectionOfEntries(type, [...stringsOf(collection, 0)].flat(), 0, true);
  const sections = WIDTHS[type].map((width, section) => {
    const runs = Array.from(partsOf(collection, section), (part) => part.subarray(PART_HEADER_BYTES));
    return sectionOfRun(Buffer.concat(runs), width);
  });
  return Collection.of(type, sections);
}

/** The number of elements, but of a stream the number of all rows. */
export function rowCount(collection: AnyCollection): number {
  switch (collection.type) {
    case 'hash':
    case 'set':
    case 'zset':
    case 'list':
      return collection.size;
    case 'stream': {
      let count = collection.size;
      for (const section of shownSections('stream'))
        if (section !== SECTION.entries)
          for (const strings of stringsOf(collection, section)) count += strings.length / 2;
      return count;
    }
  }
}

/** The strings of each part of a section. */
export function* stringsOf(collection: AnyCollection, section: number): Generator<readonly string[]> {
  for (const part of partsOf(collection, section)) yield decodePart(part).strings;
}

/** As `writeParts` takes them. */
export function* allPartsOf(collection: AnyCollection): Generator<Uint8Array> {
  for (const section of partWidths(collection.type, isTimed(collection)).keys())
    yield* partsOf(collection, section);
}

function* partsOf(collection: AnyCollection, section: number): Generator<Uint8Array> {
  if (collection instanceof SpooledCollection) return yield* collection.sections[section]!.blocks();
  for (let rank = 0, end = partCounts(collection, true)[section]!; rank < end;) {
    const { part, count } = readPart(collection, section, rank, PART_BYTES, true);
    yield part;
    rank += count;
  }
}
