/**
 * The record cache: one {@link CacheRing}, or many once it has outgrown that. The top bits of a key's hash choose its ring. A ring is small
 * enough to double its index, or to be emptied, without a stall.
 */
import { CacheRing, type CacheRingOptions, type RecordVisitor } from './cache-ring.ts';

const RING_BYTES = 64 * 1024 * 1024;
const RING_BITS_MAX = 10;
/** Each takes a few milliseconds to empty. */
const EMPTIED_RINGS_MAX = 4;
const PREFETCH_MAX = 128;

export interface RecordCacheOptions extends CacheRingOptions {
  /** The most that {@link RecordCache.resize} may ask for; `bytes` by default. */
  readonly bytesMax?: number | undefined;
  /** The cache has outgrown its first ring, and has lost all but the queued records. */
  readonly onOutgrown?: (() => void) | undefined;
}

export class RecordCache {
  readonly bytesMax: number;
  readonly #options: RecordCacheOptions;
  readonly #ringBytes: number;
  #rings: CacheRing[];
  /** Of the hash's top bits, as many choose the ring. */
  #mask = 0;
  readonly #positions = new Int32Array(PREFETCH_MAX);
  /** Keeps the compiler from eliminating the reads in {@link prefetch}. */
  prefetchSink = 0;

  constructor(options: RecordCacheOptions) {
    this.#options = options;
    this.bytesMax = Math.min(Math.max(options.bytes, options.bytesMax ?? 0), RING_BYTES * 2 ** RING_BITS_MAX);
    this.#ringBytes = Math.min(this.bytesMax, RING_BYTES);
    this.#rings = [this.#newRing()];
    this.resize(options.bytes, 0);
  }

  /** The ring of the keys with this low half of the hash. Valid until the next {@link resize}. */
  ringOf(hashLo: number): CacheRing {
    return this.#rings[(hashLo >>> (32 - RING_BITS_MAX)) & this.#mask]!;
  }

  /** The number of cached records. */
  get count(): number {
    return this.#rings.reduce((sum, ring) => sum + ring.count, 0);
  }

  /** The size that the rings may reach. */
  get limitBytes(): number {
    return this.#rings.reduce((sum, ring) => sum + ring.limitBytes, 0);
  }

  get residentBytes(): number {
    return this.#rings.reduce((sum, ring) => sum + ring.residentBytes, 0);
  }

  /**
   * Evicts all but the queued records of a ring that must shrink, and of the first ring when the cache outgrows it. A large cache takes
   * several calls to shrink.
   */
  resize(wantedBytes: number, committedSeq: number): void {
    const bytes = Math.min(wantedBytes, this.bytesMax);
    if (bytes > this.#ringBytes * this.#rings.length) this.#addRings(committedSeq);
    const ringBytes = bytes / this.#rings.length;
    let emptied = 0;
    for (const ring of this.#rings)
      if (ring.residentBytes <= ringBytes || emptied++ < EMPTIED_RINGS_MAX)
        ring.resize(ringBytes, committedSeq);
  }

  /** Adds all rings at once, because each change of their number empties the cache. Only the parts that are written become resident. */
  #addRings(committedSeq: number): void {
    const first = this.#rings[0]!;
    const count = 2 ** Math.ceil(Math.log2(this.bytesMax / RING_BYTES));
    this.#rings = Array.from({ length: count }, () => this.#newRing());
    this.#mask = count - 1;
    first.handOver(committedSeq, (hashLo) => this.ringOf(hashLo));
    this.#options.onOutgrown?.();
  }

  #newRing(): CacheRing {
    return new CacheRing({ ...this.#options, bytes: this.#ringBytes });
  }

  /**
   * Loads the entries that are about to be looked up into the CPU's cache, as {@link CacheRing.prefetch} does.
   * @param hashes low halves of key hashes. Those from `from` to `to` are used, at most 128.
   */
  prefetch(hashes: Int32Array, from: number, to: number): void {
    const positions = this.#positions;
    // The shorter a loop, the more misses overlap, so a single ring runs the loops itself.
    if (this.#mask === 0) {
      this.prefetchSink = this.#rings[0]!.prefetch(hashes, from, to, positions);
      return;
    }
    let sum = 0;
    for (let i = from; i < to; i++) sum ^= this.ringOf(hashes[i]!).prefetchSlot(hashes[i]!);
    for (let i = from; i < to; i++) positions[i - from] = this.ringOf(hashes[i]!).guess(hashes[i]!);
    for (let i = from; i < to; i++) sum ^= this.ringOf(hashes[i]!).prefetchEntry(positions[i - from]!);
    this.prefetchSink = sum;
  }

  clear(): void {
    for (const ring of this.#rings) ring.clear();
  }

  /** See {@link CacheRing.forEachRecord}. */
  forEachRecord(visit: RecordVisitor): void {
    for (const ring of this.#rings) ring.forEachRecord(visit);
  }

  /** See {@link CacheRing.forEachKey}. */
  forEachKey(
    visit: (key: Uint8Array, hashHi: number, hashLo: number) => void,
    isWanted: (hashHi: number) => boolean,
  ): void {
    for (const ring of this.#rings) ring.forEachKey(visit, isWanted);
  }
}
