/**
 * SCAN cursors. A cursor is a position in key hash order: the top 52 bits of a hash.
 *
 * Redis cursors are numbers, and some clients store them as doubles, so a storage key cannot serve as one. A hash
 * position is valid on every node and never expires. Each slot is a contiguous range of positions. 0 marks both the
 * start and the end of a scan.
 */
import { SLOT_COUNT } from './slot.js';

/** The number of bits taken from the lower half of the hash. */
const LOW_BITS = 20;
const SLOT_SIZE = 2 ** 40;
const END = SLOT_COUNT * SLOT_SIZE;

export function slotPosition(slot: number): number {
  return slot * SLOT_SIZE;
}

export function slotAt(position: number): number {
  return Math.floor(position / SLOT_SIZE);
}

export function keyPosition(hashHi: number, hashLo: number): number {
  return hashHi * 2 ** LOW_BITS + (hashLo >>> (32 - LOW_BITS));
}

/**
 * Returns a cursor's position, or undefined if it is invalid. An empty cursor is the start, and large values are
 * clamped to the end.
 */
export function parseCursor(text: string): number | undefined {
  if (text === '') return 0;
  if (!/^\d{1,20}$/.test(text) || BigInt(text) >= 2n ** 64n) return undefined;
  return Math.min(Number(text), END);
}

export function isPastEnd(position: number): boolean {
  return position >= END;
}
