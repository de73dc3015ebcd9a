/** What the editors need from one section of a collection, whether it is flat or a tree. */
import { definite } from '../base/errors.ts';
import { ENTRY_BYTES_MAX, VALUE_BYTES_MAX } from '../base/limits.ts';
import type { FieldOrder } from './field-order.ts';
import { bytesOf } from './strings.ts';

/** The number of strings in an entry. */
export type Width = 1 | 2;

/** Its first string is its key. */
export type Entry = readonly string[];

export interface SectionShape {
  readonly width: Width;
  readonly isSorted: boolean;
  /** It has one short entry, which must be readable without a page, whatever the page size. */
  readonly staysInRoot: boolean;
}

/**
 * Edits are copy-on-write, so the section that an editor starts from never changes. Any method may throw a `KvError`, or on a
 * tree `PagesMissing`. The editor must then be discarded.
 */
export interface SectionEditor {
  readonly count: number;
  /** The encoded size of the entries. */
  readonly bytes: number;
  /** Whether it has been edited since it was created or sealed. */
  readonly isChanged: boolean;
  /** Only the fields of a flat hash can have one. {@link put} and {@link delete} keep it up to date. */
  readonly order?: FieldOrder | undefined;

  /** The strings of the entries with ranks in [from, to), in one array. */
  slice(from?: number, to?: number): string[];
  /** The rank after the whole pages that fit in `bytesMax`, from the one with rank `from` on. That page always counts. */
  endWithin(from: number, bytesMax: number): number;
  /** How many of the first or last entries with ranks in [from, to) fill about `bytesMax`: at least one, if there is any. It reads no leaf. */
  countAtEnd(ranks: readonly [from: number, to: number], bytesMax: number, isLast: boolean): number;
  /** Removes the entries with ranks in [from, to). Pages that lie within the range are not read. */
  removeRange(from: number, to: number): void;
  /**
   * Reports the missing pages of all these entries at once, so that a loop over them is not repeated for each. If the source blocks, it
   * plans them instead, until {@link forgetReads}. Pass the entries in about the order of their use.
   */
  prefetchRanks(ranks: readonly number[]): void;
  /** The same for the ranks in [from, to), which must not be empty. */
  prefetchRange(from: number, to: number): void;
  /** Tells that the strings which it has returned are no longer used, so that a long command holds only its current ones. */
  forgetReads(): void;

  // In an unsorted section.

  /** The ranks in [from, to) of the entries with this key, in ascending order. There must be one string per entry. */
  ranksOf(key: string, from: number, to: number): number[];
  insertAt(rank: number, entry: Entry): void;
  replaceAt(rank: number, entry: Entry): void;

  // In a sorted section.

  /** The last string of the entry with this key; undefined if there is none. */
  get(key: string): string | undefined;
  /** Adds the entry, or replaces the one with its key. @returns whether it was added. */
  put(entry: Entry): boolean;
  /** @returns whether there was such an entry. */
  delete(key: string): boolean;
  /** The number of entries whose key is below this one. */
  countBelow(key: string): number;
  /** How many of the first keys lie in leaves that have at most `bytesMax` together: at least one. It reads no leaf. */
  countKeysWithin(keys: readonly string[], bytesMax: number): number;
  /** Like {@link prefetchRanks}. */
  prefetch(keys: Iterable<string>): void;
}

/** An entry is never split, and its page must fit in a frame. @throws KvError `TOO_LARGE` */
export function requireEntrySize(entry: Entry): void {
  if (bytesOf(entry) > ENTRY_BYTES_MAX)
    throw definite('TOO_LARGE', `an element of a collection may have at most ${VALUE_BYTES_MAX} bytes`);
}
