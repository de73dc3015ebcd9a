/**
 * A map in the order in which its keys were set last, for what is remembered for a while and forgotten from the oldest on.
 *
 * A `Map` has an order, too, but V8 leaves a hole for each deletion until it builds the table anew. Looking for the oldest entry walks over all of
 * them, and so does a look-up of a key that is deleted and set again and again: tens of microseconds each among 100,000 entries. Here
 * the order is a linked list, and a key that is set again stays in the table.
 */

export interface RecentEntry<K, V> {
  readonly key: K;
  readonly value: V;
  /** The one that was set next. It is still there right after this one was deleted, so that a walk can go on. */
  readonly newer: RecentEntry<K, V> | undefined;
}

interface Link<K, V> {
  readonly key: K;
  value: V;
  older: Link<K, V> | undefined;
  newer: Link<K, V> | undefined;
}

export class RecencyMap<K, V> {
  readonly #links = new Map<K, Link<K, V>>();
  #oldest: Link<K, V> | undefined;
  #newest: Link<K, V> | undefined;

  get size(): number {
    return this.#links.size;
  }

  /** Where a walk begins. On the way nothing may be set, and only the entry at hand be deleted. */
  get oldest(): RecentEntry<K, V> | undefined {
    return this.#oldest;
  }

  has(key: K): boolean {
    return this.#links.has(key);
  }

  get(key: K): V | undefined {
    return this.#links.get(key)?.value;
  }

  /** The key is the newest from now on, whether it was there or not. */
  set(key: K, value: V): void {
    let link = this.#links.get(key);
    if (link === undefined) {
      link = { key, value, older: undefined, newer: undefined };
      this.#links.set(key, link);
    } else {
      this.#unlink(link);
      link.value = value;
      link.newer = undefined;
    }
    link.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = link;
    else this.#newest.newer = link;
    this.#newest = link;
  }

  delete(key: K): void {
    const link = this.#links.get(key);
    if (link === undefined) return;
    this.#links.delete(key);
    this.#unlink(link);
  }

  clear(): void {
    this.#links.clear();
    this.#oldest = this.#newest = undefined;
  }

  /** The walk from {@link oldest} on, where an allocation for each step does not matter. */
  *[Symbol.iterator](): Generator<[K, V]> {
    for (let link = this.#oldest; link !== undefined; link = link.newer) yield [link.key, link.value];
  }

  *values(): Generator<V> {
    for (let link = this.#oldest; link !== undefined; link = link.newer) yield link.value;
  }

  #unlink({ older, newer }: Link<K, V>): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
