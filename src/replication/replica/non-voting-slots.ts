/**
 * A set of slots on which this replica is non-voting, because it lost data or is taking them over. It cannot know what
 * was accepted or promised there, so its replies must not count towards a quorum. It still stores writes for them, so
 * that it does not fall further behind.
 */
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';

export type ReadonlySlots = Pick<NonVotingSlots, 'count' | 'has' | 'slots' | 'encode'>;

export class NonVotingSlots {
  readonly #bits = new Uint8Array(SLOT_COUNT / 8);
  #count = 0;

  get count(): number {
    return this.#count;
  }

  has(slot: number): boolean {
    return this.#count > 0 && (this.#bits[slot >>> 3]! & (1 << (slot & 7))) !== 0;
  }

  add(slot: number): void {
    if (this.has(slot)) return;
    this.#bits[slot >>> 3]! |= 1 << (slot & 7);
    this.#count++;
  }

  delete(slot: number): void {
    if (!this.has(slot)) return;
    this.#bits[slot >>> 3]! &= ~(1 << (slot & 7));
    this.#count--;
  }

  slots(): Slot[] {
    const found: Slot[] = [];
    for (let slot = 0; slot < SLOT_COUNT && found.length < this.#count; slot++) {
      if (this.has(slot)) found.push(slot as Slot);
    }
    return found;
  }

  /** The stored form: one bit per slot. */
  encode(): Uint8Array {
    return this.#bits.slice();
  }

  /** Loads the stored form. @returns false if it is malformed. */
  restore(stored: Uint8Array): boolean {
    if (stored.length !== this.#bits.length) return false;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if ((stored[slot >>> 3]! & (1 << (slot & 7))) !== 0) this.add(slot);
      else this.delete(slot);
    }
    return true;
  }
}
