/**
 * The four types of collections, as mutable objects. An editor starts from a {@link Collection}, which it never changes,
 * or empty. All strings are Latin-1, one character per byte.
 */
import { Collection, type CollectionType, WIDTHS } from './collection.js';
import { EMPTY_SECTION } from './entries.js';
import { SCORE_BYTES, scoreIn, scoreKey } from './score-key.js';
import type { SectionEditor } from './section-editor.js';

/** Sorts after every string of bytes. */
export const AFTER_ALL = '\u0100';

export abstract class Editor {
  readonly type: CollectionType;
  protected readonly entries: SectionEditor;
  protected readonly sections: readonly SectionEditor[];
  readonly #from: Collection;

  /** @param from must have this type. */
  constructor(type: CollectionType, from: Collection | undefined) {
    this.type = type;
    this.#from =
      from ??
      Collection.of(
        type,
        WIDTHS[type].map(() => EMPTY_SECTION),
      );
    this.sections = WIDTHS[type].map((_, i) => this.#from.open(i));
    this.entries = this.sections[0]!;
  }

  get size(): number {
    return this.entries.count;
  }

  /** The encoded size of the entries in the first section. */
  get bytes(): number {
    return this.entries.bytes;
  }

  get isChanged(): boolean {
    return this.entries.isChanged;
  }

  get isPaged(): boolean {
    return this.#from.isPaged;
  }

  /** Call it before a loop over the elements with these ranks, so that their missing pages are loaded together. */
  prefetchRanks(ranks: readonly number[]): void {
    // The last section gives the ranks of a sorted set.
    if (ranks.length > 1) this.sections.at(-1)!.prefetchRanks(ranks);
  }

  /** The current contents; undefined if there are none, because an empty collection is never stored. */
  seal(): Collection | undefined {
    return this.size === 0 ? undefined : this.#from.withEdits(this.sections);
  }
}

/** A type whose first section is sorted by *name*: a field or a member. */
export abstract class NamedEditor extends Editor {
  has(name: string): boolean {
    return this.entries.get(name) !== undefined;
  }

  /** Like {@link prefetchRanks}. */
  prefetch(names: readonly string[]): void {
    if (names.length > 1) this.entries.prefetch(names);
  }

  countNamesBelow(name: string): number {
    return this.entries.countBelow(name);
  }

  /** The rank, by name, at which the elements from rank `from` on reach about `bytesMax`. It is above `from`. */
  endWithin(from: number, bytesMax: number): number {
    return this.entries.endWithin(from, bytesMax);
  }
}

/** Entries of a field and its value, sorted by field. */
export class HashEditor extends NamedEditor {
  constructor(from?: Collection) {
    super('hash', from);
  }

  get(field: string): string | undefined {
    return this.entries.get(field);
  }

  /** @returns whether the field is new. */
  set(field: string, value: string): boolean {
    return this.entries.put([field, value]);
  }

  delete(field: string): boolean {
    return this.entries.delete(field);
  }

  /** The fields with ranks in [from, to), and their values. */
  pairs(from?: number, to?: number): [field: string, value: string][] {
    const strings = this.entries.slice(from, to);
    const pairs: [string, string][] = [];
    for (let i = 0; i < strings.length; i += 2) pairs.push([strings[i]!, strings[i + 1]!]);
    return pairs;
  }
}

/** Sorted members. */
export class SetEditor extends NamedEditor {
  constructor(from?: Collection) {
    super('set', from);
  }

  /** @returns whether the member is new. */
  add(member: string): boolean {
    return this.entries.put([member]);
  }

  delete(member: string): boolean {
    return this.entries.delete(member);
  }

  /** Those with ranks in [from, to). */
  members(from?: number, to?: number): string[] {
    return this.entries.slice(from, to);
  }
}

export class ListEditor extends Editor {
  constructor(from?: Collection) {
    super('list', from);
  }

