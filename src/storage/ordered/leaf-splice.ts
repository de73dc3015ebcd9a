/**
 * Applies pending changes to a leaf without decoding its keys. An entry that shares more with its predecessor than the next change
 * does is below that change, and one that shares less is above it. Most entries are thus passed by their header, and copied in blocks.
 */
import {
  CHANGE_HEADER_BYTES,
  type Changes,
  commonBytes,
  positionLengthAt,
  stateAt,
  withRoom,
} from './changes.ts';
import {
  ENTRY_HEADER_BYTES_MAX,
  EntryCursor,
  headerBytes,
  type LeafContent,
  writeHeader,
} from './leaf-content.ts';
import { copyContent } from './leaf-memory.ts';

export class LeafSplicer {
  /** The content, the changes and the result, in one buffer because `copyWithin` allocates no view. */
  #bytes: Uint8Array = new Uint8Array(0);
  /** At the first stored entry that is above all changes so far. */
  readonly #stored = new EntryCursor();
  #hasStored = false;
  /** The stored entries before this offset are in the result, which ends at `#out`. */
  #copied = 0;
  #out = 0;
  #count = 0;
  #liveCount = 0;

  /** @param changes must include no removal. */
  splice(content: LeafContent, changes: Changes): LeafContent {
    const contentEnd = content.bytes.length;
    const resultStart = contentEnd + changes.length;
    const bytes = withRoom(this.#bytes, 2 * resultStart + ENTRY_HEADER_BYTES_MAX * changes.count);
    bytes.set(content.bytes);
    bytes.set(changes.bytes.subarray(0, changes.length), contentEnd);
    this.#bytes = bytes;
    this.#stored.open(bytes, contentEnd);
    this.#hasStored = this.#stored.next();
    this.#copied = 0;
    this.#out = resultStart;
    this.#count = content.count;
    this.#liveCount = content.liveCount;
    let previous = 0;
    let previousLength = 0;
    for (const offset of changes.sorted()) {
      const change = contentEnd + offset;
      const key = change + CHANGE_HEADER_BYTES;
      const length = positionLengthAt(bytes, change);
      const matched = commonBytes(bytes, previous, key, Math.min(previousLength, length));
      this.#apply(key, length, stateAt(bytes, change), matched);
      previous = key;
      previousLength = length;
    }
    this.#copyStored(contentEnd);
    const result = copyContent(bytes.subarray(resultStart, this.#out));
    return { bytes: result, count: this.#count, liveCount: this.#liveCount };
  }

  /** @param previousMatched the bytes that the key shares with the previous change. */
  #apply(key: number, length: number, state: number, previousMatched: number): void {
    const bytes = this.#bytes;
    const stored = this.#stored;
    // What the key shares with the predecessor of the stored entry.
    let matched = previousMatched;
    for (; this.#hasStored && stored.shared >= matched; this.#hasStored = stored.next()) {
      if (stored.shared > matched) continue;
      const storedRest = stored.end - stored.restStart;
      const more = commonBytes(
        bytes,
        stored.restStart,
        key + matched,
        Math.min(storedRest, length - matched),
      );
      // A key that has ended is below any byte.
      const storedByte = more < storedRest ? bytes[stored.restStart + more]! : -1;
      const keyByte = matched + more < length ? bytes[key + matched + more]! : -1;
      if (storedByte === keyByte) return this.#setState(state);
      if (storedByte > keyByte) {
        this.#insert(key, length, state, matched);
        return this.#shortenStored(more);
      }
      matched += more;
    }
    this.#insert(key, length, state, matched);
  }

  #setState(state: number): void {
    const stored = this.#stored;
    this.#liveCount += stored.state - state;
    writeHeader(this.#bytes, stored.start, stored.shared, stored.end - stored.restStart, state);
    this.#hasStored = stored.next();
  }

  #insert(key: number, length: number, state: number, shared: number): void {
    this.#copyStored(this.#stored.start);
    const restStart = writeHeader(this.#bytes, this.#out, shared, length - shared, state);
    this.#bytes.copyWithin(restStart, key + shared, key + length);
    this.#out = restStart + length - shared;
    this.#count++;
    this.#liveCount += 1 - state;
  }

  /** The stored entry shares more bytes with its new predecessor. Its header moves over them, so there is room even if it grows. */
  #shortenStored(more: number): void {
    if (more === 0) return;
    const stored = this.#stored;
    stored.shared += more;
    stored.restStart += more;
    const rest = stored.end - stored.restStart;
    this.#copied = stored.start = stored.restStart - headerBytes(stored.shared, rest);
    writeHeader(this.#bytes, stored.start, stored.shared, rest, stored.state);
  }

  #copyStored(end: number): void {
    if (end === this.#copied) return;
    this.#bytes.copyWithin(this.#out, this.#copied, end);
    this.#out += end - this.#copied;
    this.#copied = end;
  }
}
