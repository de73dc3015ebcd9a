/**
 * The 64-bit hash that represents a key in the in-memory index: HalfSipHash-1-3 (Aumasson and Bernstein), keyed with a
 * per-store secret so that clients cannot construct collisions. Colliding keys must also share a group (12 bits or
 * more), so a store of 5 million keys has a collision with a probability of one in six billion.
 *
 * It hashes whole words, because a log entry already stores the key zero-padded to words.
 */

export class KeyHash {
  readonly #k0: number;
  readonly #k1: number;
  /** The two halves of the last hash. */
  a = 0;
  b = 0;

  constructor(k0: number, k1: number) {
    this.#k0 = k0 | 0;
    this.#k1 = k1 | 0;
  }

  /** Hashes the key of `length` bytes that begins at word `start`; the result is in {@link a} and {@link b}. */
  of(words: Int32Array, start: number, length: number): void {
    let v0 = this.#k0;
    let v1 = this.#k1 ^ 0xee;
    let v2 = this.#k0 ^ 0x6c796765;
    let v3 = this.#k1 ^ 0x74656462;
    const end = start + ((length + 3) >>> 2);
    // The words, then the length.
    for (let i = start; i <= end; i++) {
      const word = i < end ? words[i]! : length;
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
      v0 ^= word;
    }
    v2 ^= 0xee;
    // Three rounds for each half of the result. One loop for all rounds takes almost twice as long.
    for (let round = 1; round <= 6; round++) {
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
      if (round === 3) {
        this.a = v1 ^ v3;
        v1 ^= 0xdd;
      }
    }
    this.b = v1 ^ v3;
  }
}
