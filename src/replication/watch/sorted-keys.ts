/** A sorted set of keys, packed into two typed arrays. A key is a string with one character per byte. It holds less than 64 KiB. */
import { latin1 } from '../../base/bytes.js';
import { lowerBound } from '../../base/lower-bound.js';
import type { PrefixSet } from './prefix-set.js';

const OFFSET_BYTES = Uint16Array.BYTES_PER_ELEMENT;
const GROWTH = 1.125;
const NO_BYTES = new Uint8Array(0);
const NO_ENDS = new Uint16Array(0);

/** The memory that a key takes in the set. */
export function packedBytes(key: string): number {
  return key.length + OFFSET_BYTES;
}

export class SortedKeys {
  #bytes = NO_BYTES;
  /** The offset at which each key ends. */
  #ends = NO_ENDS;
  #count = 0;

  /** Fastest if the keys are sorted. */
  constructor(keys: readonly string[]) {
    this.#reserve(
      keys.length,
      keys.reduce((sum, key) => sum + key.length, 0),
      1,
    );
    for (const key of keys) {
      if (this.#count > 0 && this.#compare(this.#count - 1, key) >= 0) this.add(key);
      else this.#insert(this.#count, key);
    }
  }

  get size(): number {
    return this.#count;
  }

  /** Not counting spare capacity. */
  get bytes(): number {
    return this.#start(this.#count) + this.#count * OFFSET_BYTES;
  }

  add(key: string): void {
    const at = this.#lowerBound(key);
    if (at === this.#count || this.#compare(at, key) !== 0) this.#insert(at, key);
  }

  delete(key: string): void {
    const at = this.#lowerBound(key);
    if (at === this.#count || this.#compare(at, key) !== 0) return;
    this.#bytes.copyWithin(this.#start(at), this.#start(at + 1), this.#start(this.#count));
    this.#count--;
    for (let i = at; i < this.#count; i++) this.#ends[i] = this.#ends[i + 1]! - key.length;
  }

  /** The keys that start with one of the prefixes. It skips ahead in whichever of the two lists is behind. */
  under({ texts }: PrefixSet): string[] {
    const found: string[] = [];
    for (let next = 0, at = 0; next < texts.length && at < this.#count; ) {
      const prefix = texts[next]!;
      for (at = this.#lowerBound(prefix); at < this.#count; at++) {
        const key = latin1(this.#bytes, this.#start(at), this.#ends[at]! - this.#start(at));
        if (!key.startsWith(prefix)) {
          next = Math.max(next + 1, lowerBound(texts, key) - 1);
          break;
        }
        found.push(key);
      }
    }
    return found;
  }

  #insert(at: number, key: string): void {
    const start = this.#start(at);
    const end = this.#start(this.#count);
    this.#reserve(this.#count + 1, end + key.length, GROWTH);
    if (start < end) this.#bytes.copyWithin(start + key.length, start, end);
    for (let i = 0; i < key.length; i++) this.#bytes[start + i] = key.charCodeAt(i);
    for (let i = this.#count++; i > at; i--) this.#ends[i] = this.#ends[i - 1]! + key.length;
    this.#ends[at] = start + key.length;
  }

  #reserve(count: number, length: number, growth: number): void {
    if (length > this.#bytes.length) {
      const bytes = new Uint8Array(Math.ceil(length * growth));
      bytes.set(this.#bytes);
      this.#bytes = bytes;
    }
    if (count > this.#ends.length) {
      const ends = new Uint16Array(Math.ceil(count * growth));
      ends.set(this.#ends);
      this.#ends = ends;
    }
  }

  #start(at: number): number {
    return at === 0 ? 0 : this.#ends[at - 1]!;
  }

  #lowerBound(key: string): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(middle, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compare(at: number, key: string): number {
    const start = this.#start(at);
    const length = this.#ends[at]! - start;
    for (let i = 0; i < length && i < key.length; i++) {
      const order = this.#bytes[start + i]! - key.charCodeAt(i);
      if (order !== 0) return order;
    }
    return length - key.length;
  }
}