  /** Those with indexes in [from, to). */
  elements(from?: number, to?: number): string[] {
    return this.entries.slice(from, to);
  }

  /** @param index from 0 to the size. */
  insert(index: number, element: string): void {
    this.entries.insertAt(index, [element]);
  }

  /** @param index below the size. */
  replace(index: number, element: string): void {
    this.entries.replaceAt(index, [element]);
  }

  removeRange(from: number, to: number): void {
    this.entries.removeRange(from, to);
  }
}

export type Scored = readonly [member: string, score: number];

/** Two sorted sections: entries of a member and its score key, and entries of the score key followed by the member. */
export class SortedSetEditor extends NamedEditor {
  readonly #byScore: SectionEditor;

  constructor(from?: Collection) {
    super('zset', from);
    this.#byScore = this.sections[1]!;
  }

  scoreOf(member: string): number | undefined {
    const key = this.entries.get(member);
    return key === undefined ? undefined : scoreIn(key);
  }

  /** Those with ranks in [from, to), in byte order. */
  members(from?: number, to?: number): string[] {
    return this.entries.slice(from, to).filter((_, i) => i % 2 === 0);
  }

  /** {@link members}, and their scores. */
  byMember(from?: number, to?: number): Scored[] {
    const strings = this.entries.slice(from, to);
    return Array.from({ length: strings.length / 2 }, (_, i) => [
      strings[2 * i]!,
      scoreIn(strings[2 * i + 1]!),
    ]);
  }

  /** {@link prefetch} for members that will be deleted, or given the scores in `next`. */
  prefetchEdits(members: readonly string[], next: readonly Scored[] = []): void {
    if (!this.isPaged || members.length < 2) return;
    this.entries.prefetch(members);
    const keys = next.map(([member, score]) => scoreKey(score) + member);
    for (const member of members) {
      const key = this.entries.get(member);
      if (key !== undefined) keys.push(key + member);
    }
    this.#byScore.prefetch(keys);
  }

  rankOf(member: string): number | undefined {
    const key = this.entries.get(member);
    return key === undefined ? undefined : this.#byScore.countBelow(key + member);
  }

  /** @param score not NaN. */
  set(member: string, score: number): void {
    const [key, previous] = [scoreKey(score), this.entries.get(member)];
    if (key === previous) return;
    if (previous !== undefined) this.#byScore.delete(previous + member);
    this.entries.put([member, key]);
    this.#byScore.put([key + member]);
  }

  delete(member: string): boolean {
    const key = this.entries.get(member);
    return key !== undefined && this.entries.delete(member) && this.#byScore.delete(key + member);
  }

  /** The members with ranks in [from, to), ordered by score and then by member. */
  range(from?: number, to?: number): Scored[] {
    return this.#byScore.slice(from, to).map((key) => [key.slice(SCORE_BYTES), scoreIn(key)]);
  }

  /** It reads the members that it removes or those that it keeps, whichever are fewer. */
  removeRange(from: number, to: number): void {
    if (2 * (Math.min(to, this.size) - from) <= this.size) {
      const members = this.#byScore.slice(from, to).map((key) => key.slice(SCORE_BYTES));
      this.prefetch(members);
      for (const member of members) this.entries.delete(member);
      this.#byScore.removeRange(from, to);
    } else {
      this.#byScore.removeRange(from, to);
      this.entries.removeRange(0, this.size);
      for (const key of this.#byScore.slice())
        this.entries.put([key.slice(SCORE_BYTES), key.slice(0, SCORE_BYTES)]);
    }
  }

  /** The number of members that sort before this score and member. */
  countBelow(score: number, member: string): number {
    return this.#byScore.countBelow(scoreKey(score) + member);
  }
}

export const EDITORS = { hash: HashEditor, set: SetEditor, zset: SortedSetEditor, list: ListEditor } as const;
export type EditorOf<Type extends CollectionType> = InstanceType<(typeof EDITORS)[Type]>;
