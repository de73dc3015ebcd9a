/** Reads a range of one group in key order, by its {@link KeyOrder}. It reads only the entries that it returns, and a few to find the first. */
import { compareBytes, latin1 } from '../../base/bytes.ts';
import { takeBatch } from './entry-batches.ts';
import type { EntryReader, IndexEntry } from './entry-reader.ts';
import type { AddedKey, KeyHashWords, KeyOrder, SortedKeys } from './slot-orders.ts';

export interface GroupRange {
  readonly reader: EntryReader;
  /** The entry that a key has in the reader's snapshot. */
  readonly entryOf: (a: number, b: number) => IndexEntry | undefined;
  /** Undefined if the range begins before the group. */
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
  readonly isWanted: ((tag: number) => boolean) | undefined;
}

/** A key that has no place in the order. */
type Unplaced = KeyHashWords & { readonly key: string };

export class OrderedGroup {
  readonly #range: GroupRange;
  readonly #sorted: SortedKeys;
  /** The next key of the order. */
  #position = 0;
  /** The highest first, as in the queue. */
  #unplaced: Unplaced[];
  /** Entries of both kinds, merged. Those of the second are not read yet. */
  #queue: IndexEntry[] = [];
  #unreadable: IndexEntry[] = [];

  /** The order must have been found after the reader's snapshot was taken. */
  static async open({ added, sorted }: KeyOrder, range: GroupRange): Promise<OrderedGroup> {
    const wanted = [...added.values()].filter(({ tag }) => range.isWanted?.(tag) !== false);
    const group = new OrderedGroup(await sorted, wanted, range);
    await group.#placeUnreadable();
    if (range.from !== undefined) await group.#seek(range.from);
    return group;
  }

  private constructor(sorted: SortedKeys, added: AddedKey[], range: GroupRange) {
    this.#sorted = sorted;
    this.#unplaced = added;
    this.#range = range;
  }

  /** An upper bound on the entries that are left. 0 only if there are none. */
  get left(): number {
    const placed = this.#sorted.tags.length - this.#position;
    return placed + this.#unplaced.length + this.#queue.length + this.#unreadable.length;
  }

  /** About `count` entries that have been read. Some may be unreadable, or beyond the range. */
  async next(count: number): Promise<IndexEntry[]> {
    if (this.#queue.length === 0) await this.#fillQueue(count);
    const batch = takeBatch(() => this.#queue.pop(), count);
    await this.#range.reader.read(batch.filter(({ key }) => key === undefined));
    return batch.concat(this.#unreadable.splice(0));
  }

  /** The sort could not read these keys. They may have been written again since. */
  async #placeUnreadable(): Promise<void> {
    const { reader, entryOf, from } = this.#range;
    const entries = this.#sorted.unreadable.flatMap(({ a, b }) => entryOf(a, b) ?? []);
    while (entries.length > 0) {
      const batch = takeBatch(() => entries.pop(), entries.length);
      await reader.read(batch);
      for (const entry of batch)
        if (entry.key === undefined) this.#unreadable.push(entry);
        else this.#unplaced.push({ a: entry.a, b: entry.b, key: latin1(entry.key) });
    }
    const lowest = from === undefined ? '' : latin1(from);
    const byKey = new Map(this.#unplaced.map((each) => [each.key, each]));
    this.#unplaced = [...byKey.values()]
      .filter(({ key }) => key >= lowest)
      .sort((x, y) => (x.key < y.key ? 1 : -1));
  }

  /** A binary search. It passes a key that is gone or unreadable only if a later one is still below the range. */
  async #seek(from: Uint8Array): Promise<void> {
    for (let high = this.#sorted.tags.length; this.#position < high;) {
      const middle = (this.#position + high) >>> 1;
      let probe: IndexEntry | undefined;
      let at = middle;
      for (; at < high && probe?.key === undefined; at++) {
        probe = this.#entryAt(at);
        if (probe !== undefined) await this.#range.reader.read([probe]);
      }
      if (probe?.key !== undefined && compareBytes(probe.key, from) < 0) this.#position = at;
      else high = middle;
    }
  }

  #entryAt(position: number): IndexEntry | undefined {
    const { hashes, tags } = this.#sorted;
    if (this.#range.isWanted?.(tags[position]!) === false) return undefined;
    return this.#range.entryOf(hashes[2 * position]!, hashes[2 * position + 1]!);
  }

  readonly #nextPlaced = (): IndexEntry | undefined => {
    while (this.#position < this.#sorted.tags.length) {
      const entry = this.#entryAt(this.#position++);
      if (entry !== undefined) return entry;
    }
    return undefined;
  };

  async #fillQueue(count: number): Promise<void> {
    const { reader, to } = this.#range;
    const batch = takeBatch(this.#nextPlaced, count);
    await reader.read(batch);
    const merged: IndexEntry[] = [];
    for (const entry of batch) {
      if (entry.key === undefined) this.#unreadable.push(entry);
      else {
        if (this.#unplaced.length > 0) this.#takeUnplaced(merged, latin1(entry.key));
        merged.push(entry);
      }
    }
    const last = merged.at(-1)?.key;
    if (to !== undefined && last !== undefined && compareBytes(last, to) >= 0) {
      this.#position = this.#sorted.tags.length;
      this.#unplaced = [];
    } else if (this.#position === this.#sorted.tags.length) this.#takeUnplaced(merged, undefined);
    this.#queue = merged.reverse();
  }

  /** Adds those below a key of the order. One that is equal to it was deleted and created again. */
  #takeUnplaced(merged: IndexEntry[], upTo: string | undefined): void {
    for (let next = this.#unplaced.at(-1); next !== undefined; next = this.#unplaced.at(-1)) {
      if (upTo !== undefined && next.key > upTo) return;
      this.#unplaced.pop();
      const entry = next.key === upTo ? undefined : this.#range.entryOf(next.a, next.b);
      if (entry !== undefined) merged.push(entry);
    }
  }
}
