/** Divides the entries of a large group into batches that are each read at once, and that bound the memory of their reader. */
import { HEAD_WORDS, type IndexEntry, indexEntryAt } from './entry-reader.ts';
import { ENTRY_WORDS, EXTENT_AT, LOCATION_AT } from './key-table.ts';
import { FILE_WORDS_MAX, fileAt, lengthAt, offsetAt } from './location.ts';

/** 512 KiB. */
const BATCH_WORDS = 128 * 1024;
/** So many buckets of a table are sorted at once: about a millisecond. Their number and a location fit in a double. */
const WINDOW_BUCKETS = 2 ** 16;
/** Offsets are compared in units of 64 bytes. */
const OFFSET_UNIT = 16;

/** Takes up to `count` entries, but no more once their heads fill a batch. */
export function takeBatch(
  next: () => IndexEntry | undefined,
  count: number,
  headWords = HEAD_WORDS,
): IndexEntry[] {
  const batch: IndexEntry[] = [];
  for (let words = 0; batch.length < count && words < BATCH_WORDS;) {
    const entry = next();
    if (entry === undefined) break;
    batch.push(entry);
    words += Math.min(lengthAt(entry.extent), headWords);
  }
  return batch;
}

/** The entries of a table in the order of their locations, in which neighbours share a read. */
export class LocatedEntries {
  readonly #table: Int32Array;
  #windowAt = 0;
  #nextWindowAt = 0;
  #window = new Float64Array(0);
  #taken = 0;

  constructor(table: Int32Array) {
    this.#table = table;
  }

  /** An upper bound on the entries that are left. 0 only if there are none. */
  get left(): number {
    const buckets = Math.max(0, this.#table.length - this.#nextWindowAt) / ENTRY_WORDS;
    return this.#window.length - this.#taken + buckets;
  }

  readonly next = (): IndexEntry | undefined => {
    while (this.#taken === this.#window.length) {
      if (this.#nextWindowAt >= this.#table.length) return undefined;
      this.#sortWindow();
    }
    const bucket = this.#window[this.#taken++]! % WINDOW_BUCKETS;
    return indexEntryAt(this.#table, this.#windowAt + bucket * ENTRY_WORDS);
  };

  #sortWindow(): void {
    this.#windowAt = this.#nextWindowAt;
    this.#nextWindowAt += WINDOW_BUCKETS * ENTRY_WORDS;
    const words = this.#table.subarray(this.#windowAt, this.#nextWindowAt);
    const places = new Float64Array(words.length / ENTRY_WORDS);
    let count = 0;
    for (let at = 0; at < words.length; at += ENTRY_WORDS) {
      const [location, extent] = [words[at + LOCATION_AT]!, words[at + EXTENT_AT]!];
      if (extent === 0) continue;
      const place = Math.floor(
        (fileAt(location, extent) * FILE_WORDS_MAX + offsetAt(location)) / OFFSET_UNIT,
      );
      places[count++] = place * WINDOW_BUCKETS + at / ENTRY_WORDS;
    }
    this.#window = places.subarray(0, count).sort();
    this.#taken = 0;
  }
}
