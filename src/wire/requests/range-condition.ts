/** The condition of a TRANSACT that a range still has the keys and versions that its client has listed. */

import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { DATABASE_COUNT } from '../../base/databases.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { BOUND_BYTES_MAX } from '../../base/key-bounds.ts';
import type { KeyRange } from '../../base/key-range.ts';
import type { Version } from '../../version/version.ts';
import * as s from '../schema.ts';

/** See `base/key-range.ts`. */
export const POSITION = s.convert(
  s.where(s.bytes, ({ length }) => length > 0 && length <= 1 + BOUND_BYTES_MAX),
  (bytes) => latin1(bytes),
  (position) => latin1Bytes(position),
);

export const RANGE_CONDITION = s.map({
  range: s.described(
    'range must have the positions "from" and "to", in this order and in one database',
    s.where(s.map({ from: POSITION, to: POSITION }), isInOneDatabase),
  ),
  listed: s.described('listed must be bytes', s.bytes),
});

export type RangeCondition = s.Infer<typeof RANGE_CONDITION>;

/** A user key in Latin-1, and its version as a read shows it. */
export type ListedKey = readonly [name: string, version: Version];

/** One byte string, because a request may have only so many MessagePack values. @param keys in ascending order. */
export function encodeListed(keys: readonly ListedKey[]): Uint8Array {
  return latin1Bytes(
    keys.map(([name, { time, node }]) => `${name.length} ${name} ${time} ${node}\n`).join(''),
  );
}

export function rangesUnsupported(cause?: KvError): KvError {
  const advice = 'upgrade all nodes to 0.9.0, and start none with --hold-feature-level';
  return definite(
    'BAD_REQUEST',
    `tx.list and tx.count need feature level 12, so nothing was written; ${advice}`,
    cause,
  );
}

function isInOneDatabase({ from, to }: KeyRange): boolean {
  const database = from.charCodeAt(0);
  return database < DATABASE_COUNT && from < to && to <= String.fromCharCode(database + 1);
}
