/** A 64-bit hash of bytes whose collisions clients cannot construct. Its secret key is drawn on first use, and never stored. */
import { copyRange } from '../base/bytes.ts';
import type { Random } from '../ports/random.ts';
import { KeyHash } from './log/key-hash.ts';

let words = new Int32Array(64);
let wordBytes = new Uint8Array(words.buffer);

export class SecretHash {
  readonly #random: Random;
  #hash: KeyHash | undefined;

  constructor(random: Random) {
    this.#random = random;
  }

  /** The result is valid until the next call. */
  of(bytes: Uint8Array, start: number, length: number): Pick<KeyHash, 'a' | 'b'> {
    if (length >= wordBytes.length) {
      words = new Int32Array(length >>> 1);
      wordBytes = new Uint8Array(words.buffer);
    }
    words[length >>> 2] = 0;
    copyRange(wordBytes, 0, bytes, start, length);
    this.#hash ??= new KeyHash(this.#random.u32(), this.#random.u32());
    this.#hash.of(words, 0, length);
    return this.#hash;
  }
}
