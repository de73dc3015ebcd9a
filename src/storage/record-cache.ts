/**
 * The hot records of a node, outside the JavaScript heap: the garbage collector never sees them, and finding or putting
 * one allocates nothing.
 *
 * The arena is a ring that is written at its head and evicts at its tail. An entry that was found since it was written
 * gets a second chance: it moves to the head instead, once per finding (FIFO with reinsertion; Yang et al., "FIFO
 * queues are all you need for cache eviction", SOSP 2023). A record of the same size is replaced where it lies.
 *
 * Records that are still queued for the log exist nowhere else, and reads must see them: they are never evicted. When
 * there is no room without that, `put` refuses, and the caller keeps the record. Of a long record only its head stays, which
 * says what version it is.
 *
 * An entry, at a multiple of 8, in the machine's byte order since it never leaves the process:
 *
 *     u32 length of all of it | flags · u32 hash hi · u32 hash lo · u32 key length · f64 seq · u32 record length · key · record
 */

import { type BytesWithin, copyBetween, copyRange } from '../base/bytes.js';
import { assert } from '../base/errors.js';
import { RECORD_HEADER_BYTES_MAX, recordNode, recordTime } from '../version/record.js';
import { HashIndex } from './hash-index.js';

export interface RecordCacheOptions {
  /** Size of the arena; 0 for no cache. The operating system gives memory only as it is first used. */
  readonly bytes: number;
  /** Of longer records only the head is taken; unless told 1/64 of the arena, at most 64 KiB. */
  readonly recordBytesMax?: number;
}

// Offsets of an entry's u32 fields, in words.
const HASH_HI = 1;
const HASH_LO = 2;
const KEY_LENGTH = 3;
const RECORD_LENGTH = 6;
/** Offset of the sequence number, in f64s. */
const SEQ = 2;
const HEADER_BYTES = 28;

// Entries are multiples of 8 long, which leaves the low bits of the length for flags.
/** Clear: the entry was removed, or pads the end of the arena. */
const LIVE = 1;
/** Found since it was written: it moves to the head when the tail comes by. */
const REFERENCED = 2;
/** Only the first bytes of the record are here. */
const HEAD = 4;
const LENGTH_MASK = ~7;
/** Of a line of the processor's cache. */
const LINE_WORDS = 16;

/** Entries that are touched together. */
export const TOUCHED_MAX = 128;

const RECORD_BYTES_MAX = 64 * 1024;
const ARENA_BYTES_MAX = 2 ** 31 - 8;
/** Second chances that one put may grant, so that no put pays for all entries having been found. */
const CHANCES_MAX = 8;
/** Queued records that one put may move out of its way before it refuses. */
const QUEUED_MOVES_MAX = 128;

export class RecordCache {
  /** The arena. */
  readonly bytes: Uint8Array;
  /** The same bytes. */
  readonly view: DataView;
  readonly #words: Uint32Array;
  readonly #doubles: Float64Array;
  readonly #capacity: number;
  readonly #recordBytesMax: number;
  /** From the low half of the hash to the entry's offset / 8. */
  readonly #index = new HashIndex();
  /** Where the next entry is written. */
  #head = 0;
  /** The oldest entry. */
  #tail = 0;
  /** Bytes from tail to head, which tells a full ring from an empty one. */
  #used = 0;
  readonly #touched = new Int32Array(TOUCHED_MAX);
  /** Only so that the reads of {@link touch} are not left out. */
  touchedSum = 0;
  #chancesLeft = 0;
  #queuedMovesLeft = 0;
  // What the last `find` looked for and found: a `put` of the same key that follows at once needs no second look.
  #lastKey: Uint8Array | undefined;
  #lastStart = 0;
  #lastHashLo = 0;
  #lastHashHi = 0;
  #lastHandle = -1;

