/** Divides a loop over the keys of a large transaction among event-loop turns. */
import type { Clock } from '../ports/clock.ts';

/** Also the keys of one part of a claim, so at most `CLAIMED_KEYS_MAX`. */
const SLICE_KEYS = 2048;

/** Yields the items in slices, each in a turn of its own. */
export async function* slicesOf<T>(items: Iterable<T>, clock: Pick<Clock, 'defer'>): AsyncGenerator<T[]> {
  let slice: T[] = [];
  for (const item of items) {
    if (slice.length === SLICE_KEYS) {
      yield slice;
      slice = [];
      await new Promise<void>((resolve) => clock.defer(resolve));
    }
    slice.push(item);
  }
  if (slice.length > 0) yield slice;
}
