/** The bodies of LIST and of its reply. CLIENTS.md describes the fields. */
import { DATABASE_PREFIX_BYTES } from '../base/databases.js';
import { EXPIRY_MS_MAX, KEY_BYTES_MAX } from '../base/limits.js';
import { VALUE_TYPES } from '../collections/collection.js';
import { VERSION_TIME_MAX } from '../version/version.js';
import * as s from './schema.js';

export const LIST_LIMIT_MAX = 10_000;

/** Leaves room for a database before the longest key, and for the byte that a cursor adds. */
const BOUND_BYTES_MAX = DATABASE_PREFIX_BYTES + KEY_BYTES_MAX + 1;

const bound = s.described(
  'prefix, from, to and cursor must be bytes, and no longer than a key',
  s.optional(s.where(s.bytes, ({ length }) => length <= BOUND_BYTES_MAX)),
);

export const LIST_BODY = s.map({
  prefix: bound,
  from: bound,
  to: bound,
  cursor: bound,
  reverse: s.described('reverse must be true or false', s.optional(s.boolean)),
  limit: s.described(`limit must be from 1 to ${LIST_LIMIT_MAX}`, s.integer(1, LIST_LIMIT_MAX)),
  returns: s.described('returns must be keys, values or count', s.oneOf('keys', 'values', 'count')),
});

/** Key, expiry, value, the code of its type, and the version's time and node. */
const item = s.tuple(
  s.bytes,
  s.integer(0, EXPIRY_MS_MAX),
  s.nullable(s.bytes),
  s.integer(0, VALUE_TYPES.length - 1),
  s.integer(0, VERSION_TIME_MAX),
  s.count,
);

export const LIST_REPLY = s.map({
  entries: s.array(item),
  count: s.count,
  cursor: s.nullable(s.bytes),
  unreadable: s.optional(s.array(s.bytes)),
});

export type ListBody = s.Infer<typeof LIST_BODY>;
export type ListItem = s.Infer<typeof item>;
export type ListReply = s.Infer<typeof LIST_REPLY>;
