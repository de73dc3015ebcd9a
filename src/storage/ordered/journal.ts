/**
 * The recent changes of the ordered index, from which a start restores the pending changes of the leaves. Each batch that
 * changes keys ends with one numbered entry, so the index and the records commit together.
 */
import { copyKey } from '../../base/bytes.ts';
import type { EngineEntry } from '../../ports/storage-engine.ts';
import type { BatchTrailer } from '../commit/group-committer.ts';
import { journalKey } from '../keyspace.ts';
import { changeBytesAt, withRoom } from './changes.ts';
import {
  CRC_BYTES,
  type IndexStorage,
  NumberedValues,
  UnreadableIndex,
  withChecksum,
} from './stored-values.ts';

/** About what an entry takes in the log engine's memory. */
const ENTRY_BYTES = 30;
/** A larger buffer is not kept for the next entry. */
const BUFFER_BYTES_MAX = 256 * 1024;

export class Journal implements BatchTrailer {
  /** The entries from `first` up to `next` are stored or queued. */
  first: number;
  next: number;
  /** The size of all entries that have been loaded or queued, including those deleted since. */
  totalBytes = 0;
  readonly #storage: IndexStorage;
  /** The entry `next`, which belongs to the open batch. */
  #open: Uint8Array = new Uint8Array(0);
  #length = CRC_BYTES;

  constructor(storage: IndexStorage, first: number) {
    this.#storage = storage;
    this.first = first;
    this.next = first;
  }

  /** @throws UnreadableIndex */
  async load(onChange: (changes: Uint8Array, at: number, number: number) => void): Promise<void> {
    const values = new NumberedValues(this.#storage, journalKey);
    for (;;) {
      const chunk = await values.readFrom(this.next);
      if (chunk.every((value) => value === undefined)) return;
      if (chunk[0] === undefined) throw new UnreadableIndex([journalKey(this.next)]);
      for (const value of chunk) {
        if (value === undefined) break;
        for (let at = CRC_BYTES; at < value.length; at += changeBytesAt(value, at))
          onChange(value, at, this.next);
        this.#count(value);
      }
    }
  }

  add(change: Uint8Array): void {
    const size = changeBytesAt(change, 0);
    const at = this.#length;
    this.#open = withRoom(this.#open, at + size);
    copyKey(this.#open, at, change, 0, size);
    this.#length += size;
    if (at === CRC_BYTES) this.joinBatch(this.#storage);
  }

  /** Makes the open entry commit with the record that was queued last. */
  joinBatch({ committer }: IndexStorage): void {
    committer.endBatchWith(this);
  }

  takeEntry(): EngineEntry {
    const key = journalKey(this.next);
    const value = withChecksum(key, this.#open.subarray(0, this.#length));
    if (this.#open.length > BUFFER_BYTES_MAX) this.#open = new Uint8Array(0);
    this.#length = CRC_BYTES;
    this.#count(value);
    return [key, value];
  }

  deleteBelow(number: number): void {
    while (this.first < number) this.#storage.committer.delete(journalKey(this.first++));
  }

  #count(value: Uint8Array): void {
    this.next++;
    this.totalBytes += ENTRY_BYTES + value.length;
  }
}
