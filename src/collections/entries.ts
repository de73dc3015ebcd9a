/**
 * Reads and edits one section of a flat collection: a sequence of entries, by rank or, if it is sorted, by their first string.
 *
 * Edits are copy-on-write, page by page. The section that an editor starts from never changes, so a failed command
 * needs no undo, and a batch of commands shares all the pages that it does not touch.
 */

import { COPIED_BYTES_PER_STEP, spend, spendOnScan } from '../base/work-meter.ts';
import { type FieldOrder, ORDERED_FIELDS_MAX } from './field-order.ts';
import { DraftPage, isOversized, PAGE_BYTES_MAX, PAGE_ENTRIES_MAX, type Page } from './page.ts';
import { requireEntrySize, type SectionEditor, type Width } from './section-editor.ts';

/** Immutable. No page is empty. */
export interface Section {
  readonly pages: readonly Page[];
  /** The totals of the pages. */
  readonly count: number;
  readonly bytes: number;
}

export const EMPTY_SECTION: Section = { pages: [], count: 0, bytes: 0 };

/** Whether a section has more pages than the format allows. Every operation pays for each page. */
export function isFragmented({ pages, count, bytes }: Section): boolean {
  return pages.length > 2 + count / 16 + bytes / 1024;
}

/** The index of a page, and of an entry in it. The latter may equal the page's count. */
interface Position {
  readonly at: number;
  readonly index: number;
}

const STEPS_PER_STRING = 2;
const SEARCH_STEPS = 30;
const EDIT_STEPS = 12;
/** More than the copy takes, so that the work limit also bounds the page lists in a transaction's undo log. */
const STEPS_PER_COPIED_PAGE = 2;
/** The ranges of a larger section do not stay decoded, which would take several times its size. */
const DECODED_BYTES_MAX = 1024 * 1024;
const NOTHING: readonly string[] = [];

export class Entries implements SectionEditor {
  count: number;
  bytes: number;
  readonly order: FieldOrder | undefined;
  readonly #width: Width;
  #pages: readonly Page[];
  /** The same array as `#pages`, once this editor has its own. */
  #ownPages: Page[] | undefined;
  /** Marks the pages that this editor has copied since it was sealed. */
  #owner: object | undefined;

  constructor({ pages, count, bytes }: Section, width: Width, order?: FieldOrder) {
    this.order = order;
    this.#pages = pages;
    this.count = count;
    this.bytes = bytes;
    this.#width = width;
  }

  get isChanged(): boolean {
    return this.#ownPages !== undefined;
  }

