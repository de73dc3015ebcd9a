/**
 * One ring of the record cache, or the cache of pages. It keeps records outside the JavaScript heap. The garbage collector never sees
 * them, and lookups and inserts allocate nothing.
 *
 * The arena is a ring buffer that appends at its head and evicts at its tail. An entry that has had a hit gets a second
 * chance: it moves to the head instead of being evicted (FIFO with reinsertion; Yang et al., "FIFO queues are all you
 * need for cache eviction", SOSP 2023). A record of the same size is replaced in place.
 *
 * Records still queued for the log are never evicted, because reads must see them and the engine does not have them
 * yet. If that leaves no room, `put` fails and the caller keeps the record. For a large record only the header is
 * cached, which gives its version.
 *
 * The ring may use only the start of the arena. Pages that it has never reached cost no memory, and those that it has
 * are freed by moving to a new arena.
 *
 * Entries are 8-byte aligned and use native byte order, since they never leave the process:
 *
 *     u32 total length | flags · u32 hash hi · u32 hash lo · u32 key length · f64 seq · u32 record length · key ·
 *     record
 */

import {
  type ByteSlice,
  copyBetween,
  copyRange,
  equalInLoop,
  equalLongRanges,
  KEY_LOOP_BYTES_MAX,
} from '../../base/bytes.ts';
import { discardBuffer, returnableBuffer } from '../../base/returnable-memory.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { RECORD_PREFIX_BYTES, recordNodeIn, recordTimeIn } from '../../version/record.ts';
import { isSharedVersion } from '../../version/version.ts';
import { HashIndex } from '../tables/hash-index.ts';

export interface CacheRingOptions {
  /** Size of the arena, or 0 for no cache. At most 2 GiB are used. The operating system commits the memory on first use. */
  readonly bytes: number;
  /** Only the header of a larger record is cached. Default: 1/64 of the arena, at most 64 KiB. */
  readonly recordBytesMax?: number | undefined;
  /** Receives each record, or header, that has to make room for another. It is in the log. Valid only during the call. */
  readonly onEvict?: ((key: KeyRef, bytes: Uint8Array, start: number) => void) | undefined;
}

// Offsets of an entry's u32 fields, in words.
const HASH_HI = 1;
const HASH_LO = 2;
const KEY_LENGTH = 3;
const RECORD_LENGTH = 6;
/** Offset of the sequence number, in f64s. */
const SEQ = 2;
const HEADER_BYTES = 28;

// Entry lengths are multiples of 8, which leaves the low bits for flags.
/** Clear for a removed entry, and for padding at the end of the arena. */
const LIVE = 1;
/** The entry has had a hit, so it moves to the head when the tail reaches it. */
const REFERENCED = 2;
/** Only the record's header is cached. */
const HEADER_ONLY = 4;
const LENGTH_MASK = ~7;
/** Words per CPU cache line. */
const LINE_WORDS = 16;

const RECORD_BYTES_MAX = 64 * 1024;
const ARENA_BYTES_MAX = 2 ** 31 - 8;
/** Second chances per put. Bounds the cost of a put when every entry is referenced. */
const CHANCES_MAX = 8;
/** Queued records that one put may move before it fails. */
const QUEUED_MOVES_MAX = 128;

/** Both arrays are valid only during the call. */
export type RecordVisitor = (key: Uint8Array, record: Uint8Array, seq: number, isHeaderOnly: boolean) => void;

export class CacheRing {
  /** The arena. {@link resize} may replace it. */
  bytes: Uint8Array;
  /** A view of the arena. */
  view: DataView;
  #words: Uint32Array;
  #doubles: Float64Array;
  /** Size of the arena. */
  readonly bytesMax: number;
  /** Size of the ring. */
  #capacity: number;
  /** Above the capacity while the ring waits to grow, which it cannot do while it is wrapped. */
  #limit: number;
  /** The furthest that the head had come when it last moved back. */
  #reached = 0;
  readonly #recordBytesMax: number;
  readonly #onEvict: CacheRingOptions['onEvict'];
  readonly #evictedKey = new KeyRef();
  /** Maps the low half of a key's hash to the entry's offset / 8. */
  readonly #index = new HashIndex();
  /** Where the next entry is written. */
  #head = 0;
  /** The oldest entry. */
  #tail = 0;
  /** Bytes from tail to head. Distinguishes a full ring from an empty one. */
  #used = 0;
  #chancesLeft = 0;
  #queuedMovesLeft = 0;
  // The last `find` and its result. A `put` of the same key that follows directly skips the lookup.
  #lastKey: Uint8Array | undefined;
  #lastStart = 0;
  #lastHashLo = 0;
  #lastHashHi = 0;
  #lastHandle = -1;
  /** The entry that the last successful {@link put} wrote. Valid as long as a handle from {@link find}. */
  written = -1;

