/**
 * The packed form of keys in a backup. BACKUP returns it, backup files store it, and RESTORE accepts it, so it can
 * only be extended:
 *
 *     (u16 key length · u32 value length · u64 expiry · key · value) …
 *
 * The highest bit of the value's length is set for a collection.
 */

import { u32At, u64At, writeU64 } from '../base/bytes.js';
import { databaseOf } from '../base/databases.js';
import { definite } from '../base/errors.js';
import { EXPIRY_MS_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../base/limits.js';
import { decodeValue, encodeValue, isCollection, type Value } from '../collections/collection.js';

export interface BackupRecord {
  readonly key: Uint8Array;
  /** Milliseconds since 1970, or 0 for none. */
  readonly expiryMs: number;
  readonly value: Value;
}

const HEADER_BYTES = 14;
const COLLECTION_BIT = 2 ** 31;

/** Whether the record is a string of database 0, which is all that releases before feature level 6 know. */
export function isPlainRecord({ key, value }: Pick<BackupRecord, 'key' | 'value'>): boolean {
  return !isCollection(value) && databaseOf(key) === 0;
}

export function packRecords(records: readonly BackupRecord[]): Uint8Array {
  let size = 0;
  for (const { key, value } of records) size += HEADER_BYTES + key.length + value.length;
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const { key, expiryMs, value } of records) {
    view.setUint16(at, key.length);
    view.setUint32(at + 2, value.length + (isCollection(value) ? COLLECTION_BIT : 0));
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
  for (let at = 0; at < bytes.length; ) {
    const keyAt = at + HEADER_BYTES;
    if (keyAt > bytes.length) throw malformed(at);
    const keyLength = (bytes[at]! << 8) | bytes[at + 1]!;
    const [lengthField, expiryMs] = [u32At(bytes, at + 2), u64At(bytes, at + 6)];
    const valueLength = lengthField % COLLECTION_BIT;
    const end = keyAt + keyLength + valueLength;
    if (keyLength === 0 || keyLength > KEY_BYTES_MAX || valueLength > VALUE_BYTES_MAX) throw malformed(at);
    if (expiryMs > EXPIRY_MS_MAX || end > bytes.length) throw malformed(at);
    const key = bytes.subarray(keyAt, keyAt + keyLength);
    records.push({
      key,
      expiryMs,
      value: decodeValue(bytes.subarray(keyAt + keyLength, end), lengthField >= COLLECTION_BIT),
    });
    at = end;
  }
  return records;
}

function malformed(at: number): Error {
  return definite('BAD_REQUEST', `malformed backup record at byte ${at} of its block`);
}
