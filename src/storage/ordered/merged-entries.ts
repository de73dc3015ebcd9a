/** Walks through the current entries of a leaf: its stored content with its pending changes applied. */
import {
  CHANGE_HEADER_BYTES,
  Changes,
  type KeyState,
  LIVE,
  POSITION_BYTES_MAX,
  positionLengthAt,
  REMOVED,
  stateAt,
} from './changes.ts';
import { type Entry, LeafReader } from './leaf-content.ts';
import type { Removals } from './removals.ts';

const NO_CHANGES = new Changes();

/** Compares consecutive entries with one position, and skips the bytes that are known to match. */
export class Bound {
  #bytes = NO_CHANGES.bytes;
  #start = 0;
  #length = 0;
  #matched = 0;

  set(bytes: Uint8Array, start = 0, length = bytes.length): void {
    this.#bytes = bytes;
    this.#start = start;
    this.#length = length;
    this.#matched = 0;
  }

  /** Negative if the entry is below the position. No entry may be left out between two calls. */
  compare({ key, start, length, shared }: Entry): number {
    const bytes = this.#bytes;
    const own = this.#start;
    const end = Math.min(length, this.#length);
    let i = Math.min(this.#matched, shared);
    while (i < end && key[start + i] === bytes[own + i]) i++;
    this.#matched = i;
    return i < end ? key[start + i]! - bytes[own + i]! : length - this.#length;
  }
}

export class MergedEntries implements Entry {
  key = NO_CHANGES.bytes;
  start = 0;
  length = 0;
  state: KeyState = LIVE;
  shared = 0;
  readonly #stored = new LeafReader();
  #hasStored = false;
  /** The current entry is the reader's. */
  #isAtStored = false;
  #changes = NO_CHANGES.bytes;
  #offsets: number[] = [];
  #nextChange = 0;
  readonly #bound = new Bound();
  #removals: Removals | undefined;

  open(content: Uint8Array, removals: Removals, changes = NO_CHANGES): this {
    this.#removals = removals.open(changes);
    this.#stored.open(content);
    this.#hasStored = this.#stored.next();
    this.#isAtStored = false;
    this.#changes = changes.bytes;
    this.#offsets = changes.sorted();
    this.#seekChange(0);
    return this;
  }

  next(): boolean {
    const removals = this.#removals;
    if (removals === undefined) return this.#advance();
    for (let shared = POSITION_BYTES_MAX; this.#advance();) {
      this.shared = shared = Math.min(shared, this.shared);
      if (!removals.removes(this, this.#isAtStored ? -1 : this.start - CHANGE_HEADER_BYTES)) return true;
    }
    return false;
  }

  #advance(): boolean {
    const stored = this.#stored;
    if (this.#isAtStored) this.#hasStored = stored.next();
    while (this.#nextChange < this.#offsets.length) {
      const order = this.#hasStored ? this.#bound.compare(stored) : 1;
      if (order < 0) break;
      if (order === 0) this.#hasStored = stored.next();
      this.#takeChange();
      if (this.state !== REMOVED) return true;
    }
    this.key = stored.key;
    this.start = 0;
    this.length = stored.length;
    this.state = stored.state;
    this.shared = this.#isAtStored ? stored.shared : 0;
    this.#isAtStored = true;
    return this.#hasStored;
  }

  #takeChange(): void {
    const at = this.#offsets[this.#nextChange]!;
    this.key = this.#changes;
    this.start = at + CHANGE_HEADER_BYTES;
    this.length = positionLengthAt(this.key, at);
    this.state = stateAt(this.key, at);
    this.shared = 0;
    this.#isAtStored = false;
    this.#seekChange(this.#nextChange + 1);
  }

  #seekChange(index: number): void {
    this.#nextChange = index;
    if (index === this.#offsets.length) return;
    const at = this.#offsets[index]!;
    this.#bound.set(this.#changes, at + CHANGE_HEADER_BYTES, positionLengthAt(this.#changes, at));
  }
}
