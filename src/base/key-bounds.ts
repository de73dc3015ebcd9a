/** The start key of a listing, expressed through its bounds. */
import { compareBytes, latin1, latin1Bytes } from './bytes.ts';
import { boundaryPast } from './key-range.ts';

interface Bounds {
  readonly from?: Uint8Array | undefined;
  readonly to?: Uint8Array | undefined;
}

/** Narrows the bounds to the keys past `key`, in the direction of a listing. */
export function boundsPast<B extends Bounds>(bounds: B, key: Uint8Array | undefined, isReverse: boolean): B {
  if (key === undefined) return bounds;
  const boundary = latin1Bytes(boundaryPast(latin1(key), isReverse));
  const { from, to } = bounds;
  if (isReverse)
    return to !== undefined && compareBytes(to, boundary) < 0 ? bounds : { ...bounds, to: boundary };
  return from !== undefined && compareBytes(from, boundary) > 0 ? bounds : { ...bounds, from: boundary };
}
