/** Keys that fill a few slots as densely as those of a large node. xxHash64 is invertible for an input of 8 bytes. */
import { SLOT_COUNT } from '../../src/ring/slot.ts';

const PRIMES = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
] as const;
const [P1, P2, P3, P4, P5] = PRIMES;
const [INVERSE_1, INVERSE_2, INVERSE_3] = [inverse(P1), inverse(P2), inverse(P3)];
const SLOT_BITS = BigInt(Math.log2(SLOT_COUNT));
/** Higher first bytes begin the system's keys and those of other databases. */
const FIRST_BYTE_MAX = 0x7f;

/** @returns latin1 strings. */
export function denseKeys(slot: number, count: number): string[] {
  const keys: string[] = [];
  for (let i = 1n; keys.length < count; i++) {
    const key = keyWithHash((BigInt(slot) << (64n - SLOT_BITS)) | (u64(i * P1) >> SLOT_BITS));
    if (key[0]! > 0 && key[0]! <= FIRST_BYTE_MAX) keys.push(key.toString('latin1'));
  }
  return keys;
}

function keyWithHash(hash: bigint): Buffer {
  let x = u64((hash ^ (hash >> 32n)) * INVERSE_3);
  x = u64((x ^ (x >> 29n) ^ (x >> 58n)) * INVERSE_2);
  x = rotateRight(u64(((x ^ (x >> 33n)) - P4) * INVERSE_1), 27n) ^ (P5 + 8n);
  const key = Buffer.alloc(8);
  key.writeBigUInt64LE(u64(rotateRight(u64(x * INVERSE_1), 31n) * INVERSE_2));
  return key;
}

/** Modulo 2^64, by Newton's method, which doubles the correct bits in each step. */
function inverse(odd: bigint): bigint {
  let x = odd;
  for (let step = 0; step < 6; step++) x = u64(x * (2n - odd * x));
  return x;
}

function rotateRight(x: bigint, bits: bigint): bigint {
  return u64((x >> bits) | (x << (64n - bits)));
}

function u64(x: bigint): bigint {
  return BigInt.asUintN(64, x);
}
