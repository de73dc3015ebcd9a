/** A set of key numbers (`ring/key-ref.ts`) that only grows. It takes at most 32 bytes for each, and no work of the garbage collector. */

const SLOTS_MIN = 16;

export class KeyNumbers {
  size = 0;
  /** Open addressing. A slot holds a number plus one, or 0. */
  #slots = new Float64Array(SLOTS_MIN);

  has(keyNumber: number): boolean {
    return this.#slots[this.#indexOf(keyNumber + 1)] !== 0;
  }

  add(keyNumber: number): void {
    if (this.has(keyNumber)) return;
    if (2 * ++this.size > this.#slots.length) {
      const old = this.#slots;
      this.#slots = new Float64Array(2 * old.length);
      for (const entry of old) if (entry !== 0) this.#put(entry);
    }
    this.#put(keyNumber + 1);
  }

  #put(entry: number): void {
    this.#slots[this.#indexOf(entry)] = entry;
  }

  /** The slot that holds the entry, or the free one where it belongs. */
  #indexOf(entry: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let index = entry & mask;
    while (slots[index] !== 0 && slots[index] !== entry) index = (index + 1) & mask;
    return index;
  }
}