  constructor(options: RecordCacheOptions) {
    assert(options.bytes <= ARENA_BYTES_MAX, `a record cache of ${options.bytes} bytes`);
    this.#capacity = Math.floor(options.bytes / 8) * 8;
    this.#recordBytesMax =
      options.recordBytesMax ?? Math.min(Math.floor(options.bytes / 64), RECORD_BYTES_MAX);
    const arena = new ArrayBuffer(this.#capacity);
    this.bytes = new Uint8Array(arena);
    this.view = new DataView(arena);
    this.#words = new Uint32Array(arena);
    this.#doubles = new Float64Array(arena);
  }

  /** Records held. */
  get count(): number {
    return this.#index.count;
  }

  /**
   * The entry of a key, or −1.
   * @returns a handle, valid until the next `put`, `remove` or `clear`.
   */
  find(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): number {
    const handle = this.#lookUp(hashHi, hashLo, key, keyStart, keyLength);
    if (handle >= 0) this.#words[handle >>> 2]! |= REFERENCED;
    this.#lastKey = key;
    this.#lastStart = keyStart;
    this.#lastHashLo = hashLo;
    this.#lastHashHi = hashHi;
    this.#lastHandle = handle;
    return handle;
  }

  /**
   * The entry of one version, of a key with this hash, or −1. The key itself need not be known: no version is given twice.
   * @returns a handle, as {@link find} does.
   */
  findVersion(hashHi: number, hashLo: number, time: number, node: number): number {
    const index = this.#index;
    for (let slot = index.first(hashLo); slot >= 0; slot = index.next(slot, hashLo)) {
      const handle = index.positionAt(slot) * 8;
      if (!this.#isVersion(handle, hashHi, time, node)) continue;
      this.#words[handle >>> 2]! |= REFERENCED;
      return handle;
    }
    return -1;
  }

  #isVersion(handle: number, hashHi: number, time: number, node: number): boolean {
    if (this.#words[(handle >>> 2) + HASH_HI] !== hashHi >>> 0 || this.recordLength(handle) === 0)
      return false;
    const start = this.recordStart(handle);
    const { bytes } = this;
    return recordNode(bytes, start) === node && recordTime(bytes, start) === time;
  }

  /**
   * Reads a word of each entry that is about to be looked up. The reads do not depend on each other, so that the processor waits
   * for memory once and not once for each.
   * @param hashes low halves, of which those from `from` to `to` count: at most {@link TOUCHED_MAX}.
   */
  touch(hashes: Int32Array, from: number, to: number): void {
    const words = this.#words;
    let sum = 0;
    for (let i = from; i < to; i++) this.#touched[i - from] = this.#index.guess(hashes[i]!);
    for (let i = 0; i < to - from; i++) {
      const word = this.#touched[i]! * 2;
      // Key, version and a short value lie in three lines.
      sum ^= words[word]! ^ words[word + LINE_WORDS]! ^ words[word + 2 * LINE_WORDS]!;
    }
    this.touchedSum = sum;
  }

  /** The sequence number that was given with the record. */
  seq(handle: number): number {
    return this.#doubles[(handle >>> 3) + SEQ]!;
  }

  /** Where the record begins in {@link bytes}. */
  recordStart(handle: number): number {
    return handle + HEADER_BYTES + this.#words[(handle >>> 2) + KEY_LENGTH]!;
  }

  /** Whether the entry has only the first bytes of its record: all but the value. */
  isHead(handle: number): boolean {
    return (this.#words[handle >>> 2]! & HEAD) !== 0;
  }

  recordLength(handle: number): number {
    return this.#words[(handle >>> 2) + RECORD_LENGTH]!;
  }

  /**
   * Takes a copy of the record, in place of the one the key has. The bytes must not be this cache's own.
   *
   * Positional parameters, as in `find`: an options object for each record would be the only allocation here.
   * @param seq the batch that the record is queued in, or any committed one (0) when it comes from the log.
   * @param committedSeq entries with a higher `seq` are not evicted.
   * @returns false when there is no room: then the key has no entry; or when the record is too long: then it has the head at most.
   */
  put(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    record: BytesWithin,
    seq: number,
    committedSeq: number,
  ): boolean {
    const recordLength = record.length;
    const isWhole = recordLength <= this.#recordBytesMax;
    const kept = isWhole ? recordLength : Math.min(recordLength, RECORD_HEADER_BYTES_MAX);
    const length = (HEADER_BYTES + keyLength + kept + 7) & LENGTH_MASK;
    const isKnown =
      this.#lastKey === key &&
      this.#lastStart === keyStart &&
      this.#lastHashLo === hashLo &&
      this.#lastHashHi === hashHi;
    const existing = isKnown ? this.#lastHandle : this.#lookUp(hashHi, hashLo, key, keyStart, keyLength);
    this.#lastKey = undefined;
    if (existing >= 0 && (this.#words[existing >>> 2]! & LENGTH_MASK) === length) {
      this.#words[existing >>> 2] = length | LIVE | REFERENCED | (isWhole ? 0 : HEAD);
      this.#writeRecord(existing, record, kept, seq);
      return isWhole;
    }
    if (existing >= 0) this.#drop(existing);
    if (!this.#makeRoom(length, committedSeq)) return false;
    const handle = this.#append(length);
    if (!isWhole) this.#words[handle >>> 2]! |= HEAD;
    this.#writeKey(handle, hashHi, hashLo, key, keyStart, keyLength);
    this.#writeRecord(handle, record, kept, seq);
    this.#index.insert(hashLo, handle >>> 3);
    return isWhole;
  }

  /** Forgets a key. Its bytes are used again when the tail has passed them. */
  remove(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): void {
    this.#lastKey = undefined;
    const handle = this.#lookUp(hashHi, hashLo, key, keyStart, keyLength);
    if (handle >= 0) this.#drop(handle);
  }

  clear(): void {
    this.#lastKey = undefined;
    this.#index.clear();
    this.#head = 0;
    this.#tail = 0;
    this.#used = 0;
  }

  /** Calls `visit` with each key that has an entry, as a copy. It looks at all of them: some milliseconds for a full cache. */
  forEachKey(visit: (key: Uint8Array, hashHi: number, hashLo: number) => void): void {
    for (let at = this.#tail, left = this.#used; left > 0; ) {
      const word = at >>> 2;
      const length = this.#words[word]! & LENGTH_MASK;
      if ((this.#words[word]! & LIVE) !== 0) {
        const start = at + HEADER_BYTES;
        const key = this.bytes.slice(start, start + this.#words[word + KEY_LENGTH]!);
        visit(key, this.#words[word + HASH_HI]!, this.#words[word + HASH_LO]!);
      }
      left -= length;
      at = at + length === this.#capacity ? 0 : at + length;
    }
  }

  #lookUp(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): number {
    const index = this.#index;
    for (let slot = index.first(hashLo); slot >= 0; slot = index.next(slot, hashLo)) {
      const handle = index.positionAt(slot) * 8;
      if (this.#isKey(handle, hashHi, key, keyStart, keyLength)) return handle;
    }
    return -1;
  }

  #isKey(handle: number, hashHi: number, key: Uint8Array, keyStart: number, keyLength: number): boolean {
    const word = handle >>> 2;
    if (this.#words[word + HASH_HI] !== hashHi >>> 0 || this.#words[word + KEY_LENGTH] !== keyLength)
      return false;
    const bytes = this.bytes;
    const start = handle + HEADER_BYTES;
    for (let i = 0; i < keyLength; i++) if (bytes[start + i] !== key[keyStart + i]) return false;
    return true;
  }

  #drop(handle: number): void {
    const word = handle >>> 2;
    this.#index.delete(this.#words[word + HASH_LO]!, handle >>> 3);
    this.#words[word]! &= LENGTH_MASK;
  }

  /** Frees `length` bytes in one piece at the head. */
  #makeRoom(length: number, committedSeq: number): boolean {
    if (length > this.#capacity) return false;
    this.#chancesLeft = CHANCES_MAX;
    this.#queuedMovesLeft = QUEUED_MOVES_MAX;
    while (!this.#fits(length)) if (!this.#passTail(committedSeq)) return false;
    return true;
  }

  /** Whether `length` bytes are free at the head; goes round to the start of the arena if they are free there. */
  #fits(length: number): boolean {
    if (this.#used === 0) this.#head = this.#tail = 0;
    const isWrapped = this.#head < this.#tail || this.#used === this.#capacity;
    if (isWrapped) return this.#tail - this.#head >= length;
    if (this.#capacity - this.#head >= length) return true;
    if (this.#tail < length) return false;
    this.#padToEnd();
    return true;
  }

  /** Frees the oldest entry, or moves it to the head. False: it is queued, and enough of those have been moved. */
  #passTail(committedSeq: number): boolean {
    const tail = this.#tail;
    const flags = this.#words[tail >>> 2]!;
    const isQueued = (flags & LIVE) !== 0 && this.seq(tail) > committedSeq;
    if (isQueued && this.#queuedMovesLeft-- === 0) return false;
    const isMoving = isQueued || ((flags & REFERENCED) !== 0 && this.#chancesLeft-- > 0);
    if ((flags & LIVE) !== 0 && !isMoving) this.#drop(tail);
    const length = flags & LENGTH_MASK;
    this.#tail = tail + length === this.#capacity ? 0 : tail + length;
    this.#used -= length;
    if (isMoving) this.#moveToHead(tail, flags);
    return true;
  }

  /** The tail has just passed the entry, so there is room for it at the head, though perhaps overlapping itself. */
  #moveToHead(from: number, word: number): void {
    const length = word & LENGTH_MASK;
    if (this.#capacity - this.#head < length) this.#padToEnd();
    const to = this.#append(length);
    this.bytes.copyWithin(to, from, from + length);
    this.#words[to >>> 2] = word & ~REFERENCED;
    this.#index.move(this.#words[(to >>> 2) + HASH_LO]!, from >>> 3, to >>> 3);
  }

  /** Fills the end of the arena with an entry that is not live. */
  #padToEnd(): void {
    const length = this.#capacity - this.#head;
    this.#words[this.#head >>> 2] = length;
    this.#used += length;
    this.#head = 0;
  }

  #append(length: number): number {
    const handle = this.#head;
    this.#head = handle + length === this.#capacity ? 0 : handle + length;
    this.#used += length;
    this.#words[handle >>> 2] = length | LIVE;
    return handle;
  }

  #writeKey(
    handle: number,
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
  ): void {
    const word = handle >>> 2;
    this.#words[word + HASH_HI] = hashHi;
    this.#words[word + HASH_LO] = hashLo;
    this.#words[word + KEY_LENGTH] = keyLength;
    copyRange(this.bytes, handle + HEADER_BYTES, key, keyStart, keyLength);
  }

  #writeRecord(handle: number, { view, start }: BytesWithin, length: number, seq: number): void {
    this.#doubles[(handle >>> 3) + SEQ] = seq;
    this.#words[(handle >>> 2) + RECORD_LENGTH] = length;
    copyBetween(this.view, this.recordStart(handle), view, start, length);
  }
}
