/**
 * Changes of keys in the order in which they happened, as the journal stores them and as a leaf keeps them until its next
 * rewrite. Each is `u16 (state << 14 | length) · position`.
 */
import { copyKey } from '../../base/bytes.ts';
import { DATABASE_PREFIX_BYTES, databaseOf } from '../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../base/limits.ts';

/** Any record but a tombstone, including an intent and an expired record. */
export const LIVE = 0;
export const TOMBSTONE = 1;
export const REMOVED = 2;
export type KeyState = typeof LIVE | typeof TOMBSTONE | typeof REMOVED;
/** In place of the state, in memory only: a removal in the form of `removals.ts`. */
export const SHORT_FORM = 3;

export const CHANGE_HEADER_BYTES = 2;
export const POSITION_BYTES_MAX = 1 + KEY_BYTES_MAX;

const encoded = new Uint8Array(CHANGE_HEADER_BYTES + POSITION_BYTES_MAX);

/** Encodes the change of a stored key at the start of a buffer, which is valid until the next call. */
export function encodeChange(key: Uint8Array, start: number, length: number, state: KeyState): Uint8Array {
  const database = databaseOf(key, start, length);
  const skipped = database === 0 ? 0 : DATABASE_PREFIX_BYTES;
  const positionLength = 1 + length - skipped;
  encoded[0] = (state << 6) | (positionLength >>> 8);
  encoded[1] = positionLength;
  encoded[CHANGE_HEADER_BYTES] = database;
  copyKey(encoded, CHANGE_HEADER_BYTES + 1, key, start + skipped, length - skipped);
  return encoded;
}

export function stateAt(changes: Uint8Array, at: number): KeyState {
  return (changes[at]! >>> 6) as KeyState;
}

export function isShortFormAt(changes: Uint8Array, at: number): boolean {
  return changes[at]! >>> 6 === SHORT_FORM;
}

export function positionLengthAt(changes: Uint8Array, at: number): number {
  return ((changes[at]! & 0x3f) << 8) | changes[at + 1]!;
}

export function changeBytesAt(changes: Uint8Array, at: number): number {
  return CHANGE_HEADER_BYTES + positionLengthAt(changes, at);
}

/** `bytes`, or a larger copy if it is shorter than `length`. */
export function withRoom(bytes: Uint8Array, length: number): Uint8Array {
  if (length <= bytes.length) return bytes;
  const grown = new Uint8Array(Math.max(length, 256 + bytes.length + (bytes.length >>> 1)));
  grown.set(bytes);
  return grown;
}

const EMPTY = new Uint8Array(0);

/** Kept as bytes, because strings would take twice the memory, and the garbage collector would have to move them. */
export class Changes {
  bytes: Uint8Array = EMPTY;
  length = 0;
  count = 0;
  liveCount = 0;
  /** The removals, and how many of them are short forms. */
  removalCount = 0;
  shortCount = 0;

  add(source: Uint8Array, at: number): void {
    const size = changeBytesAt(source, at);
    this.bytes = withRoom(this.bytes, this.length + size);
    copyKey(this.bytes, this.length, source, at, size);
    this.length += size;
    this.count++;
    const state = stateAt(source, at);
    if (state === LIVE) this.liveCount++;
    else if (state !== TOMBSTONE) this.removalCount++;
    if (isShortFormAt(source, at)) this.shortCount++;
  }

  /** Keeps the buffer. */
  clear(): void {
    this.length = this.count = this.liveCount = this.removalCount = this.shortCount = 0;
  }

  /** The offset of each key's last change, in key order. It omits the short forms. */
  sorted(): number[] {
    const { bytes } = this;
    const offsets: number[] = [];
    for (let at = 0; at < this.length; at += changeBytesAt(bytes, at))
      if (!isShortFormAt(bytes, at)) offsets.push(at);
    const from = CHANGE_HEADER_BYTES + commonPrefixLength(bytes, offsets);
    offsets.sort((a, b) => compareChanges(bytes, a, b, from));
    return offsets.filter(
      (at, i) => i + 1 === offsets.length || compareChanges(bytes, at, offsets[i + 1]!, from) !== 0,
    );
  }
}

/** How many bytes from `a` on equal those from `b` on. */
export function commonBytes(bytes: Uint8Array, a: number, b: number, max: number): number {
  let count = 0;
  while (count < max && bytes[a + count] === bytes[b + count]) count++;
  return count;
}

/** The positions in one leaf tend to share a prefix, which a sort need not compare. */
function commonPrefixLength(bytes: Uint8Array, offsets: readonly number[]): number {
  let length = POSITION_BYTES_MAX;
  for (const at of offsets) {
    const max = Math.min(length, positionLengthAt(bytes, at));
    length = commonBytes(bytes, offsets[0]! + CHANGE_HEADER_BYTES, at + CHANGE_HEADER_BYTES, max);
  }
  return length;
}

/** @param from the offset in each change at which they may first differ. */
function compareChanges(bytes: Uint8Array, a: number, b: number, from: number): number {
  const aLength = positionLengthAt(bytes, a);
  const bLength = positionLengthAt(bytes, b);
  const end = CHANGE_HEADER_BYTES + Math.min(aLength, bLength);
  for (let i = from; i < end; i++) {
    const difference = bytes[a + i]! - bytes[b + i]!;
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}
