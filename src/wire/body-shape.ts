/**
 * Validates a MessagePack body before it is decoded. The body must be exactly one value, nested at most {@link
 * DEPTH_MAX} deep, with at most {@link VALUES_MAX} values and no length field that exceeds the remaining bytes. The
 * decoder allocates whatever a length field claims, so without this check a few hostile bytes could request gigabytes.
 */
import { u32At } from '../base/bytes.ts';

/** The maximum nesting of arrays and maps. Quoral's own messages use five levels. */
export const DEPTH_MAX = 16;

/**
 * The maximum number of values at all depths, including map keys. An empty map takes one byte on the wire and about
 * sixty in memory, so the frame size alone does not bound the cost of decoding.
 */
export const VALUES_MAX = 1 << 20;

/** Payload sizes of the fixed-size types from 0xc0 on, by type byte. */
const FIXED: Readonly<Record<number, number>> = {
  192: 0, // nil
  194: 0, // false
  195: 0, // true
  202: 4, // float 32
  203: 8, // float 64
  204: 1, // uint 8 to 64
  205: 2,
  206: 4,
  207: 8,
  208: 1, // int 8 to 64
  209: 2,
  210: 4,
  211: 8,
};

/** The length-prefixed types: the size of the length field, and the kind of item that it counts. */
const COUNTED: Readonly<Record<number, readonly [field: number, kind: 'bytes' | 'array' | 'map']>> = {
  196: [1, 'bytes'], // bin 8 to 32
  197: [2, 'bytes'],
  198: [4, 'bytes'],
  217: [1, 'bytes'], // str 8 to 32
  218: [2, 'bytes'],
  219: [4, 'bytes'],
  220: [2, 'array'],
  221: [4, 'array'],
  222: [2, 'map'],
  223: [4, 'map'],
};

/** Whether `bytes` is one well-formed value within the limits. Extension types are unused and rejected. */
export function isBoundedBody(bytes: Uint8Array): boolean {
  const walk: Walk = { bytes, valuesLeft: VALUES_MAX };
  return skipValue(walk, 0, 0) === bytes.length;
}

/** The number of values at all depths, up to the first invalid one. */
export function valueCountOf(bytes: Uint8Array): number {
  const walk: Walk = { bytes, valuesLeft: VALUES_MAX };
  skipValue(walk, 0, 0);
  return VALUES_MAX - walk.valuesLeft;
}

interface Walk {
  readonly bytes: Uint8Array;
  valuesLeft: number;
}

/** The offset after the value at `at`, or −1 if the value is invalid. */
function skipValue(walk: Walk, at: number, depth: number): number {
  const { bytes } = walk;
  if (at < 0 || at >= bytes.length || walk.valuesLeft-- === 0) return -1;
  const type = bytes[at]!;
  if (type <= 0x7f || type >= 0xe0) return at + 1; // fixint
  if (type <= 0x8f) return skipValues(walk, at + 1, (type & 0x0f) * 2, depth + 1);
  if (type <= 0x9f) return skipValues(walk, at + 1, type & 0x0f, depth + 1);
  if (type <= 0xbf) return within(bytes, at + 1 + (type & 0x1f));
  const fixed = FIXED[type];
  if (fixed !== undefined) return within(bytes, at + 1 + fixed);
  const counted = COUNTED[type];
  if (counted === undefined || at + 1 + counted[0] > bytes.length) return -1;
  const count = readCount(bytes, at + 1, counted[0]);
  const after = at + 1 + counted[0];
  if (counted[1] === 'bytes') return within(bytes, after + count);
  return skipValues(walk, after, counted[1] === 'map' ? count * 2 : count, depth + 1);
}

function skipValues(walk: Walk, from: number, count: number, depth: number): number {
  // Every value takes at least one byte, so the count cannot exceed the remaining bytes.
  if (depth > DEPTH_MAX || count > walk.bytes.length - from) return -1;
  let at = from;
  for (let i = 0; i < count && at >= 0; i++) at = skipValue(walk, at, depth);
  return at;
}

function readCount(bytes: Uint8Array, at: number, size: number): number {
  if (size === 1) return bytes[at]!;
  return size === 2 ? (bytes[at]! << 8) | bytes[at + 1]! : u32At(bytes, at);
}

function within(bytes: Uint8Array, at: number): number {
  return at <= bytes.length ? at : -1;
}
