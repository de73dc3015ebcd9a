/** Divides a search that may end early, so that an early end costs little, and a late one needs few rounds of loading. */
import type { Editor } from '../../collections/editor.ts';
import type { Ranks } from './arguments.ts';

export const FIRST_CHUNK_BYTES = 256;
export const CHUNK_GROWTH = 8;
export const CHUNK_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Consecutive ranges that cover all ranks. Their sizes assume elements of average length.
 * @param countOf how many ranks of a range to take, in case its elements are longer.
 */
export function* growingChunks(
  { size, bytes }: Pick<Editor, 'size' | 'bytes'>,
  countOf = ([from, to]: Ranks) => to - from,
): Generator<Ranks> {
  for (let from = 0, chunkBytes = FIRST_CHUNK_BYTES; from < size;) {
    const to = from + countOf([from, Math.min(size, from + Math.ceil((chunkBytes * size) / bytes))]);
    yield [from, to];
    from = to;
    chunkBytes = Math.min(CHUNK_GROWTH * chunkBytes, CHUNK_BYTES_MAX);
  }
}
