/**
 * The packed form of keys in a backup. BACKUP returns it, backup files store it, and RESTORE accepts it, so it can
 * only be extended:
 *
 *     (u16 key length · u32 value length · u64 expiry · key · value) …
 *
 * The highest bit of the value's length is set for a collection. The next marks a part of a collection, and the two
 * after that its first and its last part.
 */

import { u32At, u64At, writeU64 } from '../base/bytes.ts';
import { databaseOf } from '../base/databases.ts';
import { definite } from '../base/errors.ts';
import { ENTRY_BYTES_MAX, EXPIRY_MS_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../base/limits.ts';
import { decodeValue, encodeValue, isCollection, isPaged, type Value } from '../collections/collection.ts';
import { PART_HEADER_BYTES } from '../collections/parts.ts';
import { codeIn, TIMED_HASH_CODE } from '../collections/types.ts';

export interface BackupRecord {
  readonly key: Uint8Array;
  /** Milliseconds since 1970, or 0 for none. */
  readonly expiryMs: number;
  readonly value: Value;
  /** Set if the value is the bytes of one part of a large collection (`collections/parts.ts`). */
  readonly part?: { readonly isFirst: boolean; readonly isLast: boolean };
}

const HEADER_BYTES = 14;
const FLAGS_UNIT = 2 ** 28;
const COLLECTION = 8;
const PART = 4;
const FIRST = 2;
const LAST = 1;

/** Whether the record is a string of database 0, which is all that the first backup format holds. */
export function isPlainRecord({ key, value, part }: Omit<BackupRecord, 'expiryMs'>): boolean {
  return !isCollection(value) && part === undefined && databaseOf(key) === 0;
}

/** Whether the record is a hash with field TTLs or a part of one. */
export function isTimedHash({ value, part }: Omit<BackupRecord, 'expiryMs'>): boolean {
  return (part !== undefined || isCollection(value)) && codeIn(encodeValue(value)) === TIMED_HASH_CODE;
}

/** Whether the record is a hash with the order of its fields, which releases before feature level 12 cannot store. */
export function isOrderedHash({ value }: Pick<BackupRecord, 'value'>): boolean {
  return isCollection(value) && value.hasOrder;
}

export function packRecords(records: readonly BackupRecord[]): Uint8Array {
  let size = 0;
  for (const { key, value } of records) size += HEADER_BYTES + key.length + value.length;
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const record of records) {
    const { key, expiryMs, value } = record;
    view.setUint16(at, key.length);
    view.setUint32(at + 2, value.length + flagsOf(record) * FLAGS_UNIT);
    writeU64(view, at + 6, expiryMs);
    bytes.set(key, at + HEADER_BYTES);
    bytes.set(encodeValue(value), at + HEADER_BYTES + key.length);
    at += HEADER_BYTES + key.length + value.length;
  }
  return bytes;
}

/**
 * The keys and values are views of `bytes`.
 * @throws KvError `BAD_REQUEST` if a record is incomplete or exceeds a limit.
 */
export function unpackRecords(bytes: Uint8Array): BackupRecord[] {
  const records: BackupRecord[] = [];
  for (let at = 0; at < bytes.length;) {
    const keyAt = at + HEADER_BYTES;
    if (keyAt > bytes.length) throw malformed(at);
    const keyLength = (bytes[at]! << 8) | bytes[at + 1]!;
    const [lengthField, expiryMs] = [u32At(bytes, at + 2), u64At(bytes, at + 6)];
    const [flags, valueLength] = [Math.floor(lengthField / FLAGS_UNIT), lengthField % FLAGS_UNIT];
    const end = keyAt + keyLength + valueLength;
    const lengthMax = flags & PART ? PART_HEADER_BYTES + ENTRY_BYTES_MAX : VALUE_BYTES_MAX;
    if (keyLength === 0 || keyLength > KEY_BYTES_MAX || valueLength > lengthMax) throw malformed(at);
    if (expiryMs > EXPIRY_MS_MAX || end > bytes.length) throw malformed(at);
    const key = bytes.subarray(keyAt, keyAt + keyLength);
    const value = bytes.subarray(keyAt + keyLength, end);
    if (flags === 0 || flags === COLLECTION)
      records.push({ key, expiryMs, value: decodeValue(value, flags !== 0) });
    else if ((flags & (COLLECTION | PART)) !== PART || valueLength === 0) throw malformed(at);
    else
      records.push({
        key,
        expiryMs,
        value,
        part: { isFirst: (flags & FIRST) !== 0, isLast: (flags & LAST) !== 0 },
      });
    if (isPaged(records.at(-1)!.value)) throw malformed(at);
    at = end;
  }
  return records;
}

function flagsOf({ value, part }: BackupRecord): number {
  if (part === undefined) return isCollection(value) ? COLLECTION : 0;
  return PART | (part.isFirst ? FIRST : 0) | (part.isLast ? LAST : 0);
}

function malformed(at: number): Error {
  return definite('BAD_REQUEST', `malformed backup record at byte ${at} of its block`);
}
