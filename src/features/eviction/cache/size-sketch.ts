/**
 * The total size of a changing set of keys, in bounded memory. It holds each key with a chance in proportion to its size, so large keys
 * count exactly. The key's hash decides, so a write needs no knowledge of the value that it replaces.
 */
import type { KeyRef } from '../../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../../ring/slot.ts';

/** A full sketch doubles `stepBytes`, which drops about half of its entries. With the remaining half, the standard error is 1.1 %. */
const ENTRIES_MAX = 16_384;

type Hash = Pick<KeyRef, 'hashHi' | 'hashLo'>;

interface Entry extends Hash {
  readonly bytes: number;
  readonly expiryMs: number;
}

export class SizeSketch {
  bytes = 0;
  /** The sum of the squares of the terms of {@link bytes}. */
  squares = 0;
  /**
   * A key of at least this size is always held. A smaller key is held with the probability `bytes / stepBytes`, and then counts as
   * `stepBytes`.
   */
  stepBytes = 1;
  readonly #entries = new Map<number, Entry>();
  #counts: (slot: Slot) => boolean = () => true;

  takes({ hashLo }: Hash, bytes: number): boolean {
    return (hashLo >>> 0) * 2 ** -32 * this.stepBytes < bytes;
  }

  set(key: Hash, bytes: number, expiryMs: number): void {
    this.delete(key);
    if (!this.takes(key, bytes)) return;
    const entry = { hashHi: key.hashHi, hashLo: key.hashLo, bytes, expiryMs };
    this.#entries.set(idOf(key), entry);
    this.#add(entry, 1);
    while (this.#entries.size > ENTRIES_MAX) {
      this.stepBytes *= 2;
      this.refresh(0, this.#counts);
    }
  }

  delete(key: Hash): void {
    const entry = this.#entries.get(idOf(key));
    if (entry === undefined) return;
    this.#entries.delete(idOf(key));
    this.#add(entry, -1);
  }

  /** Drops the expired keys. @param counts the slots to add up. Its results must not change until the next call. */
  refresh(wallMs: number, counts: (slot: Slot) => boolean): void {
    this.#counts = counts;
    this.bytes = this.squares = 0;
    for (const entry of this.#entries.values()) {
      const isExpired = entry.expiryMs !== 0 && entry.expiryMs <= wallMs;
      if (isExpired || !this.takes(entry, entry.bytes)) this.#entries.delete(idOf(entry));
      else this.#add(entry, 1);
    }
  }

  #add({ hashHi, bytes }: Entry, sign: 1 | -1): void {
    if (!this.#counts(slotOf(hashHi))) return;
    const term = Math.max(bytes, this.stepBytes);
    this.bytes += sign * term;
    this.squares = Math.max(0, this.squares + sign * term * term);
  }
}

/** 53 bits of the hash. */
export function idOf({ hashHi, hashLo }: Hash): number {
  return (hashHi >>> 11) * 2 ** 32 + (hashLo >>> 0);
}
