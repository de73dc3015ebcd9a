/** Decodes one value of an RDB file or of a DUMP payload: whole, or a collection in pieces of bounded size. */
import { definite } from '../base/errors.ts';
import { formatBytes } from '../base/quantity.ts';
import { holdScratch } from '../base/scratch-memory.ts';
import { spend } from '../base/work-meter.ts';
import type { Collection, Value } from '../collections/collection.ts';
import type { CollectionEncoding, Encoding, Templates } from './encodings.ts';
import type { RdbReader } from './reader.ts';
import { builderFor } from './rows.ts';

export interface DecodeOptions {
  /** Fields with a deadline up to this are left out. */
  readonly nowMs: number;
  /** Of the strings of a collection, with one more byte for each. The reader's limits apply as well. */
  readonly collectionBytesMax: number;
  readonly templates?: Templates;
}

export interface Piece {
  /** Undefined if it is empty. Unless it is whole, that of a stream is a fragment. */
  readonly collection: Collection | undefined;
  /** Whether it is the only piece. */
  readonly isWhole: boolean;
}

const NO_TEMPLATES: Templates = new Map();
const ROW_STEPS = 10;
/** About the memory that a row takes in a piece, beyond its strings. */
const ROW_BYTES = 32;

/**
 * A string may refer to the input. Undefined for a collection without an element.
 * @throws MalformedRdb for invalid input, and another KvError for a value that Quoral cannot store.
 */
export function decodeValue(
  reader: RdbReader,
  encoding: Encoding,
  options: DecodeOptions,
): Value | undefined {
  if (encoding.type === 'string') return reader.bytes();
  if (encoding.type === 'foreign')
    throw definite('BAD_REQUEST', `Quoral cannot store ${encoding.describe(reader)}`);
  const [whole] = decodePieces(reader, encoding, { ...options, pieceBytes: Number.POSITIVE_INFINITY });
  return whole!.collection;
}

/** Yields at least one piece. Only those of a list are in order. @throws like {@link decodeValue} */
export function* decodePieces(
  reader: RdbReader,
  { type, rows }: CollectionEncoding,
  options: DecodeOptions & { readonly pieceBytes: number },
): Generator<Piece> {
  const { nowMs, collectionBytesMax, pieceBytes, templates = NO_TEMPLATES } = options;
  let [builder, heldBytes, totalBytes, isWhole] = [builderFor(type, nowMs), 0, 0, true];
  for (const row of rows(reader, templates)) {
    if (heldBytes >= pieceBytes) {
      yield { collection: builder.seal(false), isWhole: false };
      [builder, heldBytes, isWhole] = [builderFor(type, nowMs), 0, false];
    }
    const bytes = row.name.length + 1 + (row.value === undefined ? 0 : row.value.length + 1);
    heldBytes += bytes + ROW_BYTES;
    totalBytes += bytes;
    if (totalBytes > collectionBytesMax)
      throw definite(
        'TOO_LARGE',
        `the ${type} has over ${formatBytes(collectionBytesMax)}, which is the limit`,
      );
    spend(ROW_STEPS);
    holdScratch(bytes + ROW_BYTES);
    if (!builder.add(row)) throw reader.malformed(`a ${type} repeats an element`);
  }
  yield { collection: builder.seal(isWhole), isWhole };
}
