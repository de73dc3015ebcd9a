/**
 * The keys whose held tree lacks a page that no peer could supply. The replica treats their records as corrupt, until
 * the page arrives or another record replaces them (`pages/tree-repair.ts`).
 */
import type { PageRef } from '../../collections/tree/page-source.ts';
import type { KeyRef } from '../../ring/key-ref.ts';

export interface IncompleteKey {
  readonly key: KeyRef;
  /** One of the pages that it lacks. */
  readonly missing: PageRef;
}

export class IncompleteKeys {
  readonly #byId = new Map<string, IncompleteKey>();
  /** The number of keys with each upper half of a hash. */
  readonly #hashes = new Map<number, number>();
  /** A plain field, because every request reads it. */
  size = 0;

  has(key: KeyRef): boolean {
    return this.mayHave(key.hashHi) && this.#byId.has(key.id());
  }

  mayHave(hashHi: number): boolean {
    return this.size > 0 && this.#hashes.has(hashHi | 0);
  }

  all(): IncompleteKey[] {
    return [...this.#byId.values()];
  }

  add(entry: IncompleteKey): void {
    if (!this.has(entry.key)) this.#count(entry.key, 1);
    this.#byId.set(entry.key.id(), entry);
  }

  delete(key: KeyRef): void {
    if (this.size > 0 && this.#byId.delete(key.id())) this.#count(key, -1);
  }

  #count({ hashHi }: KeyRef, change: 1 | -1): void {
    const count = (this.#hashes.get(hashHi | 0) ?? 0) + change;
    if (count === 0) this.#hashes.delete(hashHi | 0);
    else this.#hashes.set(hashHi | 0, count);
    this.size += change;
  }
}
