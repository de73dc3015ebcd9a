/**
 * The content of a leaf: sorted positions, each stored as its difference from the one before (front coding). No function
 * here looks at a shared prefix again for each entry, so the work follows the stored size even if keys are long.
 */

import { copyKey, latin1 } from '../../base/bytes.ts';
import { type KeyState, LIVE, POSITION_BYTES_MAX, withRoom } from './changes.ts';
import { copyContent } from './leaf-memory.ts';

export interface LeafContent {
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly liveCount: number;
}

/** The position `key[start, start + length)` and its state. */
export interface Entry {
  readonly key: Uint8Array;
  readonly start: number;
  readonly length: number;
  readonly state: KeyState;
  /** At least this many bytes equal those of the entry before. */
  readonly shared: number;
}

export const ENTRY_HEADER_BYTES_MAX = 4;

/** @param rest the length of the part that is not shared. */
export function headerBytes(shared: number, rest: number): number {
  return (shared < 0x80 ? 1 : 2) + (rest < 0x40 ? 1 : 2);
}

/** @returns the offset after the header. */
export function writeHeader(
  bytes: Uint8Array,
  at: number,
  shared: number,
  rest: number,
  state: number,
): number {
  return writeNumber(bytes, writeNumber(bytes, at, shared), (rest << 1) | state);
}

function writeNumber(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  if (value >= 0x80) bytes[at++] = 0x80 | (value >>> 8);
  bytes[at] = value;
  return at + 1;
}

/** Walks through the headers of a content. */
export class EntryCursor {
  bytes: Uint8Array = new Uint8Array(0);
  /** The offsets of the current entry. After the last one, `start` is the end of the content. */
  start = 0;
  restStart = 0;
  end = 0;
  /** Exactly this many bytes equal those of the entry before. */
  shared = 0;
  state: KeyState = LIVE;
  #contentEnd = 0;

  open(bytes: Uint8Array, length = bytes.length): void {
    this.bytes = bytes;
    this.end = 0;
    this.#contentEnd = length;
  }

  next(): boolean {
    const { bytes } = this;
    let at = this.end;
    this.start = at;
    if (at === this.#contentEnd) return false;
    let shared = bytes[at++]!;
    if (shared >= 0x80) shared = ((shared & 0x7f) << 8) | bytes[at++]!;
    let tagged = bytes[at++]!;
    if (tagged >= 0x80) tagged = ((tagged & 0x7f) << 8) | bytes[at++]!;
    this.shared = shared;
    this.state = (tagged & 1) as KeyState;
    this.restStart = at;
    this.end = at + (tagged >>> 1);
    return true;
  }
}

export class LeafReader implements Entry {
  readonly key = new Uint8Array(POSITION_BYTES_MAX);
  readonly start = 0;
  length = 0;
  state: KeyState = LIVE;
  shared = 0;
  readonly cursor = new EntryCursor();

  open(bytes: Uint8Array): void {
    this.cursor.open(bytes);
  }

  next(): boolean {
    if (!this.cursor.next()) return false;
    const { bytes, restStart, end, shared, state } = this.cursor;
    this.shared = shared;
    this.state = state;
    this.length = shared + end - restStart;
    copyKey(this.key, shared, bytes, restStart, end - restStart);
    return true;
  }
}

export class LeafWriter {
  readonly #last = new Uint8Array(POSITION_BYTES_MAX);
  #lastLength = 0;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #count = 0;
  #liveCount = 0;

  add(entry: Entry): void {
    const { key, start, length, state } = entry;
    const last = this.#last;
    const end = Math.min(length, this.#lastLength);
    let shared = Math.min(entry.shared, end);
    while (shared < end && last[shared] === key[start + shared]) shared++;
    const rest = length - shared;
    this.#bytes = withRoom(this.#bytes, this.#at + ENTRY_HEADER_BYTES_MAX + rest);
    this.#at = writeHeader(this.#bytes, this.#at, shared, rest, state);
    copyKey(this.#bytes, this.#at, key, start + shared, rest);
    copyKey(last, shared, key, start + shared, rest);
    this.#at += rest;
    this.#lastLength = length;
    this.#count++;
    if (state === LIVE) this.#liveCount++;
  }

  /** Ends the content with entries that are encoded against the last one added, and then does as {@link finish}. */
  finishWith({ bytes, count, liveCount }: LeafContent): LeafContent {
    this.#bytes = withRoom(this.#bytes, this.#at + bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
    this.#count += count;
    this.#liveCount += liveCount;
    return this.finish();
  }

  /** Returns the entries added so far, and starts anew. */
  finish(): LeafContent {
    const content = {
      bytes: copyContent(this.#bytes.subarray(0, this.#at)),
      count: this.#count,
      liveCount: this.#liveCount,
    };
    this.#at = this.#count = this.#liveCount = this.#lastLength = 0;
    return content;
  }
}

const reader = new LeafReader();
const writer = new LeafWriter();

/** The entries of two neighbouring leaves. */
export function joinContents(left: LeafContent, right: LeafContent): LeafContent {
  for (const { bytes } of [left, right]) for (reader.open(bytes); reader.next();) writer.add(reader);
  return writer.finish();
}

/** Splits two or more entries. `fence` is the shortest position above the left ones that is not above any right one. */
export function splitContent(content: LeafContent): { left: LeafContent; fence: string; right: LeafContent } {
  const { bytes } = content;
  const count = splitPoint(content);
  let liveCount = 0;
  reader.open(bytes);
  for (let i = 0; reader.next() && i < count; i++) if (reader.state === LIVE) liveCount++;
  const left = { bytes: copyContent(bytes.subarray(0, reader.cursor.start)), count, liveCount };
  writer.add(reader);
  const right = writer.finishWith({
    bytes: bytes.subarray(reader.cursor.end),
    count: content.count - count - 1,
    liveCount: content.liveCount - liveCount - Number(reader.state === LIVE),
  });
  return { left, fence: latin1(reader.key, 0, reader.shared + 1), right };
}

/** The entry near the middle that gives the shortest fence, because fences stay in memory. */
function splitPoint({ bytes, count }: LeafContent): number {
  const middle = count >>> 1;
  const reach = count >>> 3;
  let best = middle;
  let bestCost = Infinity;
  const { cursor } = reader;
  cursor.open(bytes);
  for (let i = 0; i <= middle + reach && cursor.next(); i++) {
    const cost = cursor.shared * count + Math.abs(i - middle);
    if (i < middle - reach || cost >= bestCost) continue;
    best = i;
    bestCost = cost;
  }
  return best;
}
