/** A 64-bit hash of strings that ignores their order: the sum of their seeded hashes. It is not cryptographic. */
export class MultisetHash {
  readonly #seed: number;
  #high = 0;
  #low = 0;
  #count = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Whether the amounts of each string cancel out. */
  get areZero(): boolean {
    return this.#count === 0 && this.#high === 0 && this.#low === 0;
  }

  add(text: string, amount: number): void {
    let high = mix(this.#seed);
    let low = mix(~this.#seed ^ text.length);
    for (let i = 0; i < text.length; i++) {
      high = mix(high ^ text.charCodeAt(i));
      low = mix(low + high);
    }
    this.#high = (this.#high + Math.imul(high, amount)) | 0;
    this.#low = (this.#low + Math.imul(low, amount)) | 0;
    this.#count += amount;
  }
}

/** The finalizer of MurmurHash3. */
function mix(word: number): number {
  const a = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const b = Math.imul(a ^ (a >>> 13), 0xc2b2ae35);
  return b ^ (b >>> 16);
}
