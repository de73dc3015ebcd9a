/**
 * YCSB's mapping from items to records: the absolute FNV-1a hash of the item's eight little-endian bytes, modulo the number of
 * records (its `Utils.fnvhash64`). The hash is kept in two halves, because a BigInt would cost more than the rest of an operation.
 */

const OFFSET_HIGH = 0xcbf29ce4;
const OFFSET_LOW = 0x84222325;
/** The prime is 2^40 + this. */
const PRIME_LOW = 0x1b3;
const HALF = 2 ** 32;

/**
 * The record, from 0, that stands for an item.
 * @param item a safe integer, not negative.
 * @param records at most 2^32.
 */
export function scatter(item: number, records: number): number {
  let high = OFFSET_HIGH;
  let low = OFFSET_LOW;
  let bytes = item >>> 0;
  for (let i = 0; i < 8; i++) {
    if (i === 4) bytes = Math.floor(item / HALF);
    const mixed = (low ^ (bytes & 0xff)) >>> 0;
    bytes >>>= 8;
    const product = mixed * PRIME_LOW;
    high = (Math.imul(high, PRIME_LOW) + Math.floor(product / HALF) + (mixed << 8)) >>> 0;
    low = product >>> 0;
  }
  if (high >= HALF / 2) {
    low = -low >>> 0;
    high = (~high + (low === 0 ? 1 : 0)) >>> 0;
  }
  return remainder(high, low, records);
}

/** In steps of 16 bits, so that every number is exact. */
function remainder(high: number, low: number, divisor: number): number {
  const upper = ((high % divisor) * 0x10000 + (low >>> 16)) % divisor;
  return (upper * 0x10000 + (low & 0xffff)) % divisor;
}
