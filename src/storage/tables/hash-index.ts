/**
 * An open-addressing index from 32-bit hashes to positions. Several positions may share a hash. It is a single
 * Int32Array of (hash, position + 1) pairs, so a probe stays in one cache line and never touches the indexed data.
 *
 * It uses linear probing, is at most half full, and doubles as it grows. Deletion shifts the rest of the run back
 * instead of leaving a tombstone (Knuth, TAOCP 3, §6.4, algorithm R), so lookups do not degrade over time.
 */
import { returnableWords } from '../../base/returnable-memory.ts';

const SLOTS_MIN = 64;

export class HashIndex {
  #pairs: Int32Array = new Int32Array(2 * SLOTS_MIN);
  #mask = SLOTS_MIN - 1;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Reads the hash's home slot, without a branch that depends on it. */
  prefetch(hash: number): number {
    return this.#pairs[2 * (hash & this.#mask)]!;
  }

  /** The first position with this hash, or 0 if there is none. */
  guess(hash: number): number {
    const slot = this.first(hash);
    return slot < 0 ? 0 : this.positionAt(slot);
  }

  /** The first slot that holds this hash, or −1. */
  first(hash: number): number {
    return this.#scan(hash & this.#mask, hash | 0);
  }

  /** The next slot after `slot` that holds this hash, or −1. */
  next(slot: number, hash: number): number {
    return this.#scan((slot + 1) & this.#mask, hash | 0);
  }

  positionAt(slot: number): number {
    return this.#pairs[2 * slot + 1]! - 1;
  }

  insert(hash: number, position: number): void {
    if (2 * (this.#count + 1) > this.#mask + 1) this.#grow();
    this.#count++;
    this.#place(hash | 0, position + 1);
  }

  /** Updates an entry whose position has changed. */
  move(hash: number, from: number, to: number): void {
    this.#pairs[2 * this.#slotOf(hash, from) + 1] = to + 1;
  }

  delete(hash: number, position: number): void {
    const pairs = this.#pairs;
    const mask = this.#mask;
    let hole = this.#slotOf(hash, position);
    for (let slot = (hole + 1) & mask; pairs[2 * slot + 1] !== 0; slot = (slot + 1) & mask) {
      const home = pairs[2 * slot]! & mask;
      // An entry whose home is after the hole must stay, or lookups would miss it.
      if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
      pairs[2 * hole] = pairs[2 * slot]!;
      pairs[2 * hole + 1] = pairs[2 * slot + 1]!;
      hole = slot;
    }
    pairs[2 * hole + 1] = 0;
    this.#count--;
  }

  clear(): void {
    this.#pairs = new Int32Array(2 * SLOTS_MIN);
    this.#mask = SLOTS_MIN - 1;
    this.#count = 0;
  }

  #scan(start: number, hash: number): number {
    const pairs = this.#pairs;
    for (let slot = start; pairs[2 * slot + 1] !== 0; slot = (slot + 1) & this.#mask) {
      if (pairs[2 * slot] === hash) return slot;
    }
    return -1;
  }

  /** The slot of an entry that is known to exist. */
  #slotOf(hash: number, position: number): number {
    let slot = hash & this.#mask;
    while (this.#pairs[2 * slot + 1] !== position + 1) slot = (slot + 1) & this.#mask;
    return slot;
  }

  #place(hash: number, entry: number): void {
    let slot = hash & this.#mask;
    while (this.#pairs[2 * slot + 1] !== 0) slot = (slot + 1) & this.#mask;
    this.#pairs[2 * slot] = hash;
    this.#pairs[2 * slot + 1] = entry;
  }

  #grow(): void {
    const old = this.#pairs;
    this.#pairs = returnableWords(2 * old.length);
    this.#mask = old.length - 1;
    for (let i = 0; i < old.length; i += 2) if (old[i + 1] !== 0) this.#place(old[i]!, old[i + 1]!);
  }
}
