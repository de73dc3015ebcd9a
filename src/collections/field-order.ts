/**
 * The order in which the fields of a small hash were added. The entries stay sorted, so a lookup and the change of a value never read it.
 * An *ordered hash* is the flat encoding of a hash behind a prefix, which lists each field's rank by name, oldest field first:
 *
 *     u8 8 · u8 count · u8 rank × count
 *
 * A hash without the prefix counts as added in the order of its names.
 */
import { spendOnScan } from '../base/work-meter.ts';
import { malformed } from './strings.ts';

export const ORDERED_HASH_CODE = 8;
/** A larger hash is sorted. Redis promises an order only for a small one too. */
export const ORDERED_FIELDS_MAX = 128;
const HEADER_BYTES = 2;

/** Immutable bytes that begin with the prefix. A decoded hash passes its whole encoding, and so copies nothing. */
export type OrderPrefix = ArrayLike<number>;

export function prefixBytes(prefix: OrderPrefix | undefined): number {
  return prefix === undefined ? 0 : HEADER_BYTES + prefix[1]!;
}

/** Undefined unless this is the encoding of an ordered hash. */
export function prefixOf(encoded: Uint8Array): OrderPrefix | undefined {
  return encoded[0] === ORDERED_HASH_CODE && encoded.length > HEADER_BYTES ? encoded : undefined;
}

export function writePrefix(target: Uint8Array, prefix: OrderPrefix | undefined): void {
  for (let i = 0, end = prefixBytes(prefix); i < end; i++) target[i] = prefix![i]!;
}

/** @param count the entries of the hash. @throws KvError `BAD_REQUEST` */
export function requireOrder(prefix: OrderPrefix, count: number): void {
  const ranks = ranksIn(prefix, count);
  if (count > ORDERED_FIELDS_MAX || new Set(ranks).size < count || isAscending(ranks)) throw invalidOrder();
}

/** Follows the edits of a hash's first section. Its methods take the number of entries before the edit. */
export class FieldOrder {
  #prefix: OrderPrefix | undefined;
  /** Replaces the prefix from the first edit until {@link seal}. Both are undefined while the fields are sorted. */
  #edited: number[] | undefined;

  constructor(prefix: OrderPrefix | undefined) {
    this.#prefix = prefix;
  }

  /** The rank of each field, oldest first. Undefined if they ascend. @throws KvError */
  ranks(count: number): readonly number[] | undefined {
    return this.#edited ?? (this.#prefix && ranksIn(this.#prefix, count));
  }

  onAdded(rank: number, count: number): void {
    if (count >= ORDERED_FIELDS_MAX) this.#prefix = this.#edited = undefined;
    else if (rank < count || !this.#isSorted) {
      const ranks = this.#edit(count);
      for (let i = 0; i < count; i++) if (ranks[i]! >= rank) ranks[i]!++;
      ranks.push(rank);
    }
  }

  onRemoved(rank: number, count: number): void {
    if (this.#isSorted) return;
    const ranks = this.#edit(count);
    ranks.splice(ranks.indexOf(rank), 1);
    for (let i = 0; i < ranks.length; i++) if (ranks[i]! > rank) ranks[i]!--;
  }

  /** Undefined if the fields are sorted. Later edits do not affect the result. */
  seal(): OrderPrefix | undefined {
    const ranks = this.#edited;
    if (ranks !== undefined) {
      this.#prefix = isAscending(ranks) ? undefined : [ORDERED_HASH_CODE, ranks.length].concat(ranks);
      this.#edited = undefined;
    }
    return this.#prefix;
  }

  get #isSorted(): boolean {
    return this.#prefix === undefined && this.#edited === undefined;
  }

  #edit(count: number): number[] {
    spendOnScan(count);
    this.#edited ??= this.#prefix ? ranksIn(this.#prefix, count) : ascending(count);
    return this.#edited;
  }
}

function ranksIn(prefix: OrderPrefix, count: number): number[] {
  if (prefix[1] !== count) throw invalidOrder();
  const ranks: number[] = [];
  for (let i = 0; i < count; i++) {
    const rank = prefix[HEADER_BYTES + i]!;
    if (rank >= count) throw invalidOrder();
    ranks.push(rank);
  }
  return ranks;
}

function ascending(count: number): number[] {
  const ranks: number[] = [];
  for (let rank = 0; rank < count; rank++) ranks.push(rank);
  return ranks;
}

function isAscending(ranks: readonly number[]): boolean {
  return ranks.every((rank, i) => rank === i);
}

function invalidOrder(): Error {
  return malformed('the order of its fields is invalid');
}