  /** The current contents. Later edits do not affect the result. */
  seal(): Section {
    if (isFragmented({ pages: this.#pages, count: this.count, bytes: this.bytes })) this.#mergeAll();
    this.#ownPages = undefined;
    this.#owner = undefined;
    return { pages: this.#pages, count: this.count, bytes: this.bytes };
  }

  // All pages are in memory.

  prefetch(): void {}

  prefetchRanks(): void {}

  prefetchRange(): void {}

  forgetReads(): void {}

  countKeysWithin(keys: readonly string[]): number {
    return keys.length;
  }

  // By rank.

  slice(from = 0, to = this.count): string[] {
    const strings: string[] = [];
    let left = (Math.min(to, this.count) - from) * this.#width;
    for (let { at, index } = this.#locate(from); left > 0; at++, index = 0) {
      const page = this.#pages[at]!;
      spend(page.count * this.#width * STEPS_PER_STRING);
      spendOnScan(page.bytes);
      const source = this.bytes > DECODED_BYTES_MAX && to - from > 1 ? page.peek() : page.strings();
      for (let i = index * this.#width; i < source.length && left > 0; i++, left--) strings.push(source[i]!);
    }
    return strings;
  }

  endWithin(from: number, bytesMax: number): number {
    const { at: first, index } = this.#locate(from);
    let end = from - index;
    for (let at = first, left = bytesMax; at < this.#pages.length; at++) {
      left -= this.#pages[at]!.bytes;
      if (left < 0 && at > first) break;
      end += this.#pages[at]!.count;
    }
    return end;
  }

  /** It assumes entries of average length. */
  countAtEnd([from, to]: readonly [number, number], bytesMax: number): number {
    return from < to ? Math.min(to - from, Math.ceil((bytesMax * this.count) / this.bytes)) : 0;
  }

  ranksOf(key: string, from: number, to: number): number[] {
    const strings = this.slice(from, to);
    const ranks: number[] = [];
    for (let i = strings.indexOf(key); i >= 0; i = strings.indexOf(key, i + 1)) ranks.push(from + i);
    return ranks;
  }

  insertAt(rank: number, entry: readonly string[]): void {
    this.#splice(this.#locate(rank), 0, entry);
  }

  replaceAt(rank: number, entry: readonly string[]): void {
    this.#splice(this.#locate(rank), 1, entry);
  }

  removeRange(from: number, to: number): void {
    for (let left = Math.min(to, this.count) - from; left > 0;) {
      const { at, index } = this.#locate(from);
      const before = this.count;
      if (index === 0 && this.#pages[at]!.count <= left) this.#dropPages(at, left);
      else this.#splice({ at, index }, Math.min(left, this.#pages[at]!.count - index), NOTHING);
      left -= before - this.count;
    }
  }

  // By the first string, in a sorted section.

  get(key: string): string | undefined {
    const position = this.#search(key);
    if (!this.#holds(position, key)) return undefined;
    return this.#pages[position.at]!.strings()[(position.index + 1) * this.#width - 1];
  }

  put(entry: readonly string[]): boolean {
    const position = this.#search(entry[0]!);
    const isNew = !this.#holds(position, entry[0]!);
    if (isNew) this.#orderIfSmall()?.onAdded(this.#rankOf(position), this.count);
    if (isNew || this.#width > 1) this.#splice(position, isNew ? 0 : 1, entry);
    return isNew;
  }

  delete(key: string): boolean {
    const position = this.#search(key);
    if (!this.#holds(position, key)) return false;
    this.#orderIfSmall()?.onRemoved(this.#rankOf(position), this.count);
    this.#splice(position, 1, NOTHING);
    return true;
  }

  countBelow(key: string): number {
    return this.#rankOf(this.#search(key));
  }

  /** A larger hash has no order to update, and each rank would cost a pass over its pages. */
  #orderIfSmall(): FieldOrder | undefined {
    return this.count <= ORDERED_FIELDS_MAX ? this.order : undefined;
  }

  #rankOf({ at, index }: Position): number {
    let rank = index;
    for (let i = 0; i < at; i++) rank += this.#pages[i]!.count;
    spendOnScan(at);
    return rank;
  }

  /** Counts from the nearer end, so that both ends of a list are found at once. */
  #locate(rank: number): Position {
    const pages = this.#pages;
    if (rank * 2 < this.count || pages.length === 0) {
      let at = 0;
      let index = rank;
      for (; at < pages.length && index >= pages[at]!.count; at++) index -= pages[at]!.count;
      spendOnScan(at);
      return { at, index };
    }
    let at = pages.length - 1;
    let start = this.count - pages[at]!.count;
    while (start > rank) start -= pages[--at]!.count;
    spendOnScan(pages.length - at);
    return { at, index: rank - start };
  }

  /** The position of the first entry whose key is not below this one. */
  #search(key: string): Position {
    const pages = this.#pages;
    if (pages.length === 0) return { at: 0, index: 0 };
    let at = 0;
    for (let last = pages.length - 1; at < last;) {
      const middle = (at + last + 1) >>> 1;
      if (pages[middle]!.first() <= key) at = middle;
      else last = middle - 1;
    }
    const strings = pages[at]!.strings();
    let index = 0;
    for (let end = pages[at]!.count; index < end;) {
      const middle = (index + end) >>> 1;
      if (strings[middle * this.#width]! < key) index = middle + 1;
      else end = middle;
    }
    spend(SEARCH_STEPS + key.length / COPIED_BYTES_PER_STEP);
    return { at, index };
  }

  #holds({ at, index }: Position, key: string): boolean {
    return this.#pages[at]?.strings()[index * this.#width] === key;
  }

  #splice({ at, index }: Position, removed: number, added: readonly string[]): void {
    spend(EDIT_STEPS);
    requireEntrySize(added);
    const page = this.#draftAt(at);
    const { count, bytes } = page;
    page.splice(index, removed, added);
    this.count += page.count - count;
    this.bytes += page.bytes - bytes;
    if (page.count === 0) this.#editPages().splice(at, 1);
    else if (added.length > 0) this.#split(at);
    else if (!this.#mergeWithNext(at) && at > 0) this.#mergeWithNext(at - 1);
  }

  /** Drops as many whole pages from `at` on as have at most `countMax` entries together. */
  #dropPages(at: number, countMax: number): void {
    const pages = this.#editPages();
    let end = at;
    for (let left = countMax; end < pages.length && pages[end]!.count <= left; end++) {
      const { count, bytes } = pages[end]!;
      left -= count;
      this.count -= count;
      this.bytes -= bytes;
    }
    pages.splice(at, end - at);
  }

  #split(at: number): void {
    const page = this.#pages[at]!;
    if (!isOversized(page)) return;
    const [strings, middle] = [page.strings(), (page.count >>> 1) * this.#width];
    this.#editPages().splice(
      at,
      1,
      this.#draft(strings.slice(0, middle)),
      this.#draft(strings.slice(middle)),
    );
    this.#split(at + 1);
    this.#split(at);
  }

  /** Keeps deletions from leaving many tiny pages. */
  #mergeWithNext(at: number): boolean {
    const page = this.#pages[at]!;
    const next = this.#pages[at + 1];
    if (next === undefined) return false;
    if (page.count + next.count > PAGE_ENTRIES_MAX / 2 || page.bytes + next.bytes > PAGE_BYTES_MAX / 2)
      return false;
    this.#editPages().splice(at, 2, this.#draft([...page.strings(), ...next.strings()]));
    return true;
  }

  /** Leaves half as many pages as {@link isFragmented} allows, or fewer. Only unusual edits make it necessary. */
  #mergeAll(): void {
    const pages = this.#editPages();
    for (const page of pages.splice(0)) if (pages.push(page) > 1) this.#mergeWithNext(pages.length - 2);
  }

  #draftAt(at: number): DraftPage {
    const pages = this.#editPages();
    const page = pages[at];
    if (page instanceof DraftPage && page.owner === this.#owner) return page;
    const draft = this.#draft(page?.strings().slice() ?? [], page?.bytes);
    pages[at] = draft;
    return draft;
  }

  #draft(strings: string[], bytes?: number): DraftPage {
    spend(strings.length);
    this.#owner ??= {};
    return new DraftPage(this.#owner, strings, this.#width, bytes);
  }

  #editPages(): Page[] {
    if (this.#ownPages === undefined) {
      this.#ownPages = this.#pages.slice();
      this.#pages = this.#ownPages;
      spend(this.#pages.length * STEPS_PER_COPIED_PAGE);
    }
    return this.#ownPages;
  }
}
