/** Bit operations. Bit 0 is the most significant bit of the first byte, and bits past the end are 0. */

import { spend } from '../base/work-meter.ts';
import type { Body } from '../wire/body.ts';
import { requireInteger } from './fields.ts';
import { eventsOfChange } from './key-events.ts';
import type { KeyState } from './key-view.ts';
import type { Exists, OperationType, Outcome } from './operation-type.ts';
import { editString, readString, type StringEditor, type StringReader } from './string-value.ts';
import { GET_RANGE, type Range, rangeWithin } from './strings.ts';

type Bit = { readonly bit: number };
/** A range of bytes, or of bits. */
export type BitRange = Range & { readonly inBits: boolean };

const BITS_PER_STEP = 16;
const CHUNK_BITS = 8192;
const SEARCH_GROWTH = 8;

/** The result is the previous bit. */
const SET_BIT: OperationType<{ readonly offset: number } & Bit, Bit> = {
  command: { name: 'setbit', category: 'bitmap' },
  access: 'write',
  grows: true,
  parse: (body) => ({ offset: requireInteger(body, 'offset', 0), bit: requireInteger(body, 'bit', 0, 1) }),
  apply({ offset, bit }, found, _nowMs, listsEvents) {
    const at = Math.floor(offset / 8);
    return editBits(found, at + 1, listsEvents, (string, onWrite) => {
      const byte = string.read(at, at + 1);
      const previous = bitAt(byte, offset % 8);
      onWrite(previous !== bit);
      writeBit(byte, offset % 8, bit === 1);
      string.write(at, byte);
      return { bit: previous };
    });
  },
};

const GET_BIT: OperationType<{ readonly offset: number }, Exists & Bit> = {
  command: { name: 'getbit', category: 'bitmap', isFast: true },
  access: 'read',
  parse: (body) => ({ offset: requireInteger(body, 'offset', 0) }),
  apply({ offset }, found) {
    const at = Math.floor(offset / 8);
    const bit = bitAt(readString(found).read(at, at + 1), offset % 8);
    return { result: { exists: found.value !== undefined, bit } };
  },
};

/** Counts the set bits in a range. */
const COUNT_BITS: OperationType<BitRange, Exists & { readonly count: number }> = {
  command: { name: 'bitcount', category: 'bitmap' },
  access: 'read',
  parse: (body, nowMs) => ({ ...GET_RANGE.parse(body, nowMs), inBits: body.inBits === true }),
  apply(range, found) {
    const [string, unit] = [readString(found), range.inBits ? 1 : 8];
    const [from, to] = rangeWithin(range, (string.length * 8) / unit).map((end) => end * unit) as [
      number,
      number,
    ];
    const { bytes, start } = bitsOf(string, from, to);
    return {
      result: { exists: found.value !== undefined, count: countBits(bytes, from - start, to - start) },
    };
  },
};

/**
 * The offset of the first bit in a range that equals `bit`, or −1. An absent key is all zeros, and so is what follows the
 * value if the range is open-ended.
 */
const FIND_BIT: OperationType<
  BitRange & Bit & { readonly isOpenEnded: boolean },
  Exists & { readonly offset: number }
> = {
  command: { name: 'bitpos', category: 'bitmap' },
  access: 'read',
  parse: (body, nowMs) => ({
    ...COUNT_BITS.parse(body, nowMs),
    bit: requireInteger(body, 'bit', 0, 1),
    isOpenEnded: body.isOpenEnded === true,
  }),
  apply({ first, last, inBits, bit, isOpenEnded }, found) {
    if (found.value === undefined) return { result: { exists: false, offset: bit === 1 ? -1 : 0 } };
    const [string, unit] = [readString(found), inBits ? 1 : 8];
    const length = (string.length * 8) / unit;
    // Unlike BITCOUNT, Redis's BITPOS clamps both ends before it compares them.
    const [from, to] = rangeWithin({ first: first < 0 ? Math.max(0, length + first) : first, last }, length);
    const offset = searchBit(string, bit, from * unit, to * unit);
    const isFound = offset < to * unit || (from < to && bit === 0 && isOpenEnded);
    return { result: { exists: true, offset: isFound ? offset : -1 } };
  },
};

export const BIT_OPERATIONS = {
  setBit: SET_BIT,
  getBit: GET_BIT,
  countBits: COUNT_BITS,
  findBit: FIND_BIT,
};

/** Reports a write, and whether it changes a bit. */
export type OnWrite = (differs: boolean) => void;

/**
 * {@link editString} with the event of the bit operations. As in Redis, a write has it if it changes a bit or the string grows, even if a
 * later write undoes the change. The padding alone has none.
 */
export function editBits<Result extends Body>(
  found: KeyState,
  lengthMin: number,
  listsEvents: boolean | undefined,
  edit: (string: StringEditor, onWrite: OnWrite) => Result,
): Outcome<Result> {
  const grows = (found.value?.length ?? 0) < lengthMin;
  let hasChanged = false;
  const outcome = editString(found, lengthMin, (string) =>
    edit(string, (differs) => {
      hasChanged ||= differs || grows;
    }),
  );
  if (!listsEvents) return outcome;
  return { ...outcome, events: eventsOfChange(found, outcome.next, hasChanged ? ['setbit'] : []) };
}

/** The bytes that hold the bits in [from, to), and the offset of their first bit. */
export function bitsOf(string: StringReader, from: number, to: number): { bytes: Uint8Array; start: number } {
  const first = Math.floor(from / 8);
  return { bytes: string.read(first, Math.ceil(to / 8)), start: first * 8 };
}

export function writeBit(value: Uint8Array, offset: number, isSet: boolean): void {
  const at = Math.floor(offset / 8);
  const mask = 0x80 >>> (offset % 8);
  value[at] = isSet ? value[at]! | mask : value[at]! & ~mask;
}

function bitAt(value: Uint8Array, offset: number): number {
  return ((value[Math.floor(offset / 8)] ?? 0) >>> (7 - (offset % 8))) & 1;
}

/** {@link findBit} in growing parts, so that an early bit needs few pages, and a late one few rounds of loading. */
function searchBit(string: StringReader, bit: number, from: number, to: number): number {
  for (let [at, size] = [from, CHUNK_BITS]; at < to; at += size, size *= SEARCH_GROWTH) {
    const end = Math.min(to, at + size);
    const { bytes, start } = bitsOf(string, at, end);
    const offset = start + findBit(bytes, bit, at - start, end - start);
    if (offset < end) return offset;
  }
  return to;
}

/** The first offset in [from, to) that holds `bit`; at least `to` if there is none. */
function findBit(value: Uint8Array, bit: number, from: number, to: number): number {
  const skipped = bit === 1 ? 0 : 0xff;
  let at = from;
  // The bit may come early, so each chunk is paid for when it is reached.
  for (let end = at; at >= end && at < to;) {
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
  for (let at = from; at < to;) {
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
