/** Maps an element to its register and rank. The hash is Redis's: MurmurHash64A, here on 32-bit halves, because BigInt is slow. */
import { spend } from '../../base/work-meter.ts';

const INDEX_BITS = 14;
export const REGISTERS = 2 ** INDEX_BITS;
export const RANK_MAX = 64 - INDEX_BITS + 1;

const SEED = 0xadc83b19;
const FACTOR_HIGH = 0xc6a4a793;
const FACTOR_LOW = 0x5bd1e995;
/** A shift by 47 bits moves the high half into the low one. */
const SHIFT = 47 - 32;
const HASH_STEPS = 15;

class Word {
  high = 0;
  low = 0;

  /** Little-endian. Bytes past the end count as 0. */
  load(bytes: Uint8Array, start: number): this {
    this.high = this.low = 0;
    for (let i = Math.min(bytes.length, start + 8) - 1; i >= start; i--) {
      this.high = (this.high << 8) | (this.low >>> 24);
      this.low = (this.low << 8) | bytes[i]!;
    }
    return this;
  }

  xor({ high, low }: Word): this {
    this.high ^= high;
    this.low ^= low;
    return this;
  }

  multiply(): this {
    const { high, low } = this;
    // Each partial product has at most 47 bits, so it is exact.
    const carry = ((low >>> 16) * FACTOR_LOW + Math.floor(((low & 0xffff) * FACTOR_LOW) / 2 ** 16)) / 2 ** 16;
    this.high = (Math.floor(carry) + Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH)) | 0;
    this.low = Math.imul(low, FACTOR_LOW);
    return this;
  }

  fold(): this {
    this.low ^= this.high >>> SHIFT;
    return this;
  }
}

/** The low bits of the hash choose the register. The rank is the position of the lowest set bit among the others, from 1. */
export function registerOf(element: Uint8Array): [index: number, rank: number] {
  spend(HASH_STEPS + element.length / 2);
  const [hash, block] = [new Word(), new Word()];
  hash.low = element.length;
  hash.multiply().low ^= SEED;
  for (let at = 0; at < element.length; at += 8) {
    block.load(element, at);
    if (at + 8 <= element.length) block.multiply().fold().multiply();
    hash.xor(block).multiply();
  }
  const { high, low } = hash.fold().multiply().fold();
  const rest = low & -REGISTERS;
  const lowestBit = rest === 0 ? 32 + trailingZeros(high) : trailingZeros(rest);
  return [low & (REGISTERS - 1), lowestBit - INDEX_BITS + 1];
}

function trailingZeros(word: number): number {
  return 32 - Math.clz32(~word & (word - 1));
}
