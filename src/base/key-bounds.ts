/** The bounds of a listing, and the range of positions that they cover. */
import { compareBytes, latin1, latin1Bytes } from './bytes.ts';
import { storedKey } from './databases.ts';
import { definite } from './errors.ts';
import { boundaryPast, type KeyRange, positionOf, prefixRange } from './key-range.ts';
import { KEY_BYTES_MAX } from './limits.ts';

/** The bounds intersect. Like keys, those of a session in database 0 can name another database. */
export interface ListRange {
  readonly prefix?: Uint8Array | undefined;
  /** Inclusive. */
  readonly from?: Uint8Array | undefined;
  /** Exclusive. */
  readonly to?: Uint8Array | undefined;
}

/** Further bytes of a bound change no comparison with a key. */
export const BOUND_BYTES_MAX = KEY_BYTES_MAX + 1;

/** The result may be empty, and its `from` is always in the listed database. @throws KvError `BAD_REQUEST` */
export function rangeOf(bounds: ListRange, sessionDatabase: number): KeyRange {
  const positions = [bounds.prefix, bounds.from, bounds.to].map((bound) => {
    const stored = bound && storedKey(sessionDatabase, bound);
    return stored && positionOf(stored, 0, Math.min(stored.length, BOUND_BYTES_MAX));
  });
  const [prefix, from, to] = positions;
  const database = (prefix ?? from ?? to)?.[0] ?? String.fromCharCode(sessionDatabase);
  if (positions.some((position) => position !== undefined && position[0] !== database))
    throw definite('BAD_REQUEST', 'the bounds of a listing must be in one database');
  const whole = prefixRange(prefix ?? database);
  return {
    from: from !== undefined && from > whole.from ? from : whole.from,
    to: to !== undefined && to < whole.to ? to : whole.to,
  };
}

/** Narrows the bounds to the keys past `key`, in the direction of a listing. */
export function boundsPast<B extends ListRange>(
  bounds: B,
  key: Uint8Array | undefined,
  isReverse: boolean,
): B {
  if (key === undefined) return bounds;
  const boundary = latin1Bytes(boundaryPast(latin1(key), isReverse));
  const { from, to } = bounds;
  if (isReverse)
    return to !== undefined && compareBytes(to, boundary) < 0 ? bounds : { ...bounds, to: boundary };
  return from !== undefined && compareBytes(from, boundary) > 0 ? bounds : { ...bounds, from: boundary };
}
