/**
 * The editor of a hash: entries of a field and its value, sorted by field. No method shows a hidden field, but *ranks* count them,
 * so a range of ranks may have fewer fields than its length, or none.
 */
import type { Collection } from './collection.ts';
import { NamedEditor } from './editor.ts';
import { Deadlines, type PurgeAllowance } from './hash/deadlines.ts';
import { type FieldState, withNothingHidden } from './hash/layout.ts';
import { HASH_CODE, TIMED_HASH_CODE } from './types.ts';

/** The deadline is 0 without a TTL. */
export type FieldRow = [field: string, value: string, deadlineMs: number];

export class HashEditor extends NamedEditor {
  /** Only a timed hash has them. */
  #deadlines: Deadlines | undefined;

  /** @param keepsOrder the hash may start to remember the order in which its fields are added (`field-order.ts`). */
  constructor(from?: Collection, keepsOrder = false) {
    super('hash', from, keepsOrder);
    const state = from?.fieldState;
    if (state !== undefined) this.#openDeadlines(state);
  }

  override get size(): number {
    return this.entries.count - this.hiddenCount;
  }

  get hiddenCount(): number {
    return this.#deadlines?.hiddenCount ?? 0;
  }

  override get isChanged(): boolean {
    return this.entries.isChanged || this.#deadlines?.isChanged === true;
  }

  override has(field: string): boolean {
    return this.get(field) !== undefined;
  }

  get(field: string): string | undefined {
    return this.#deadlines?.hides(field) ? undefined : this.entries.get(field);
  }

  /** @returns whether the field is new. */
  set(field: string, value: string, keepsTtl = false): boolean {
    const wasHidden = this.#deadlines?.hides(field) === true;
    if (wasHidden || !keepsTtl) this.#deadlines?.set(field, 0);
    // A field that has expired comes back as the newest.
    if (wasHidden && this.entries.order !== undefined) this.entries.delete(field);
    return this.entries.put([field, value]) || wasHidden;
  }

  delete(field: string): boolean {
    if (this.#deadlines?.hides(field)) return false;
    this.#deadlines?.set(field, 0);
    return this.entries.delete(field);
  }

  /** In Unix ms. It is 0 if the field has no TTL, and undefined if there is no such field. */
  deadlineOf(field: string): number | undefined {
    const deadlineMs = this.#deadlines?.of(field) ?? 0;
    if (deadlineMs === 0) return this.entries.get(field) === undefined ? undefined : 0;
    return this.#deadlines!.hasPassed(deadlineMs) ? undefined : deadlineMs;
  }

  /** @param deadlineMs 0 removes the TTL. @returns whether there is such a field. */
  setDeadline(field: string, deadlineMs: number): boolean {
    if (this.deadlineOf(field) === undefined) return false;
    if (this.#deadlines === undefined && deadlineMs > 0) {
      this.recode(TIMED_HASH_CODE);
      this.#openDeadlines(withNothingHidden(0));
    }
    this.#deadlines?.set(field, deadlineMs);
    return true;
  }

  /** Hides the fields with deadlines up to the cutoff. @returns how many they are. */
  expire(cutoffMs: number): number {
    return this.#deadlines?.expire(cutoffMs) ?? 0;
  }

  purge(allowance: PurgeAllowance): void {
    this.#deadlines?.purge(allowance);
  }

  /** The fields with ranks in [from, to), and their values. */
  pairs(from?: number, to?: number): [field: string, value: string][] {
    if (this.hiddenCount > 0) return this.rows(from, to).map(([field, value]) => [field, value]);
    const strings = this.entries.slice(from, to);
    const pairs: [string, string][] = [];
    for (let i = 0; i < strings.length; i += 2) pairs.push([strings[i]!, strings[i + 1]!]);
    return pairs;
  }

  /** All {@link pairs}, oldest first. Undefined if the hash remembers no other order than that of the names. */
  pairsAsAdded(): [field: string, value: string][] | undefined {
    const ranks = this.entries.order?.ranks(this.rankCount);
    if (ranks === undefined) return undefined;
    const strings = this.entries.slice();
    const pairs = ranks.map((rank): [string, string] => [strings[2 * rank]!, strings[2 * rank + 1]!]);
    return this.hiddenCount === 0 ? pairs : pairs.filter(([field]) => !this.#deadlines!.hides(field));
  }

  /** {@link pairs} with their deadlines. */
  rows(from?: number, to?: number): FieldRow[] {
    return this.rowsOf(this.entries.slice(from, to));
  }

  /** {@link rows} for the strings of consecutive entries in the first section. */
  rowsOf(strings: readonly string[]): FieldRow[] {
    if (strings.length === 0) return [];
    const fields = strings.filter((_, i) => i % 2 === 0);
    const deadlines = this.#deadlines?.ofRun(fields);
    return fields
      .map((field, i): FieldRow => [field, strings[2 * i + 1]!, deadlines?.[i] ?? 0])
      .filter((row) => !this.#deadlines?.hasPassed(row[2]));
  }

  /** If any field is hidden, it reads all deadlines before this rank. */
  countHiddenBefore(rank: number): number {
    return this.hiddenCount === 0 ? 0 : this.#deadlines!.countHiddenBelow(this.nameAt(rank));
  }

  override prefetch(fields: readonly string[]): void {
    if (this.hiddenCount > 0) this.prefetchDeadlines(fields);
    else super.prefetch(fields);
  }

  override prefetchRanks(ranks: readonly number[]): void {
    super.prefetchRanks(ranks);
    if (this.hiddenCount > 0 && this.isPaged) this.prefetchDeadlines(ranks.map((rank) => this.nameAt(rank)));
  }

  override prefetchRange(ranks: readonly [number, number]): void {
    super.prefetchRange(ranks);
    if (this.hiddenCount > 0) this.#deadlines!.prefetchAll();
  }

  /** {@link prefetch} for {@link rowsOf} on the whole hash. */
  prefetchAllDeadlines(): void {
    this.#deadlines?.prefetchAll();
  }

  /** {@link prefetch} for {@link deadlineOf}. */
  prefetchDeadlines(fields: readonly string[]): void {
    if (this.#deadlines === undefined) super.prefetch(fields);
    else this.#deadlines.prefetch(fields);
  }

  /** {@link prefetch} for fields that will be set, deleted, or given this deadline. */
  prefetchEdits(fields: readonly string[], deadlineMs = 0): void {
    if (this.#deadlines === undefined || !this.isPaged) super.prefetch(fields);
    else this.#deadlines.prefetchEdits(fields, deadlineMs);
  }

  override seal(): Collection | undefined {
    if (this.#deadlines?.count === 0) {
      this.#deadlines = undefined;
      this.recode(HASH_CODE);
    }
    this.#deadlines?.seal();
    return super.seal();
  }

  #openDeadlines(state: FieldState): void {
    this.#deadlines = new Deadlines((index) => this.section(index), state);
  }
}
