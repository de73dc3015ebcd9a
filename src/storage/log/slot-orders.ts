/**
 * Remembers the key order of the groups that were read last. The index holds only hashes, so finding a position inside a group
 * otherwise means reading all its keys, and a scan in small pages would do that for every page.
 *
 * An order holds the hashes of the keys, not their locations, so overwrites and merges leave it valid. A reader skips the keys that its
 * snapshot lacks. New keys are kept beside the order, until there are so many that sorting again is cheaper.
 */
import { latin1 } from '../../base/bytes.ts';
import type { IndexEntry } from './entry-reader.ts';

/** Enough for many concurrent scans, at under 1 % of the size of the index. */
const ORDERS_MAX = 64;
/** New keys may be a quarter of the sorted ones, within these limits. */
const ADDED_KEYS_MIN = 256;
const ADDED_BYTES_MAX = 512 * 1024;
const ADDED_KEY_BYTES = 96;

export type KeyHashWords = Pick<IndexEntry, 'a' | 'b'>;

export interface SortedKeys {
  /** Two words per key, in key order. */
  readonly hashes: Int32Array;
  /** One per key; see `StorageEngine.tagKeys`. */
  readonly tags: Uint16Array;
  /** The entries whose keys could not be read, and so have no place in the order. */
  readonly unreadable: readonly KeyHashWords[];
}

export interface AddedKey extends KeyHashWords {
  /** As a latin1 string. */
  readonly key: string;
  readonly tag: number;
}

export interface KeyOrder {
  /** It has the keys of the snapshot with this number, and of all later ones. */
  readonly since: number;
  readonly sorted: Promise<SortedKeys>;
  /** The keys that were created since the sort began. */
  readonly added: ReadonlyMap<string, AddedKey>;
}

interface KeptOrder extends KeyOrder {
  readonly added: Map<string, AddedKey>;
  readonly addedMax: number;
  addedBytes: number;
  isSorted: boolean;
}

export class SlotOrders {
  tagOf: (key: Uint8Array) => number = () => 0;
  /** By group, the least recently used first. */
  readonly #known = new Map<number, KeptOrder>();

  get isEmpty(): boolean {
    return this.#known.size === 0;
  }

  has(group: number): boolean {
    return this.#known.has(group);
  }

  /** Call it when the keys to sort are chosen, so that none is missed. @param count about their number. */
  remember(group: number, since: number, count: number, sorted: Promise<SortedKeys>): KeyOrder {
    const addedMax = Math.max(ADDED_KEYS_MIN, count / 4);
    const order = { since, sorted, added: new Map(), addedMax, addedBytes: 0, isSorted: false };
    this.#known.delete(group);
    // A caller that has timed out will come back for an unfinished sort.
    for (const [oldest, { isSorted }] of this.#known) {
      if (this.#known.size < ORDERS_MAX) break;
      if (isSorted) this.#known.delete(oldest);
    }
    this.#known.set(group, order);
    sorted.then(
      () => (order.isSorted = true),
      () => this.#known.get(group) === order && this.#known.delete(group),
    );
    return order;
  }

  /** The result has all keys up to now, but may miss later ones. */
  find(group: number): KeyOrder | undefined {
    const order = this.#known.get(group);
    if (order === undefined) return undefined;
    this.#known.delete(group);
    this.#known.set(group, order);
    return order;
  }

  /** A group with an order has got a new key. The key is at `start` in `bytes`. */
  onAdded(group: number, { a, b }: KeyHashWords, bytes: Uint8Array, start: number, length: number): void {
    const order = this.#known.get(group)!;
    const key = latin1(bytes, start, length);
    if (order.added.has(key)) return;
    order.added.set(key, { a, b, key, tag: this.tagOf(bytes.subarray(start, start + length)) });
    order.addedBytes += length + ADDED_KEY_BYTES;
    if (order.added.size > order.addedMax || order.addedBytes > ADDED_BYTES_MAX) this.#known.delete(group);
  }
}

/** The order of entries that were read whole. @param sorted the readable ones. */
export function orderOfEntries(
  sorted: readonly IndexEntry[],
  all: readonly IndexEntry[],
  tagOf: SlotOrders['tagOf'],
): SortedKeys {
  const [hashes, tags] = [new Int32Array(sorted.length * 2), new Uint16Array(sorted.length)];
  for (let i = 0; i < sorted.length; i++) {
    const { a, b, key } = sorted[i]!;
    hashes[2 * i] = a;
    hashes[2 * i + 1] = b;
    tags[i] = tagOf(key!);
  }
  return { hashes, tags, unreadable: all.filter(({ key }) => key === undefined) };
}
