/** Reads the blocks of a backup by number. Going back reads the file from its start, which only a failed upload needs. */
import { definite } from '../../src/base/errors.ts';
import { encodeValue } from '../../src/collections/collection.ts';
import type { BackupRecord } from '../../src/wire/backup-records.ts';
import { UsageError } from '../usage-error.ts';

type Block = { readonly records: readonly BackupRecord[] };

/** Each iteration starts at the first block. */
export type Blocks = AsyncIterable<Block>;

export class BlockCursor {
  /** The number of the block that was read last. */
  index = -1;
  readonly #blocks: Blocks;
  readonly #signal: AbortSignal;
  #iterator: AsyncIterator<Block>;
  #current: Block | undefined;

  constructor(blocks: Blocks, signal: AbortSignal) {
    this.#blocks = blocks;
    this.#signal = signal;
    this.#iterator = blocks[Symbol.asyncIterator]();
  }

  /** Undefined after the last block. */
  async recordsAt(index: number): Promise<readonly BackupRecord[] | undefined> {
    if (index < this.index) {
      await this.#iterator.return?.();
      this.#iterator = this.#blocks[Symbol.asyncIterator]();
      this.index = -1;
    }
    for (; this.index < index; this.index++) {
      this.#current = (await this.#iterator.next()).value;
      if (this.#signal.aborted) throw definite('ABORTED', 'interrupted');
    }
    return this.#current?.records;
  }

  /** The parts of the collection that starts in this block. */
  async *partsFrom(first: number, onPart: () => void): AsyncGenerator<Uint8Array> {
    for (let index = first; ; index++) {
      const [record] = (await this.recordsAt(index)) ?? [];
      if (record?.part === undefined) throw new UsageError('the backup ends within a collection');
      yield encodeValue(record.value);
      onPart();
      if (record.part.isLast) return;
    }
  }
}
