/**
 * The content of a leaf: sorted positions, each stored as its difference from the one before (front coding). No function
 * here looks at a shared prefix again for each entry, so the work follows the stored size even if keys are long.
 */

import { copyRange, latin1 } from '../../base/bytes.js';
import { type KeyState, LIVE, POSITION_BYTES_MAX, withRoom } from './changes.js';
import { copyContent } from './leaf-memory.js';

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

const ENTRY_HEADER_BYTES_MAX = 4;

export class LeafReader implements Entry {
  readonly key = new Uint8Array(POSITION_BYTES_MAX);
  readonly start = 0;
  length = 0;
  state: KeyState = LIVE;
  shared = 0;
  #bytes: Uint8Array = this.key;
  #at = 0;

  open(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#at = 0;
  }

  next(): boolean {
    if (this.#at === this.#bytes.length) return false;
    this.shared = this.#number();
    const tagged = this.#number();
    const rest = tagged >>> 1;
    this.state = (tagged & 1) as KeyState;
    this.length = this.shared + rest;
    copyRange(this.key, this.shared, this.#bytes, this.#at, rest);
    this.#at += rest;
    return true;
  }

  #number(): number {
    const first = this.#bytes[this.#at++]!;
    return first < 0x80 ? first : ((first & 0x7f) << 8) | this.#bytes[this.#at++]!;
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
    this.#number(shared);
    this.#number((rest << 1) | state);
    copyRange(this.#bytes, this.#at, key, start + shared, rest);
    copyRange(last, shared, key, start + shared, rest);
    this.#at += rest;
    this.#lastLength = length;
    this.#count++;
    if (state === LIVE) this.#liveCount++;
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

  #number(value: number): void {
    if (value >= 0x80) this.#bytes[this.#at++] = 0x80 | (value >>> 8);
    this.#bytes[this.#at++] = value;
  }
}

const reader = new LeafReader();
const writer = new LeafWriter();

/** The entries of two neighbouring leaves. */
export function joinContents(left: LeafContent, right: LeafContent): LeafContent {
  for (const { bytes } of [left, right]) for (reader.open(bytes); reader.next(); ) writer.add(reader);
  return writer.finish();
}

/** Splits two or more entries. `fence` is the shortest position above the left ones that is not above any right one. */
export function splitContent(content: LeafContent): { left: LeafContent; fence: string; right: LeafContent } {
  const leftCount = splitPoint(content);
  reader.open(content.bytes);
  for (let i = 0; reader.next() && i < leftCount; i++) writer.add(reader);
  const left = writer.finish();
  const fence = latin1(reader.key, 0, reader.shared + 1);
  do writer.add(reader);
  while (reader.next());
  return { left, fence, right: writer.finish() };
}

/** The entry near the middle that gives the shortest fence, because fences stay in memory. */
function splitPoint({ bytes, count }: LeafContent): number {
  const middle = count >>> 1;
  const reach = count >>> 3;
  let best = middle;
  let bestCost = Infinity;
  reader.open(bytes);
  for (let i = 0; i <= middle + reach && reader.next(); i++) {
    const cost = reader.shared * count + Math.abs(i - middle);
    if (i < middle - reach || cost >= bestCost) continue;
    best = i;
    bestCost = cost;
  }
  return best;
}
