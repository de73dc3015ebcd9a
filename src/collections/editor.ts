/**
 * A collection as a mutable object. An editor starts from a {@link Collection}, which it never changes,
 * or empty. All strings are Latin-1, one character per byte.
 */
import { piecesOf } from './bulk.ts';
import { Collection, type CollectionType, WIDTHS } from './collection.ts';
import { EMPTY_SECTION } from './entries.ts';
import type { SectionEditor } from './section-editor.ts';
import { COLLECTION_TYPES } from './types.ts';

/** Sorts after every string of bytes. */
export const AFTER_ALL = '\u0100';

const EMPTY = new Map(
  COLLECTION_TYPES.map((type) => [
    type,
    Collection.of(
      type,
      WIDTHS[type].map(() => EMPTY_SECTION),
    ),
  ]),
);

export abstract class Editor {
  readonly type: CollectionType;
  protected readonly entries: SectionEditor;
  /** Those that have been opened. */
  protected readonly sections: (SectionEditor | undefined)[];
  private from: Collection;

  /** @param from must have this type. @param keepsOrder see {@link Collection.open}. */
  constructor(type: CollectionType, from = EMPTY.get(type)!, keepsOrder = false) {
    const entries = from.open(0, keepsOrder);
    this.type = type;
    this.entries = entries;
    this.sections = [entries];
    this.from = from;
  }

  get size(): number {
    return this.entries.count;
  }

  /** The size, plus the hidden fields of a hash. */
  get rankCount(): number {
    return this.entries.count;
  }

  /** The encoded size of the entries in the first section. */
  get bytes(): number {
    return this.entries.bytes;
  }

  /** Only a stream is stored without elements. */
  get exists(): boolean {
    return this.size > 0;
  }

  /** The share of the size limit that the edits so far must leave free. */
  get reservedShare(): number {
    return 0;
  }

  get isChanged(): boolean {
    return this.entries.isChanged;
  }

  get isPaged(): boolean {
    return this.from.isPaged;
  }

  /** Call it before a loop over the elements with these ranks, so that their missing pages are loaded together. */
  prefetchRanks(ranks: readonly number[]): void {
    if (ranks.length > 1) this.ranked().prefetchRanks(ranks);
  }

  /** The same for a range that is not empty. */
  prefetchRange([from, to]: readonly [number, number]): void {
    this.ranked().prefetchRange(from, to);
  }

  /** How many of the first or last elements with ranks in [from, to) fill about `bytesMax`: at least one, if there is any. */
  countAtEnd(ranks: readonly [from: number, to: number], bytesMax: number, isLast = false): number {
    return this.ranked().countAtEnd(ranks, bytesMax, isLast);
  }

  /** See {@link SectionEditor.forgetReads}. */
  forgetReads(): void {
    for (const section of this.sections) section?.forgetReads();
  }

  /** The current contents, if the collection exists. */
  seal(): Collection | undefined {
    return this.exists ? this.from.withEdits(this.sections) : undefined;
  }

  /** The section that gives the elements their ranks. */
  protected ranked(): SectionEditor {
    return this.entries;
  }

  /** Keeps the first section, and replaces the others with the empty ones of this code. */
  protected recode(code: number): void {
    this.from = this.from.recoded(code);
    this.sections.length = 1;
  }

  /** Opens a section on first use. Most commands on a stream need two of its six. */
  protected section(index: number): SectionEditor {
    this.sections[index] ??= this.from.open(index);
    return this.sections[index];
  }
}

/** A type whose first section is sorted by *name*: a field, a member or an id. */
export abstract class NamedEditor extends Editor {
  has(name: string): boolean {
    return this.entries.get(name) !== undefined;
  }

  /** Like {@link prefetchRanks}. */
  prefetch(names: readonly string[]): void {
    if (names.length > 1) this.entries.prefetch(names);
  }

  /** The names with these ranks, each followed by its value if the type has one, hidden or not. See {@link piecesOf}. */
  pieces(ranks: readonly [number, number] = [0, this.rankCount], bytesMax?: number): Iterable<string[]> {
    return piecesOf(this.entries, ranks, bytesMax);
  }

  /** It may be that of a hidden field. */
  nameAt(rank: number): string {
    return this.entries.slice(rank, rank + 1)[0]!;
  }

  countNamesBelow(name: string): number {
    return this.entries.countBelow(name);
  }

  /** The rank, by name, at which the elements from rank `from` on reach about `bytesMax`. It is above `from`. */
  endWithin(from: number, bytesMax: number): number {
    return this.entries.endWithin(from, bytesMax);
  }
}
