/**
 * SCAN cursors. A cursor is a position in key hash order: the top 52 bits of a hash.
 *
 * Redis cursors are numbers, and some clients store them as doubles, so a storage key cannot serve as one. A hash
 * position is valid on every node and never expires. Each slot is a contiguous range of positions. 0 marks both the
 * start and the end of a scan.
 */
import { SLOT_COUNT } from './slot.ts';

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

/** A key's *tag* is the 16 bits of its hash that follow those of its slot. A range of tags is a *part* of the slot. */
export const TAG_COUNT = 2 ** 16;
const TAG_SIZE = SLOT_SIZE / TAG_COUNT;

/** The keys of a slot whose tags are from `from` up to `to`. */
export interface SlotPart {
  readonly slot: number;
  readonly from: number;
  readonly to: number;
}

export function tagOf(hashHi: number): number {
  return (hashHi >>> 4) & (TAG_COUNT - 1);
}

export function isInPart({ slot, from, to }: SlotPart, keySlot: number, tag: number): boolean {
  return keySlot === slot && tag >= from && tag < to;
}

/** The part that begins with the position's tag, and covers about this share of its slot. */
export function partAt(position: number, share: number): SlotPart {
  const from = Math.floor((position % SLOT_SIZE) / TAG_SIZE);
  const to = from + Math.ceil(share * TAG_COUNT);
  // A small rest is not worth a call.
  return { slot: slotAt(position), from, to: to + (to - from) / 4 >= TAG_COUNT ? TAG_COUNT : to };
}

/** The position after a part; 0 after the last one. */
export function positionAfter({ slot, to }: SlotPart): number {
  return (slotPosition(slot) + to * TAG_SIZE) % END;
}
