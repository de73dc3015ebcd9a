/**
 * Caches pages by engine key, in an arena half the size of the record cache, plus what that leaves unused. The arena is separate, so that reading a page
 * never moves a record that a caller has just found. A node without pages never allocates it.
 */

import { type ByteSlice, u32At } from '../../base/bytes.ts';
import { PAGE_CACHE_SHARE } from '../../base/memory-plan.ts';
import type { Commits } from '../commit/group-committer.ts';
import { CacheRing } from '../records/cache-ring.ts';
import type { RecordCache } from '../records/record-cache.ts';

export class PageCache {
  /** The room that the record cache does not need, because most of the data is in pages. */
  extraBytes = 0;
  readonly #records: RecordCache;
  readonly #committer: Commits;
  #arena: CacheRing | undefined;
  #limitBytes = 0;

  constructor(records: RecordCache, committer: Commits) {
    this.#records = records;
    this.#committer = committer;
  }

  get bytes(): number {
    return this.#arena?.residentBytes ?? 0;
  }

  /** Returns a copy. */
  get(where: Uint8Array): Uint8Array | undefined {
    const arena = this.#arena;
    if (arena === undefined) return undefined;
    const handle = arena.find(0, hashOf(where), where, 0, where.length);
    if (handle < 0 || arena.isHeaderOnly(handle)) return undefined;
    return copyPage(arena.bytes, arena.recordStart(handle), arena.recordLength(handle));
  }

  /** Returns whether the page fits. If so, it stays at least until batch `seq` has committed. */
  put(where: Uint8Array, page: ByteSlice, seq = 0): boolean {
    this.#arena ??= new CacheRing({ bytes: this.#records.bytesMax });
    this.fit();
    const arena = this.#arena;
    const hash = hashOf(where);
    const handle = arena.find(0, hash, where, 0, where.length);
    const keptSeq = handle < 0 ? seq : Math.max(seq, arena.seq(handle));
    return arena.put(0, hash, where, 0, where.length, page, keptSeq, this.#committer.committedSeq);
  }

  /** Follows the record cache, which the memory monitor resizes. */
  fit(): void {
    const limitBytes = this.#records.limitBytes * PAGE_CACHE_SHARE + this.extraBytes;
    if (this.#arena === undefined || limitBytes === this.#limitBytes) return;
    this.#limitBytes = limitBytes;
    this.#arena.resize(limitBytes, this.#committer.committedSeq);
  }

  clear(): void {
    this.#arena?.clear();
  }
}

/** Copies into Node's buffer pool, because an ArrayBuffer for each page would cost more than the copy. */
export function copyPage(bytes: Uint8Array, start: number, length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  const copy = new Uint8Array(buffer, byteOffset, length);
  copy.set(bytes.subarray(start, start + length));
  return copy;
}

/** Pages with equal contents have the same CRC, so the serial counts too. */
function hashOf(where: Uint8Array): number {
  return (u32At(where, where.length - 4) ^ Math.imul(u32At(where, where.length - 8), 0x9e3779b1)) >>> 0;
}
