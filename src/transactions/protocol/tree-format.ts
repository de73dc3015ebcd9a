/**
 * The writes of a paged transaction record, as the entries of a hash (`src/storage/FORMAT.md`). A key's *number* is its rank among
 * the written keys.
 *
 *     'k' · key                      u8 flags · u64 expiry · u32 number · value, or its u32 length
 *     'p' · u32 number · page name   a new page of a collection
 *     'v' · u32 number · u32 index   a chunk of a value
 */

import { latin1, setU32At, setU64At, u32At, u64At } from '../../base/bytes.ts';
import {
  type Collection,
  isCollection,
  isPaged,
  recordBytesOf,
  type Value,
} from '../../collections/collection.ts';
import type { Clock } from '../../ports/clock.ts';
import { sortInSlices } from './sliced-sort.ts';
import { malformedRecord, type Writes } from './transaction-record.ts';

export const [KEY_FIELD, PAGE_FIELD, CHUNK_FIELD] = ['k', 'p', 'v'] as const;
const [IS_PRESENT, IS_COLLECTION, IS_CHUNKED, HAS_PAGES] = [1, 2, 4, 8];
const EXPIRY_AT = 1;
const NUMBER_AT = EXPIRY_AT + 8;
const VALUE_AT = NUMBER_AT + 4;

/** A field in Latin-1, and its value in one or two pieces. */
export type TreeEntry = readonly [field: string, first: Uint8Array, second?: Uint8Array | undefined];

/** The value of a key's entry. */
export interface Head {
  readonly expiryMs: number;
  readonly number: number;
  readonly isCollection: boolean;
  /** Otherwise a collection's new pages are packed in its value. */
  readonly hasPages: boolean;
  /** The bytes, or their length if they are in chunks. Undefined for a delete. */
  readonly value: Uint8Array | number | undefined;
}

export interface EntrySizes {
  /** A larger value is not in its key's entry. */
  readonly chunkBytes: number;
  /** A collection with more new bytes is not packed with its pages. */
  readonly packedBytesMax: number;
}

/**
 * Gives all entries to `add`, in order. Their pieces are mostly views of the values.
 * @param add returns a promise to pause.
 */
export async function listEntries(
  writes: Writes,
  { chunkBytes, packedBytesMax }: EntrySizes,
  add: (entry: TreeEntry) => Promise<void> | undefined,
  clock: Pick<Clock, 'defer'>,
): Promise<void> {
  const hasPages = (value: Value | undefined) => isPaged(value) && value.freshBytes > packedBytesMax;
  const bytesOf = (value: Value) =>
    isPaged(value) && !hasPages(value) ? value.pack() : recordBytesOf(value);
  const paged: [number, Collection][] = [];
  // These are packed again later, so that their copies are not in memory together.
  const chunked: [number, Value][] = [];
  let number = 0;
  for (const name of await sortInSlices(writes.keys(), clock)) {
    const { value, expiryMs } = writes.get(name)!;
    const bytes = value && bytesOf(value);
    const isChunked = bytes !== undefined && bytes.length > chunkBytes;
    const head = new Uint8Array(isChunked ? VALUE_AT + 4 : VALUE_AT);
    head[0] =
      (bytes === undefined ? 0 : IS_PRESENT) |
      (isCollection(value) ? IS_COLLECTION : 0) |
      (isChunked ? IS_CHUNKED : 0) |
      (hasPages(value) ? HAS_PAGES : 0);
    setU64At(head, EXPIRY_AT, expiryMs);
    setU32At(head, NUMBER_AT, number);
    if (hasPages(value)) paged.push([number, value as Collection]);
    if (isChunked) {
      setU32At(head, VALUE_AT, bytes.length);
      chunked.push([number, value!]);
    }
    number++;
    const pause = add([KEY_FIELD + name, head, isChunked ? undefined : bytes]);
    if (pause !== undefined) await pause;
  }
  for (const [number, value] of paged) {
    const pages = value.freshPagesByName;
    const prefix = fieldOf(PAGE_FIELD, number);
    for (const name of await sortInSlices(pages.keys(), clock)) await add([prefix + name, pages.get(name)!]);
  }
  for (const [number, value] of chunked) {
    const bytes = bytesOf(value);
    for (let at = 0; at < bytes.length; at += chunkBytes)
      await add([
        fieldOf(fieldOf(CHUNK_FIELD, number), at / chunkBytes),
        bytes.subarray(at, at + chunkBytes),
      ]);
  }
}

/** The result refers to `bytes`. @throws KvError `STORAGE_FAILED` */
export function decodeHead(bytes: Uint8Array): Head {
  const flags = bytes[0]!;
  if (bytes.length < (flags & IS_CHUNKED ? VALUE_AT + 4 : VALUE_AT)) throw malformedRecord();
  const value = flags & IS_CHUNKED ? u32At(bytes, VALUE_AT) : bytes.subarray(VALUE_AT);
  return {
    expiryMs: u64At(bytes, EXPIRY_AT),
    number: u32At(bytes, NUMBER_AT),
    isCollection: (flags & IS_COLLECTION) !== 0,
    hasPages: (flags & HAS_PAGES) !== 0,
    value: flags & IS_PRESENT ? value : undefined,
  };
}

export function fieldOf(prefix: string, number: number): string {
  const bytes = new Uint8Array(4);
  setU32At(bytes, 0, number);
  return prefix + latin1(bytes);
}
