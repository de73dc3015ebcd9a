/** Bit operations. Bit 0 is the most significant bit of the first byte, and bits past the end are 0. */

import { spend } from '../base/work-meter.js';
import { requireInteger } from './fields.js';
import type { KeyEvent } from './key-events.js';
import type { KeyState } from './key-view.js';
import type { Exists, StringOperation } from './operation-type.js';
import { EMPTY, GET_RANGE, grownCopy, type Range, rangeWithin } from './strings.js';

type Bit = { readonly bit: number };
/** A range of bytes, or of bits. */
export type BitRange = Range & { readonly inBits: boolean };

const BITS_PER_STEP = 16;
const CHUNK_BITS = 8192;

/** The result is the previous bit. */
export const SET_BIT: StringOperation<{ readonly offset: number } & Bit, Bit> = {
  access: 'write',
  events: bitEvents,
  featureLevel: 2,
  parse: (body) => ({ offset: requireInteger(body, 'offset', 0), bit: requireInteger(body, 'bit', 0, 1) }),
  apply({ offset, bit }, found) {
    const value = grownCopy(found, Math.floor(offset / 8) + 1);
    const previous = bitAt(value, offset);
    writeBit(value, offset, bit === 1);
    return { next: { value, expiryMs: found.expiryMs }, result: { bit: previous } };
  },
};

export const GET_BIT: StringOperation<{ readonly offset: number }, Exists & Bit> = {
  access: 'read',
  featureLevel: 2,
  parse: (body) => ({ offset: requireInteger(body, 'offset', 0) }),
  apply: ({ offset }, { value }) => ({
    result: { exists: value !== undefined, bit: bitAt(value ?? EMPTY, offset) },
  }),
};

/** Counts the set bits in a range. */
export const COUNT_BITS: StringOperation<BitRange, Exists & { readonly count: number }> = {
  access: 'read',
  featureLevel: 2,
  parse: (body, nowMs) => ({ ...GET_RANGE.parse(body, nowMs), inBits: body.inBits === true }),
  apply(range, found) {
    const { value = EMPTY } = found;
    const unit = range.inBits ? 1 : 8;
    const [from, to] = rangeWithin(range, (value.length * 8) / unit);
    return { result: { exists: found.value !== undefined, count: countBits(value, from * unit, to * unit) } };
  },
};

/**
 * The offset of the first bit in a range that equals `bit`, or −1. An absent key is all zeros, and so is what follows the
 * value if the range is open-ended.
 */
export const FIND_BIT: StringOperation<
  BitRange & Bit & { readonly isOpenEnded: boolean },
  Exists & { readonly offset: number }
> = {
  access: 'read',
  featureLevel: 5,
  parse: (body, nowMs) => ({
    ...COUNT_BITS.parse(body, nowMs),
    bit: requireInteger(body, 'bit', 0, 1),
    isOpenEnded: body.isOpenEnded === true,
  }),
  apply({ first, last, inBits, bit, isOpenEnded }, { value }) {
    if (value === undefined) return { result: { exists: false, offset: bit === 1 ? -1 : 0 } };
    const unit = inBits ? 1 : 8;
    const length = (value.length * 8) / unit;
    // Unlike BITCOUNT, Redis's BITPOS clamps both ends before it compares them.
    const [from, to] = rangeWithin({ first: first < 0 ? Math.max(0, length + first) : first, last }, length);
    const offset = findBit(value, bit, from * unit, to * unit);
    const isFound = offset < to * unit || (from < to && bit === 0 && isOpenEnded);
    return { result: { exists: true, offset: isFound ? offset : -1 } };
  },
};

export function writeBit(value: Uint8Array, offset: number, isSet: boolean): void {
  const at = Math.floor(offset / 8);
  const mask = 0x80 >>> (offset % 8);
  value[at] = isSet ? value[at]! | mask : value[at]! & ~mask;
}

function bitAt(value: Uint8Array, offset: number): number {
  return ((value[Math.floor(offset / 8)] ?? 0) >>> (7 - (offset % 8))) & 1;
}

/** The first offset in [from, to) that holds `bit`; at least `to` if there is none. */
function findBit(value: Uint8Array, bit: number, from: number, to: number): number {
  const skipped = bit === 1 ? 0 : 0xff;
  let at = from;
  // The bit may come early, so each chunk is paid for when it is reached.
  for (let end = at; at >= end && at < to; ) {
    end = Math.min(to, at + CHUNK_BITS);
    spend((end - at) / BITS_PER_STEP);
    while (at < end && bitAt(value, at) !== bit) at += at % 8 === 0 && value[at / 8] === skipped ? 8 : 1;
  }
  return at;
}

/** The set bits in [from, to). */
function countBits(value: Uint8Array, from: number, to: number): number {
  spend((to - from) / BITS_PER_STEP);
  let count = 0;
  for (let at = from; at < to; ) {
    const inByte = at % 8;
    const width = Math.min(8 - inByte, to - at);
    const bits = (value[(at - inByte) / 8]! >>> (8 - inByte - width)) & ((1 << width) - 1);
    count += BITS_IN_BYTE[bits]!;
    at += width;
  }
  return count;
}

const BITS_IN_BYTE = Uint8Array.from({ length: 256 }, (_, byte) => {
  let count = 0;
  for (let rest = byte; rest > 0; rest >>>= 1) count += rest & 1;
  return count;
});

/** As in Redis, a write that changes no bit has no event. */
export function bitEvents(_args: unknown, { value }: KeyState, next: KeyState): readonly KeyEvent[] {
  return value instanceof Uint8Array && Buffer.compare(value, next.value as Uint8Array) === 0
    ? []
    : ['setbit'];
}