  constructor(options: CacheRingOptions) {
    this.bytesMax = Math.min(options.bytes, ARENA_BYTES_MAX) & LENGTH_MASK;
    this.#capacity = this.bytesMax;
    this.#limit = this.bytesMax;
    this.#onEvict = options.onEvict;
    this.#recordBytesMax =
      options.recordBytesMax ?? Math.min(Math.floor(options.bytes / 64), RECORD_BYTES_MAX);
    [this.bytes, this.view, this.#words, this.#doubles] = newArena(this.bytesMax);
  }

  /** Number of cached records. */
  get count(): number {
    return this.#index.count;
  }

  /** The size that the ring may reach. */
  get limitBytes(): number {
    return this.#limit;
  }

  /** The part of the arena that has been written. */
  get residentBytes(): number {
    return Math.max(this.#reached, this.#head);
  }

  /**
   * Changes the size of the ring, up to {@link bytesMax}. Below {@link residentBytes}, it evicts all but the queued
   * records, because copying the others would need more memory first. It stays large enough for the queued ones.
   */
  resize(bytes: number, committedSeq: number): void {
    const limit = Math.min(bytes, this.bytesMax) & LENGTH_MASK;
    if (limit < this.residentBytes) this.#keepQueued(committedSeq);
    // A ring that ends at its head would have to wrap it.
    const isCutAtHead = this.#head > 0 && limit <= this.#head;
    this.#limit = isCutAtHead ? Math.min(this.#head + 8, this.bytesMax) : limit;
    if (this.#used === 0 || this.#tail < this.#head) this.#capacity = this.#limit;
    else this.#limit = Math.max(this.#limit, this.#capacity);
  }

  /** Moves the queued records to a new arena, and frees the old one. */
  #keepQueued(committedSeq: number): void {
    const queued = this.#queuedEntries(committedSeq);
    const old = this.bytes.buffer as ArrayBuffer;
    [this.bytes, this.view, this.#words, this.#doubles] = newArena(this.bytesMax);
    this.clear();
    this.#reached = 0;
    this.#capacity = this.bytesMax;
    for (const entry of queued) this.#adopt(entry);
    discardBuffer(old);
  }

  /** Passes the queued records to new rings, each as large as this one. The ring must not be used afterwards. */
  handOver(committedSeq: number, ringOf: (hashLo: number) => CacheRing): void {
    for (const entry of this.#queuedEntries(committedSeq))
      ringOf(this.#words[(entry.byteOffset >>> 2) + HASH_LO]!).#adopt(entry);
  }

  #queuedEntries(committedSeq: number): Uint8Array[] {
    const queued: Uint8Array[] = [];
    this.#forEachEntry((handle, length) => {
      if (this.seq(handle) > committedSeq) queued.push(this.bytes.subarray(handle, handle + length));
    });
    return queued;
  }

  #adopt(entry: Uint8Array): void {
    const handle = this.#append(entry.length);
    this.bytes.set(entry, handle);
    this.#index.insert(this.#words[(handle >>> 2) + HASH_LO]!, handle >>> 3);
  }

  /**
   * The entry of a key, or −1.
   * @returns a handle, valid until the next `put`, `remove`, `resize` or `clear`.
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
   * Call this before a {@link put} whose key was looked up elsewhere. A put recognizes the key of the last {@link find} by its
   * position and hash, but a reused buffer may now hold another key with that hash.
   */
  forgetLastFind(): void {
    this.#lastKey = undefined;
  }

  /**
   * Finds an entry by key hash and version, or returns −1. The version must identify the key, so a shared one is never
   * found.
   * @returns a handle, as {@link find} does.
   */
  findVersion(hashHi: number, hashLo: number, time: number, node: number): number {
    if (isSharedVersion(node)) return -1;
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
    if (this.#words[(handle >>> 2) + HASH_HI] !== hashHi >>> 0) return false;
    const start = this.recordStart(handle);
    const { view } = this;
    return recordNodeIn(view, start) === node && recordTimeIn(view, start) === time;
  }

  /**
   * Reads a few words of the entries with these hashes. The reads of each loop are independent, so the CPU overlaps their cache misses.
   * @param positions scratch space. Returns a sum of the words.
   */
  prefetch(hashes: Int32Array, from: number, to: number, positions: Int32Array): number {
    const index = this.#index;
    const words = this.#words;
    let sum = 0;
    for (let i = from; i < to; i++) sum ^= index.prefetch(hashes[i]!);
    for (let i = from; i < to; i++) positions[i - from] = index.guess(hashes[i]!);
    for (let i = 0; i < to - from; i++) sum ^= entryWords(words, positions[i]!);
    return sum;
  }

  /** The first step of {@link prefetch}, for one key. */
  prefetchSlot(hashLo: number): number {
    return this.#index.prefetch(hashLo);
  }

  /** The second step: the position of an entry with this hash, or 0. */
  guess(hashLo: number): number {
    return this.#index.guess(hashLo);
  }

  /** The third step. */
  prefetchEntry(position: number): number {
    return entryWords(this.#words, position);
  }

  /** The batch number that was passed to {@link put}. */
  seq(handle: number): number {
    return this.#doubles[(handle >>> 3) + SEQ]!;
  }

  /** Where the record begins in {@link bytes}. */
  recordStart(handle: number): number {
    return handle + HEADER_BYTES + this.#words[(handle >>> 2) + KEY_LENGTH]!;
  }

  /** Whether the entry holds only the record's header and mark, without the value. */
  isHeaderOnly(handle: number): boolean {
    return (this.#words[handle >>> 2]! & HEADER_ONLY) !== 0;
  }

  recordLength(handle: number): number {
    return this.#words[(handle >>> 2) + RECORD_LENGTH]!;
  }

  /**
   * Caches a copy of the record, replacing the key's entry. The bytes must not point into this cache.
   *
   * The parameters are positional because an options object would be the only allocation on this path.
   * @param seq the batch in which the record is queued, or 0 if it was read from the engine.
   * @param committedSeq entries with a higher `seq` are not evicted.
   * @returns false if there is no room (the key then has no entry) or the record is too large (at most its header is
   *   cached).
   */
  put(
    hashHi: number,
    hashLo: number,
    key: Uint8Array,
    keyStart: number,
    keyLength: number,
    record: ByteSlice,
    seq: number,
    committedSeq: number,
  ): boolean {
    const recordLength = record.length;
    const isWhole = recordLength <= this.#recordBytesMax;
    const kept = isWhole ? recordLength : Math.min(recordLength, RECORD_PREFIX_BYTES);
    const length = (HEADER_BYTES + keyLength + kept + 7) & LENGTH_MASK;
    const isKnown =
      this.#lastKey === key &&
      this.#lastStart === keyStart &&
      this.#lastHashLo === hashLo &&
      this.#lastHashHi === hashHi;
    const existing = isKnown ? this.#lastHandle : this.#lookUp(hashHi, hashLo, key, keyStart, keyLength);
    this.#lastKey = undefined;
    if (existing >= 0 && (this.#words[existing >>> 2]! & LENGTH_MASK) === length) {
      // Only a lookup counts as a hit. Otherwise every overwrite of an uncached key would get a second chance.
      this.#words[existing >>> 2] =
        (this.#words[existing >>> 2]! & ~HEADER_ONLY) | (isWhole ? 0 : HEADER_ONLY);
      this.#writeRecord(existing, record, kept, seq);
      return isWhole;
    }
    if (existing >= 0) this.#drop(existing);
    if (!this.#makeRoom(length, committedSeq)) return false;
    const handle = this.#append(length);
    if (!isWhole) this.#words[handle >>> 2]! |= HEADER_ONLY;
    this.#writeKey(handle, hashHi, hashLo, key, keyStart, keyLength);
    this.#writeRecord(handle, record, kept, seq);
    this.#index.insert(hashLo, handle >>> 3);
    return isWhole;
  }

  /** Removes a key. Its space is reused once the tail has passed it. */
  remove(hashHi: number, hashLo: number, key: Uint8Array, keyStart: number, keyLength: number): void {
    this.#lastKey = undefined;
    const handle = this.#lookUp(hashHi, hashLo, key, keyStart, keyLength);
    if (handle >= 0) this.#drop(handle);
  }

  clear(): void {
    this.#lastKey = undefined;
    this.#index.clear();
    this.#used = 0;
    this.#rewind();
  }

  /** Restarts an empty ring at the start of the arena. */
  #rewind(): void {
    this.#reached = this.residentBytes;
    this.#head = 0;
    this.#tail = 0;
    this.#capacity = this.#limit;
  }

  /** Calls `visit` with a copy of each cached key whose hash is wanted. It passes over the whole ring. */
  forEachKey(
    visit: (key: Uint8Array, hashHi: number, hashLo: number) => void,
    isWanted: (hashHi: number) => boolean,
  ): void {
    this.#forEachEntry((handle) => {
      const word = handle >>> 2;
      if (!isWanted(this.#words[word + HASH_HI]!)) return;
      const start = handle + HEADER_BYTES;
      const key = this.bytes.slice(start, start + this.#words[word + KEY_LENGTH]!);
      visit(key, this.#words[word + HASH_HI]!, this.#words[word + HASH_LO]!);
    });
  }

  /** Visits every entry, without counting that as a use. */
  forEachRecord(visit: RecordVisitor): void {
    this.#forEachEntry((handle) => {
      const [keyStart, start] = [handle + HEADER_BYTES, this.recordStart(handle)];
      const key = this.bytes.subarray(keyStart, keyStart + this.#words[(handle >>> 2) + KEY_LENGTH]!);
      const record = this.bytes.subarray(start, start + this.recordLength(handle));
      visit(key, record, this.seq(handle), this.isHeaderOnly(handle));
    });
  }

  /** Visits the live entries, oldest first. */
  #forEachEntry(visit: (handle: number, length: number) => void): void {
    for (let at = this.#tail, left = this.#used; left > 0;) {
      const length = this.#words[at >>> 2]! & LENGTH_MASK;
      if ((this.#words[at >>> 2]! & LIVE) !== 0) visit(at, length);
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
    if (keyLength > KEY_LOOP_BYTES_MAX) return equalLongRanges(bytes, start, key, keyStart, keyLength);
    return equalInLoop(bytes, start, key, keyStart, keyLength);
  }

  #drop(handle: number): void {
    const word = handle >>> 2;
    this.#index.delete(this.#words[word + HASH_LO]!, handle >>> 3);
    this.#words[word]! &= LENGTH_MASK;
  }

  #evict(handle: number): void {
    this.#drop(handle);
    if (this.#onEvict === undefined) return;
    const words = this.#words;
    const word = handle >>> 2;
    const key = this.#evictedKey;
    key.set(
      this.bytes,
      handle + HEADER_BYTES,
      words[word + KEY_LENGTH]!,
      words[word + HASH_HI]!,
      words[word + HASH_LO]!,
    );
    this.#onEvict(key, this.bytes, this.recordStart(handle));
  }

  /** Frees `length` contiguous bytes at the head. */
  #makeRoom(length: number, committedSeq: number): boolean {
    if (length > this.#capacity) return false;
    this.#chancesLeft = CHANCES_MAX;
    this.#queuedMovesLeft = QUEUED_MOVES_MAX;
    while (!this.#fits(length)) if (!this.#advanceTail(committedSeq)) return false;
    return true;
  }

  /** Whether `length` bytes are free at the head. Wraps the head to the start of the arena if they fit only there. */
  #fits(length: number): boolean {
    if (this.#used === 0) this.#rewind();
    const isWrapped = this.#head < this.#tail || this.#used === this.#capacity;
    if (isWrapped) return this.#tail - this.#head >= length;
    if (this.#capacity - this.#head >= length) return true;
    if (this.#tail < length) return false;
    this.#padToEnd();
    return true;
  }

  /** Evicts the oldest entry or moves it to the head. Returns false if it is queued and the move limit is reached. */
  #advanceTail(committedSeq: number): boolean {
    const tail = this.#tail;
    const flags = this.#words[tail >>> 2]!;
    const isQueued = (flags & LIVE) !== 0 && this.seq(tail) > committedSeq;
    if (isQueued && this.#queuedMovesLeft-- === 0) return false;
    const isMoving = isQueued || ((flags & REFERENCED) !== 0 && this.#chancesLeft-- > 0);
    if ((flags & LIVE) !== 0 && !isMoving) this.#evict(tail);
    const length = flags & LENGTH_MASK;
    this.#tail = tail + length === this.#capacity ? 0 : tail + length;
    this.#used -= length;
    // The ring is no longer wrapped, so it can grow.
    if (this.#tail === 0) this.#capacity = this.#limit;
    if (isMoving) this.#moveToHead(tail, flags);
    return true;
  }

  /** The tail has just passed the entry, so it fits at the head, although the two ranges may overlap. */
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
    this.#wrapHead();
  }

  #wrapHead(): void {
    this.#reached = this.#capacity;
    this.#head = 0;
  }

  #append(length: number): number {
    const handle = this.#head;
    this.#head = handle + length;
    if (this.#head === this.#capacity) this.#wrapHead();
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

  #writeRecord(handle: number, { view, start }: ByteSlice, length: number, seq: number): void {
    this.written = handle;
    this.#doubles[(handle >>> 3) + SEQ] = seq;
    this.#words[(handle >>> 2) + RECORD_LENGTH] = length;
    copyBetween(this.view, this.recordStart(handle), view, start, length);
  }
}

/** Key, version and a short value span three cache lines. */
function entryWords(words: Uint32Array, position: number): number {
  const word = position * 2;
  return words[word]! ^ words[word + LINE_WORDS]! ^ words[word + 2 * LINE_WORDS]!;
}

function newArena(bytes: number): [Uint8Array, DataView, Uint32Array, Float64Array] {
  const arena = returnableBuffer(bytes);
  return [
    new Uint8Array(arena, 0, bytes),
    new DataView(arena, 0, bytes),
    new Uint32Array(arena, 0, bytes / 4),
    new Float64Array(arena, 0, bytes / 8),
  ];
}
