/**
 * The form of keys and prefixes in the prefix index: the database's number and then the user's key, one character per byte. Unlike a stored
 * prefix, it can match neither another database nor a system key.
 */
import { latin1, latin1Bytes } from '../../base/bytes.js';
import { DATABASE_PREFIX_BYTES, databaseOf, storedKey } from '../../base/databases.js';
import { isSystemKey } from '../../base/system-keys.js';
import type { Slot } from '../../ring/slot.js';
import { engineKey, SLOT_BYTES } from '../../storage/keyspace.js';

/** Converts the stored prefix at `bytes[start…]`. */
export function indexPrefix(bytes: Uint8Array, start = 0): string {
  const database = databaseOf(bytes, start, bytes.length - start);
  return (
    String.fromCharCode(database) + latin1(bytes, database === 0 ? start : start + DATABASE_PREFIX_BYTES)
  );
}

/** Converts an engine key; undefined for a system key. */
export function indexKey(bytes: Uint8Array): string | undefined {
  return isSystemKey(bytes, SLOT_BYTES, bytes.length - SLOT_BYTES)
    ? undefined
    : indexPrefix(bytes, SLOT_BYTES);
}

/** The inverse of {@link indexKey}. */
export function engineKeyOf(slot: Slot, key: string): Uint8Array {
  return engineKey(slot, storedKey(key.charCodeAt(0), latin1Bytes(key.slice(1))));
}
