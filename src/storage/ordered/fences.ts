/** Finds the leaf that covers a position: the last one whose fence is not above it. */
import { KEY_LOOP_BYTES_MAX, latin1 } from '../../base/bytes.ts';
import type { KeyRange } from '../../base/key-range.ts';
import { CHANGE_HEADER_BYTES, positionLengthAt } from './changes.ts';
import type { Leaf } from './leaf-store.ts';

export function indexOfPosition(leaves: readonly Leaf[], position: string): number {
  let low = 0;
  for (let high = leaves.length - 1; low < high;) {
    const middle = (low + high + 1) >>> 1;
    if (leaves[middle]!.fence <= position) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** See `OrderedKeys.leafAt`. */
export function leafAt(all: readonly Leaf[], ranges: readonly KeyRange[], place: number) {
  const spans = ranges.map(({ from, to }) => {
    const first = indexOfPosition(all, from);
    return { from, to, first, count: indexOfPosition(all, to) - first + 1 };
  });
  const leaves = spans.reduce((sum, { count }) => sum + count, 0);
  let at = Math.floor(place * leaves);
  for (const { from, to, first, count } of spans) {
    const boundary = (i: number) => (i === 0 ? from : i === count ? to : all[first + i]!.fence);
    if (at < count) return { range: { from: boundary(at), to: boundary(at + 1) }, leaves };
    at -= count;
  }
  return undefined;
}

/** Makes no string of a short position, which would cost more than the search. */
export function indexOfChange(leaves: readonly Leaf[], changes: Uint8Array, at: number): number {
  const start = at + CHANGE_HEADER_BYTES;
  const length = positionLengthAt(changes, at);
  if (length > KEY_LOOP_BYTES_MAX) return indexOfPosition(leaves, latin1(changes, start, length));
  // A fence between two others shares with the position at least what both of them do.
  let lowMatched = 0;
  let highMatched = 0;
  let low = 0;
  for (let high = leaves.length - 1; low < high;) {
    const middle = (low + high + 1) >>> 1;
    const { fence } = leaves[middle]!;
    const end = Math.min(fence.length, length);
    let i = Math.min(lowMatched, highMatched);
    while (i < end && fence.charCodeAt(i) === changes[start + i]) i++;
    if (i < end ? fence.charCodeAt(i) < changes[start + i]! : fence.length <= length) {
      low = middle;
      lowMatched = i;
    } else {
      high = middle - 1;
      highMatched = i;
    }
  }
  return low;
}
