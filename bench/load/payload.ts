/**
 * Generates keys and values without allocating: one key buffer that is rewritten per request, and a pool of values.
 *
 * Computing a key is cheaper than the cache miss of fetching a prebuilt one. Values are random, so that a storage engine cannot
 * compress them, and begin with the index of their key, so that every response to a get can be checked.
 */
import { SeededRandom } from '../../src/base/seeded-random.ts';
import { VALUE_BODY_BYTES_MIN } from '../../src/wire/client-messages.ts';
import type { Frame } from '../../src/wire/frame.ts';

/** `key:`, `sum:` of a counter or `lim:` of a rate limit, and the index as 12 hexadecimal digits. */
export const KEY_BYTES = 16;

/** Values shorter than this cannot carry the index of their key and are checked by their size only. */
export const STAMP_BYTES = 4;

const POOL_VALUES_MAX = 256;
const POOL_BYTES_MAX = 16 * 1024 * 1024;
const KEY_PREFIX = 'key:0000'; // The index is a u32: the upper four digits never change.
const COUNTER_PREFIX = 'sum:0000';
const LIMIT_PREFIX = 'lim:0000';
const DIGIT_ZERO = 48;
const DIGIT_A = 97 - 10;

export class Payload {
  readonly valueBytes: number;
  readonly #key = new Uint8Array(KEY_BYTES);
  readonly #counter = new Uint8Array(KEY_BYTES);
  readonly #limit = new Uint8Array(KEY_BYTES);
  readonly #values: Uint8Array[] = [];

  /** @param valuesMax the number of distinct values. A small pool suits the CPU's cache, but compresses well. */
  constructor(valueBytes: number, seed: number, valuesMax = POOL_VALUES_MAX) {
    this.valueBytes = valueBytes;
    new TextEncoder().encodeInto(KEY_PREFIX, this.#key);
    new TextEncoder().encodeInto(COUNTER_PREFIX, this.#counter);
    new TextEncoder().encodeInto(LIMIT_PREFIX, this.#limit);
    const random = new SeededRandom(seed);
    const count = Math.max(1, Math.min(valuesMax, Math.floor(POOL_BYTES_MAX / Math.max(1, valueBytes))));
    for (let i = 0; i < count; i++) {
      this.#values.push(new Uint8Array(valueBytes).map(() => random.u32() & 0xff));
    }
  }

  /** The key with this index, in a buffer that the next call reuses. */
  key(index: number): Uint8Array {
    return withIndex(this.#key, index);
  }

  /** As {@link key}, for a counter. */
  counter(index: number): Uint8Array {
    return withIndex(this.#counter, index);
  }

  /** As {@link key}, for a rate limiter's counter, which expires. */
  limit(index: number): Uint8Array {
    return withIndex(this.#limit, index);
  }

  /** The value of the key with this index, in a buffer that a later call reuses. */
  value(index: number): Uint8Array {
    const value = this.#values[index % this.#values.length]!;
    if (value.length < STAMP_BYTES) return value;
    value[0] = index >>> 24;
    value[1] = index >>> 16;
    value[2] = index >>> 8;
    value[3] = index;
    return value;
  }

  /** Checks a VALUE frame against its key. Returns an error code, or undefined if it is correct. */
  problemOf(frame: Frame, index: number): string | undefined {
    if (frame.bodyLength !== VALUE_BODY_BYTES_MIN + this.valueBytes) return 'WRONG_SIZE';
    if (this.valueBytes < STAMP_BYTES) return undefined;
    return frame.view.getUint32(frame.bodyStart + VALUE_BODY_BYTES_MIN) === index ? undefined : 'WRONG_VALUE';
  }

  /** As {@link problemOf}, for a value as the client library gives it. */
  problemOfValue(value: Uint8Array | null, index: number): string | undefined {
    return value === null ? 'ABSENT' : this.problemWithin(value, 0, value.length, index);
  }

  /** As {@link problemOf}, for `length` bytes from `start` on. */
  problemWithin(bytes: Uint8Array, start: number, length: number, index: number): string | undefined {
    if (length !== this.valueBytes) return 'WRONG_SIZE';
    if (length < STAMP_BYTES) return undefined;
    const upper = (bytes[start]! << 24) | (bytes[start + 1]! << 16);
    const stamp = (upper | (bytes[start + 2]! << 8) | bytes[start + 3]!) >>> 0;
    return stamp === index ? undefined : 'WRONG_VALUE';
  }
}

/** The index of the key at offset `start`. */
export function indexOfKey(bytes: Uint8Array, start: number): number {
  let index = 0;
  for (let at = start + KEY_PREFIX.length; at < start + KEY_BYTES; at++)
    index = index * 16 + bytes[at]! - (bytes[at]! < DIGIT_A ? DIGIT_ZERO : DIGIT_A);
  return index;
}

function withIndex(key: Uint8Array, index: number): Uint8Array {
  let rest = index;
  for (let at = KEY_BYTES - 1; at >= KEY_PREFIX.length; at--) {
    const digit = rest & 15;
    key[at] = digit + (digit < 10 ? DIGIT_ZERO : DIGIT_A);
    rest >>>= 4;
  }
  return key;
}
