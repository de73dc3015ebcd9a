/** The one decision on whether a user may access a key, for the service and for the gateways' early checks. */
import { DATABASE_PREFIX_BYTES, databaseOf } from '../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import type { Grants } from './grants.ts';
import type { KeyAccess } from './key-access.ts';
import { SELECT } from './permission.ts';

/** The user may not use the key's `database`, no `pattern` grants the access, or the key is `reserved` for the system. */
export type KeyDenial = 'database' | 'pattern' | 'reserved';

/**
 * Why the key `bytes[start, start + length)` is denied, if it is. As in Redis, a pattern matches the user key in every
 * database. The parameters are positional so that the hot path allocates nothing.
 * @param database the one in which the request runs. In database 0 the key is a stored key, which can name another.
 */
export function keyDenial(
  grants: Grants,
  access: KeyAccess,
  database: number,
  bytes: Uint8Array,
  start = 0,
  length = bytes.length,
): KeyDenial | undefined {
  const skipped = database === 0 && databaseOf(bytes, start, length) !== 0 ? DATABASE_PREFIX_BYTES : 0;
  if ((database !== 0 || skipped > 0) && !grants.allows(SELECT)) return 'database';
  // An oversized key is not matched, because that takes time in proportion to its length.
  const isGranted =
    length > KEY_BYTES_MAX
      ? grants.allowsAllKeys(access)
      : grants.allowsKey(access, bytes, start + skipped, length - skipped);
  if (!isGranted) return 'pattern';
  return database === 0 && isSystemKey(bytes, start, length) ? 'reserved' : undefined;
}
