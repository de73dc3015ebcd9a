/**
 * Hashes keys and names with xxHash64, seed 0 (Yann Collet, https://xxhash.com). Short inputs use `short-hash.ts`, and
 * longer ones WebAssembly.
 *
 * BigInt arithmetic is slow, so callers get the hash as two unsigned 32-bit halves. Key placement depends on the hash,
 * so the function must never change.
 */

import xxhash, { type XXHashAPI } from 'xxhash-wasm';
import { IS_LITTLE_ENDIAN } from '../base/bytes.ts';
import { SHORT_BYTES_MAX, ShortHash } from './short-hash.ts';

const encoder = new TextEncoder();

// Indexes of the two halves of a 64-bit integer in memory.
const HIGH = IS_LITTLE_ENDIAN ? 1 : 0;
const LOW = 1 - HIGH;

let wasm: Promise<XXHashAPI> | undefined;

/**
 * Stores the last hash in {@link hi} and {@link lo}, to avoid an allocation per hash. Read both before other code can
 * use this hasher. A caller that awaits in between needs its own instance.
 */
export class KeyHasher {
  /** The upper 32 bits of the last hash, unsigned. */
  hi = 0;
  /** The lower 32 bits of the last hash, unsigned. */
  lo = 0;

  readonly #h64Raw: (bytes: Uint8Array) => bigint;
  // A store and two loads split the BigInt in a few nanoseconds. Shifting and masking it takes about 80 ns more.
  readonly #whole = new BigUint64Array(1);
  readonly #halves = new Uint32Array(this.#whole.buffer);

  readonly #short: ShortHash | undefined;

  /**
   * @param h64Raw computes xxHash64 with seed 0. {@link loadKeyHasher} supplies the real implementation.
   * @param short a faster equivalent for short inputs. Without it, `h64Raw` hashes all inputs.
   */
  constructor(h64Raw: (bytes: Uint8Array) => bigint, short?: ShortHash) {
    this.#h64Raw = h64Raw;
    this.#short = short;
  }

  /** Sets {@link hi} and {@link lo} to the hash of `bytes`. */
  hash(bytes: Uint8Array): void {
    this.hashRange(bytes, 0, bytes.length);
  }

  /** Like {@link hash}, for `length` bytes at `start`. */
  hashRange(bytes: Uint8Array, start: number, length: number): void {
    const short = this.#short;
    if (short !== undefined && length <= SHORT_BYTES_MAX) {
      short.hash(bytes, start, length);
      this.hi = short.hi >>> 0;
      this.lo = short.lo >>> 0;
      return;
    }
    this.#whole[0] = this.#h64Raw(bytes.subarray(start, start + length));
    this.hi = this.#halves[HIGH]!;
    this.lo = this.#halves[LOW]!;
  }

  /** The low 32 bits of the hash of the UTF-8 of `text`, unsigned. Sets {@link hi} and {@link lo} as well. */
  hash32(text: string): number {
    this.hash(encoder.encode(text));
    return this.lo;
  }
}

/**
 * Creates a hasher. All hashers share one WebAssembly instance, which is compiled on the first call.
 *
 * @throws WebAssembly.CompileError or RangeError if the process cannot compile or allocate the module.
 */
export async function loadKeyHasher(): Promise<KeyHasher> {
  wasm ??= xxhash();
  const { h64Raw } = await wasm;
  return new KeyHasher(h64Raw, new ShortHash());
}
