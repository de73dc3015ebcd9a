/**
 * Numbered databases, as in Redis. All share one keyspace. A key of database 0 is stored as it is, and a key of any
 * other behind a reserved prefix and the database's number. Below the service, every key is such a *stored key*.
 *
 * Every byte string was a legal key before databases existed, so the prefix is 0xfe and seven random bytes.
 */
import { hasPrefix } from './bytes.ts';
import { definite, type KvError } from './errors.ts';
import { KEY_BYTES_MAX, keyLengthProblem } from './limits.ts';

export const DATABASE_COUNT = 16;

const FIRST_BYTE = 0xfe;
const PREFIX = Uint8Array.of(FIRST_BYTE, 0x9c, 0x41, 0xd7, 0xb2, 0x08, 0x6e, 0xa5);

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
  // A request asks several times, and the first byte nearly always decides.
  return bytes[start] === FIRST_BYTE ? databaseInPrefix(bytes, start, length) : 0;
}

function databaseInPrefix(bytes: Uint8Array, start: number, length: number): number {
  if (length < DATABASE_PREFIX_BYTES || !hasPrefix(bytes, PREFIX, start, length)) return 0;
  const database = bytes[start + PREFIX.length]!;
  return database < DATABASE_COUNT ? database : 0;
}

/** A view of a stored key without its database. */
export function userKey(stored: Uint8Array): Uint8Array {
  return databaseOf(stored) === 0 ? stored : stored.subarray(DATABASE_PREFIX_BYTES);
}

/** The database that a decimal number names; undefined if there is none. */
export function parseDatabase(text: string): number | undefined {
  return /^(0|[1-9]\d?)$/.test(text) && Number(text) < DATABASE_COUNT ? Number(text) : undefined;
}

/** The error for a stored key of this length whose user key is empty or too long. */
export function storedLengthProblem(database: number, length: number): KvError | undefined {
  if (database === 0) return keyLengthProblem(length);
  const [own, max] = [length - DATABASE_PREFIX_BYTES, KEY_BYTES_MAX - DATABASE_PREFIX_BYTES];
  if (own > 0 && own <= max) return undefined;
  const message = `a key in databases 1 to ${DATABASE_COUNT - 1} must be 1 to ${max} bytes long, got ${own}`;
  return definite(own === 0 ? 'BAD_REQUEST' : 'TOO_LARGE', message);
}

/** Whether a user key of this length is valid in every database. */
export function fitsAllDatabases(length: number): boolean {
  return length > 0 && length <= KEY_BYTES_MAX - DATABASE_PREFIX_BYTES;
}

/** Formats a stored key for a message, such as `"user:7" in database 1`. @param show formats the user key. */
export function showStoredKey(stored: Uint8Array, show: (key: Uint8Array) => string): string {
  const database = databaseOf(stored);
  return database === 0 ? show(stored) : `${show(userKey(stored))} in database ${database}`;
}

/** The `db` field of JSON about a stored key. Database 0 is the default, and has none. */
export function databaseField(stored: Uint8Array): { db?: number } {
  const db = databaseOf(stored);
  return db === 0 ? {} : { db };
}

/** Whether a stored key has this stored prefix and is in its database. */
export function isUnderPrefix(stored: Uint8Array, prefix: Uint8Array): boolean {
  return hasPrefix(stored, prefix) && databaseOf(stored) === databaseOf(prefix);
}

/** Whether the user key of the stored key at `bytes[start…]` has this prefix. */
export function hasUserPrefix(bytes: Uint8Array, prefix: Uint8Array, start = 0): boolean {
  const skipped = databaseOf(bytes, start, bytes.length - start) === 0 ? 0 : DATABASE_PREFIX_BYTES;
  return hasPrefix(bytes, prefix, start + skipped);
}
