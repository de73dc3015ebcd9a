/**
 * Numbered databases, as in Redis. All share one keyspace. A key of database 0 is stored as it is, and a key of any
 * other behind a reserved prefix and the database's number. Below the service, every key is such a *stored key*.
 *
 * Every byte string was a legal key before databases existed, so the prefix is 0xfe and seven random bytes.
 */
import { hasPrefix } from './bytes.js';

export const DATABASE_COUNT = 16;

const PREFIX = Uint8Array.from(Buffer.from('fe9c41d7b2086ea5', 'hex'));

/** What a stored key of databases 1 to 15 has before the user's key. */
export const DATABASE_PREFIX_BYTES = PREFIX.length + 1;

/** For database 0, `key` itself. Also applies to a prefix of keys. */
export function storedKey(database: number, key: Uint8Array): Uint8Array {
  if (database === 0) return key;
  const stored = new Uint8Array(DATABASE_PREFIX_BYTES + key.length);
  stored.set(PREFIX);
  stored[PREFIX.length] = database;
  stored.set(key, DATABASE_PREFIX_BYTES);
  return stored;
}

/** The database of the stored key `bytes[start, start + length)`. */
export function databaseOf(bytes: Uint8Array, start = 0, length = bytes.length): number {
  if (length < DATABASE_PREFIX_BYTES || !hasPrefix(bytes, PREFIX, start, length)) return 0;
  const database = bytes[start + PREFIX.length]!;
  return database < DATABASE_COUNT ? database : 0;
}

/** A view of a stored key without its database. */
export function userKey(stored: Uint8Array): Uint8Array {
  return databaseOf(stored) === 0 ? stored : stored.subarray(DATABASE_PREFIX_BYTES);
}
