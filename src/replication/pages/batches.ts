/** Bounds the pages that one step or message handles, and the steps that run at once. */
import type { PageRef } from '../../collections/tree/page-source.js';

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

/** Limits the bytes that concurrent steps hold. They start in order, and the last one may overdraw the limit. */
export class ByteWindow {
  readonly #waiting: { readonly bytes: number; readonly start: () => void }[] = [];
  #freeBytes: number;

  constructor(bytes: number) {
    this.#freeBytes = bytes;
  }

  async run<T>(bytes: number, step: () => Promise<T>): Promise<T> {
    if (this.#freeBytes > 0) this.#freeBytes -= bytes;
    else await new Promise<void>((start) => this.#waiting.push({ bytes, start }));
    try {
      return await step();
    } finally {
      this.#freeBytes += bytes;
      while (this.#freeBytes > 0 && this.#waiting.length > 0) {
        const next = this.#waiting.shift()!;
        this.#freeBytes -= next.bytes;
        next.start();
      }
    }
  }
}
