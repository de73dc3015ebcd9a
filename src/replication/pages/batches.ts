/** Bounds the pages that one step or message handles, and the steps that run at once. */
import type { PageRef } from '../../collections/tree/page-source.ts';

export const BATCH_PAGES_MAX = 256;
const BATCH_BYTES_MAX = 256 * 1024;

export function bytesOfPages(refs: readonly PageRef[]): number {
  return refs.reduce((sum, { length }) => sum + length, 0);
}

/** Splits the references in order. A page above `bytesMax` is a batch of its own. */
export function batchesOf<Ref extends Pick<PageRef, 'length'>>(
  refs: readonly Ref[],
  bytesMax = BATCH_BYTES_MAX,
): Ref[][] {
  const batches: Ref[][] = [];
  let bytes = Infinity;
  for (const ref of refs) {
    if (bytes + ref.length > bytesMax || batches.at(-1)!.length === BATCH_PAGES_MAX) {
      batches.push([]);
      bytes = 0;
    }
    batches.at(-1)!.push(ref);
    bytes += ref.length;
  }
  return batches;
}

/** Runs several items at a time. After an error it starts no more, and rejects once the others have ended. */
export async function inLanes<T>(
  lanes: number,
  items: readonly T[],
  run: (item: T, index: number) => Promise<unknown>,
): Promise<void> {
  const errors: unknown[] = [];
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < items.length && errors.length === 0) await run(items[next]!, next++);
  };
  const length = Math.min(lanes, items.length);
  await Promise.all(Array.from({ length }, () => lane().catch((error) => errors.push(error))));
  if (errors.length > 0) throw errors[0];
}
