/**
 * The system keyspace: records that the cluster keeps for itself. They are replicated, repaired and moved like any
 * other, but the service hides them from clients.
 *
 * Every byte string was a legal key before this keyspace existed, so its prefix is 0xff and 15 random bytes, which no
 * stored key can be expected to start with.
 */
import { hasPrefix, latin1Bytes } from './bytes.ts';

const PREFIX = Uint8Array.from(Buffer.from('ffe5d0f6649d6bd9d51bacbb14f853c6', 'hex'));

/** The record with all users (`service/access/user-directory.ts`). */
export const USERS_KEY = systemKey('users');

/** The record with the cluster's settings (`service/system/cluster-settings.ts`). */
export const SETTINGS_KEY = systemKey('settings');

/** The record with all function libraries (`service/scripts/library-record.ts`). */
export const FUNCTIONS_KEY = systemKey('functions');

/** The marker of an unfinished restore (`features/backup/restore/marker.ts`). */
export const RESTORE_KEY = systemKey('restore');

/** The prefix of the keys of transaction records (`transactions/protocol/transaction-record.ts`). */
export const TRANSACTION_KEY_PREFIX = systemKey('txn:');

/** All system keys with a fixed name, so that key counts can leave them out. */
export const SYSTEM_KEYS: readonly Uint8Array[] = [USERS_KEY, SETTINGS_KEY, FUNCTIONS_KEY, RESTORE_KEY];

/** Whether `bytes[start, start + length)` is in the system keyspace. */
export function isSystemKey(bytes: Uint8Array, start = 0, length = bytes.length): boolean {
  return hasPrefix(bytes, PREFIX, start, length);
}

function systemKey(name: string): Uint8Array {
  return Uint8Array.of(...PREFIX, ...latin1Bytes(name));
}
