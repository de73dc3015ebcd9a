/**
 * Detects that LevelDB has lost fsynced writes, which it does not always report. Fsynced batches are counted twice:
 * each batch stores the count in the database, and after the fsync the count is written to a marker file. A database
 * whose count is below the marker's has lost its tail.
 *
 *     u32 crc of the rest · u64 fsynced batches · u8 whether the last open found a loss
 *
 * The marker is written before the batch's callback but is not fsynced. It survives a process crash, and a power loss
 * usually sets it back by a few seconds. It is never ahead of the database, so neither event is mistaken for
 * corruption. Only one batch may be in flight.
 */
import { readU64, viewOf, writeU64 } from '../../base/bytes.js';
import { crc32 } from '../../base/crc32.js';
import type { Directory, StoredFile } from '../../ports/directory.js';
import type { EngineBatch } from '../../ports/storage-engine.js';
import { SYNCED_KEY } from '../keyspace.js';

/** LevelDB ignores files whose names it does not recognize. */
export const FSYNC_MARKER_FILE = 'synced';
const COUNT_AT = 4;
const LOSS_AT = 12;
const BYTES = 13;

export class LevelFsyncMarker {
  readonly #file: StoredFile;
  readonly #bytes = new Uint8Array(BYTES);
  readonly #value = new Uint8Array(8);
  #count = 0;
  /** Whether this open, or the previous one, found writes missing. */
  hasLoss = false;

  private constructor(file: StoredFile) {
    this.#file = file;
  }

  /** @param stored the value of {@link SYNCED_KEY}, which is absent if only older releases have written the store. */
  static async open(directory: Directory, stored: Uint8Array | undefined): Promise<LevelFsyncMarker> {
    const marker = new LevelFsyncMarker(await directory.open(FSYNC_MARKER_FILE));
    try {
      await marker.#compare(stored?.length === 8 ? readU64(viewOf(stored), 0) : 0);
    } catch (error) {
      marker.close();
      throw error;
    }
    return marker;
  }

  /** Counts a batch that is about to be written with an fsync. */
  count(batch: Pick<EngineBatch, 'put'>): void {
    writeU64(viewOf(this.#value), 0, ++this.#count);
    batch.put(SYNCED_KEY, this.#value);
  }

  /** Updates the marker after that batch is durable. */
  confirm(): Promise<void> {
    writeU64(viewOf(this.#bytes), COUNT_AT, this.#count);
    viewOf(this.#bytes).setUint32(0, crc32(this.#bytes.subarray(COUNT_AT)));
    return new Promise((resolve, reject) =>
      this.#file.write(this.#bytes, 0, BYTES, 0, (error) =>
        error === undefined ? resolve() : reject(error),
      ),
    );
  }

  close(): void {
    this.#file.close();
  }

  async #compare(stored: number): Promise<void> {
    const bytes = new Uint8Array(BYTES);
    await this.#file.read(bytes, 0);
    const isValid = viewOf(bytes).getUint32(0) === crc32(bytes.subarray(COUNT_AT));
    const confirmed = isValid ? readU64(viewOf(bytes), COUNT_AT) : 0;
    const isBehind = stored < confirmed;
    this.hasLoss = isBehind || (isValid && bytes[LOSS_AT] === 1);
    this.#count = Math.max(stored, confirmed);
    // Persist the loss: the next batch evens out the counts, and this process may die before it has recorded the loss.
    this.#bytes[LOSS_AT] = isBehind ? 1 : 0;
    await this.confirm();
  }
}
