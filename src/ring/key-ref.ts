/** Allocation-free ways to refer to a key. */

import { copyInLoop, copyOfRange, latin1 } from '../base/bytes.ts';
import { databaseOf } from '../base/databases.ts';
import type { KeyHasher } from './hash.ts';

/** The bits of a hash's upper half that {@link keyNumber} keeps. */
export const KEY_NUMBER_HI_MASK = 0x1fffff;

/** 53 bits of a key's hash as a safe integer, which is a cheaper map key than a string. Different keys may collide. */
export function keyNumber(hashHi: number, hashLo: number): number {
  return (hashHi & KEY_NUMBER_HI_MASK) * 4294967296 + (hashLo >>> 0);
}

const NO_BYTES = new Uint8Array(0);

/** A key within a buffer, with its hash. Callers reuse instances, so that requests do not allocate. */
export class KeyRef {
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  length = 0;
  hashHi = 0;
  hashLo = 0;

  set(bytes: Uint8Array, start: number, length: number, hashHi: number, hashLo: number): void {
    this.bytes = bytes;
    this.start = start;
    this.length = length;
    this.hashHi = hashHi;
    this.hashLo = hashLo;
  }

  /** A reference that owns its bytes. */
  copy(): KeyRef {
    const copy = new KeyRef();
    copy.set(copyOfRange(this.bytes, this.start, this.length), 0, this.length, this.hashHi, this.hashLo);
    return copy;
  }

  /** Copies a key into this reference's own buffer, which is reused while it is large enough. */
  copyFrom({ bytes, start, length, hashHi, hashLo }: KeyRef): void {
    const own = this.bytes.length >= length ? this.bytes : new Uint8Array(Math.max(64, length));
    copyInLoop(own, 0, bytes, start, length);
    this.set(own, 0, length, hashHi, hashLo);
  }

  equals({ bytes, start, length }: KeyRef): boolean {
    if (length !== this.length) return false;
    for (let i = 0; i < length; i++) if (this.bytes[this.start + i] !== bytes[start + i]) return false;
    return true;
  }

  /** The key as a Latin-1 string, for use in maps. */
  id(): string {
    return latin1(this.bytes, this.start, this.length);
  }

  /** The database of a stored key. */
  get database(): number {
    return databaseOf(this.bytes, this.start, this.length);
  }

  /** A view of the key. */
  key(): Uint8Array {
    return this.bytes.subarray(this.start, this.start + this.length);
  }
}

/** A new reference to a whole key. The bytes are not copied. */
export function hashedKey(hasher: KeyHasher, key: Uint8Array): KeyRef {
  const ref = new KeyRef();
  hasher.hash(key);
  ref.set(key, 0, key.length, hasher.hi, hasher.lo);
  return ref;
}
