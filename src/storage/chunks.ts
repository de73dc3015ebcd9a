/** Reads a range in chunks, whose size follows that of the records, so that no step is long and none holds much memory. */
import type { EngineEntry, EngineIterator, NamelessEntry } from '../ports/storage-engine.ts';

const RECORDS_FIRST = 16;
const RECORDS_MAX = 256;
const BYTES = 512 * 1024;

export class ChunkSize {
  records = RECORDS_FIRST;

  /** Expects the next records to be as large as these. */
  onRead(records: number, bytes: number): void {
    if (records === 0) return;
    this.records = Math.min(RECORDS_MAX, 2 * this.records, Math.ceil((BYTES * records) / bytes));
  }
}

/**
 * Handles one chunk, and pays for its work. Only the first chunk can be empty.
 * @returns `stop` to end the read.
 */
export type ChunkHandler = (
  entries: EngineEntry[],
  work: { readonly read: number; readonly bytes: number },
) => Promise<unknown> | unknown;

export interface ChunksRead {
  /** The handler has not stopped the read. */
  readonly isComplete: boolean;
  /** The entries that were skipped because their keys are unreadable, and the slots that have any. */
  readonly nameless: readonly NamelessEntry[];
  readonly corruptSlots: ReadonlySet<number>;
}

/** Passes all entries of the iterator to the handler, and closes it. A background task uses `Generation.scan` instead. */
export async function readChunks(
  iterator: EngineIterator,
  onChunk: ChunkHandler,
  size = new ChunkSize(),
): Promise<ChunksRead> {
  let isComplete = true;
  try {
    for (let [isFirst, hasMore] = [true, true]; hasMore && isComplete; isFirst = false) {
      const entries = await iterator.next(size.records);
      hasMore = entries.length === size.records;
      let bytes = 0;
      for (const [key, value] of entries) bytes += key.length + value.length;
      size.onRead(entries.length, bytes);
      if (isFirst || entries.length > 0)
        isComplete = (await onChunk(entries, { read: entries.length, bytes })) !== 'stop';
    }
    return { isComplete, nameless: iterator.nameless, corruptSlots: iterator.corruptSlots };
  } finally {
    await iterator.close();
  }
}
