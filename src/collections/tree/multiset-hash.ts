/** A 64-bit hash of strings that ignores their order: the sum of their seeded hashes. It is not cryptographic. */
export class MultisetHash {
  readonly #seed: number;
  #high = 0;
  #low = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  add(text: string): void {
    let high = mix(this.#seed);
    let low = mix(~this.#seed ^ text.length);
    for (let i = 0; i < text.length; i++) {
      high = mix(high ^ text.charCodeAt(i));
      low = mix(low + high);
    }
    this.#high = (this.#high + high) | 0;
    this.#low = (this.#low + low) | 0;
  }

  equals(other: MultisetHash): boolean {
    return this.#high === other.#high && this.#low === other.#low;
  }
}

/** The finalizer of MurmurHash3. */
function mix(word: number): number {
  const a = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35);
  return b ^ (b >>> 16);
}
