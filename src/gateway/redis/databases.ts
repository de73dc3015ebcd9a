/**
 * Databases in the Redis gateway. Commands see only user keys: the connection's service session maps them, and in a
 * transaction the view does. The session's database is always the one that the client has selected. A step in another
 * database names it in its context (`service/call-context.ts`).
 */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { DATABASE_COUNT, storedKey } from '../../base/databases.ts';
import type { RequestArguments } from '../../wire/resp/request-parser.ts';
import { integerAt } from './arguments.ts';
import { NOT_AN_INTEGER } from './errors.ts';

const INT32_MIN = -(2 ** 31);
const INT32_MAX = 2 ** 31 - 1;

/** The database that argument `i` names, or an error text. */
export function databaseAt(args: RequestArguments, i: number): number | string {
  const index = integerAt(args, i);
  if (index === undefined) return NOT_AN_INTEGER;
  if (index < INT32_MIN || index > INT32_MAX)
    return `ERR value is out of range, value must between ${INT32_MIN} and ${INT32_MAX}`;
  return index >= 0 && index < DATABASE_COUNT ? index : 'ERR DB index is out of range';
}

/** The stored key of a user key, both in Latin-1. */
export function storedName(database: number, name: string): string {
  return database === 0 ? name : latin1(storedKey(database, latin1Bytes(name)));
}
