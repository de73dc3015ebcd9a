/**
 * Finds one key in the index, and reads its value on the main thread. The reader holds the entry that it last found, and
 * reads small entries into one reused buffer, because allocating a buffer and its views costs as much as the read.
 */

import { type ByteSlice, copyRange } from '../../base/bytes.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { DataFile } from './data-file.ts';
import { type IndexEntry, indexEntryAt } from './entry-reader.ts';
import type { KeyTable } from './key-table.ts';
import { fileAt, lengthAt, offsetAt } from './location.ts';
import {
  checkOf,
  entryLength,
  HEADER_WORDS,
  isValueIntact,
  keyLengthAt,
  valueLengthAt,
  valueStartAt,
} from './log-entry.ts';
import type { LogState } from './log-state.ts';

const BUFFER_BYTES = 32 * 1024;

export class KeyReader {
  readonly #state: LogState;
  /** The key of the last lookup, padded to words. */
  #key = new Int32Array(64);
  #keyBytes = new Uint8Array(this.#key.buffer);
  #keyLength = 0;
  /** Its place in the index. Valid until the index changes. */
  table: KeyTable | undefined;
  at = -1;
  /** Its index entry. Valid until the index changes. */
  readonly #entry = new Int32Array(4);
  readonly #words = new Int32Array(BUFFER_BYTES / 4);
  readonly #bytes = new Uint8Array(this.#words.buffer);
  readonly #value = new RecordRef().setWhole(this.#bytes);

  constructor(state: LogState) {
    this.#state = state;
  }

  /** Whether the key has an entry. If so, the other members refer to it. */
  find(key: Uint8Array): boolean {
    const { length } = key;
    if (length > this.#keyBytes.length) {
      this.#key = new Int32Array(((length + 3) >>> 2) * 2);
      this.#keyBytes = new Uint8Array(this.#key.buffer);
    }
    if (length > 0) this.#key[(length - 1) >>> 2] = 0;
    const bytes = this.#keyBytes;
    copyRange(bytes, 0, key, 0, length);
    this.#keyLength = length;
    const { hash, index } = this.#state;
    hash.of(this.#key, 0, length);
    const table = index.table(index.groupOf(bytes, 0, length));
    const at = table === undefined ? -1 : table.find(hash.a, hash.b);
    if (at < 0) return false;
    this.table = table;
    this.at = at;
    for (let i = 0; i < this.#entry.length; i++) this.#entry[i] = table!.words[at + i]!;
    return true;
  }

  indexEntry(): IndexEntry {
    return indexEntryAt(this.#entry, 0);
  }

  get entryBytes(): number {
    return 4 * lengthAt(this.#entry[3]!);
  }

  /**
   * Reads the value into memory of its own. Returns undefined if it is unreadable or corrupt.
   * @param ignoresName trusts the check word alone, which binds the entry to the key's hash and to its place in the log.
   */
  read(ignoresName = false): Uint8Array | undefined {
    // Small buffers come from a shared slab, aligned to 8 bytes.
    const { buffer, byteOffset, length } = Buffer.allocUnsafe(this.entryBytes);
    const words = new Int32Array(buffer, byteOffset, length / 4);
    if (!this.#fill(new Uint8Array(buffer, byteOffset, length))) return undefined;
    if (ignoresName) words.set(this.#key.subarray(0, (this.#keyLength + 3) >>> 2), HEADER_WORDS);
    if (!this.#isIntact(words)) return undefined;
    return new Uint8Array(buffer, byteOffset + valueStartAt(words, 0) * 4, valueLengthAt(words, 0));
  }

  /** The entry's bytes behind its key, located without trusting its header. */
  readUnverified(): Uint8Array | undefined {
    const bytes = new Uint8Array(this.entryBytes);
    return this.#fill(bytes) ? bytes.subarray(4 * (HEADER_WORDS + ((this.#keyLength + 3) >>> 2))) : undefined;
  }

  /** Like {@link read}, into the reused buffer; see {@link StorageEngine.borrow}. */
  borrow(mayBlock: boolean): ByteSlice | 'declined' | undefined {
    const { entryBytes } = this;
    if (entryBytes > BUFFER_BYTES) return 'declined';
    if (mayBlock) {
      if (!this.#fill(this.#bytes)) return undefined;
    } else if (!this.#file().file.tryRead(this.#bytes, 0, entryBytes, this.#offset() * 4)) return 'declined';
    if (!this.#isIntact(this.#words)) return undefined;
    this.#value.start = valueStartAt(this.#words, 0) * 4;
    this.#value.length = valueLengthAt(this.#words, 0);
    return this.#value;
  }

  #file(): DataFile {
    return this.#state.files.at(fileAt(this.#entry[2]!, this.#entry[3]!))!;
  }

  #offset(): number {
    return offsetAt(this.#entry[2]!);
  }

  /** Reads the log entry, blocking if necessary. Returns false if it is unreadable. */
  #fill(bytes: Uint8Array): boolean {
    const { file } = this.#file();
    try {
      return file.readSync(bytes, this.#offset() * 4, this.entryBytes) === this.entryBytes;
    } catch {
      return false;
    }
  }

  /** Whether `words` begins with the expected log entry. An earlier read may have left data behind it. */
  #isIntact(words: Int32Array): boolean {
    if (
      checkOf(this.#entry[0]!, words[2]!, words[3]!, this.#file().number, this.#offset()) !== words[1] ||
      keyLengthAt(words, 0) !== this.#keyLength ||
      entryLength(words, 0) * 4 > this.entryBytes
    )
      return false;
    const end = (this.#keyLength + 3) >>> 2;
    for (let i = 0; i < end; i++) if (words[HEADER_WORDS + i] !== this.#key[i]) return false;
    return isValueIntact(words, 0);
  }
}
