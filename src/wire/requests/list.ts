/** LIST and SCAN, which read one page of keys. */
import { DATABASE_PREFIX_BYTES } from '../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';
import { typeWithCode, VALUE_TYPES, type ValueType } from '../../collections/types.ts';
import { LIST, SCAN } from '../message-type.ts';
import * as s from '../schema.ts';
import { expiry, readQuorum, versionTime } from './fields.ts';

export const LIST_LIMIT_MAX = 10_000;
const SCAN_LIMIT_MAX = 10_000;
const SCAN_LIMIT_DEFAULT = 500;

/** Leaves room for a database before the longest key, and for the byte that a cursor adds. */
const BOUND_BYTES_MAX = DATABASE_PREFIX_BYTES + KEY_BYTES_MAX + 1;

const bound = (name: string) =>
  s.described(
    `${name} must be bytes, and no longer than a key`,
    s.optional(s.where(s.bytes, ({ length }) => length <= BOUND_BYTES_MAX)),
  );

/** Key, expiry, value, the code of its type, and the version's time and node. */
const item = s.tuple(
  s.bytes,
  expiry,
  s.nullable(s.bytes),
  s.where(s.count, (code) => typeWithCode(code) !== undefined),
  versionTime,
  s.count,
);
export type ListItem = s.Infer<typeof item>;

export const LIST_RPC = {
  type: LIST,
  request: s.map({
    prefix: bound('prefix'),
    from: bound('from'),
    to: bound('to'),
    cursor: bound('cursor'),
    reverse: s.described('reverse must be true or false', s.optional(s.boolean)),
    limit: s.described(`limit must be from 1 to ${LIST_LIMIT_MAX}`, s.integer(1, LIST_LIMIT_MAX)),
    returns: s.described('returns must be keys, values or count', s.oneOf('keys', 'values', 'count')),
  }),
  reply: s.map({
    entries: s.array(item),
    count: s.count,
    cursor: s.nullable(s.bytes),
    unreadable: s.optional(s.array(s.bytes)),
  }),
};

/** Only a collection has a type. The value is bytes or null, and is read only if it was requested. */
export type ScanItem = readonly [key: Uint8Array, expiry: number, value?: unknown, type?: ValueType];

const scanFields = s.tuple(s.bytes, expiry, s.opaque, s.optional(s.oneOf(...VALUE_TYPES)));
/** Unlike a tuple, it keeps its length. */
const scanItem = s.matching((wire): wire is ScanItem => s.parse(scanFields, wire) !== undefined);

export const SCAN_RPC = {
  type: SCAN,
  request: s.map({
    prefix: s.lenient(s.bytes),
    cursor: s.lenient(s.bytes),
    limit: s.fallback(s.integer(1, SCAN_LIMIT_MAX), SCAN_LIMIT_DEFAULT),
    values: s.flag,
    r: readQuorum,
    takesUnreadable: s.flag,
    takesTooLarge: s.flag,
    anyType: s.flag,
    allDatabases: s.flag,
  }),
  reply: s.map({
    cursor: s.nullable(s.bytes),
    entries: s.array(scanItem),
    unreadable: s.lenient(s.validItems(s.bytes)),
  }),
};
