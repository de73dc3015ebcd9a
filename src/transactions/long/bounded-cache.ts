/** Keeps the most recently used values, up to a total size. */
import { RecencyMap } from '../../base/recency-map.ts';

export class BoundedCache<K, V> {
  readonly #entries = new RecencyMap<K, { readonly value: V; readonly bytes: number }>();
  #bytesLeft: number;

  constructor(bytesMax: number) {
    this.#bytesLeft = bytesMax;
  }

  has(key: K): boolean {
    return this.#entries.has(key);
  }

  get(key: K): V | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#entries.set(key, entry);
    return entry?.value;
  }

  /** @param key not in the cache. It stays until the next call, whatever its size. */
  add(key: K, value: V, bytes: number): void {
    this.#bytesLeft -= bytes;
    while (this.#bytesLeft < 0 && this.#entries.size > 0) {
      const oldest = this.#entries.oldest!;
      this.#bytesLeft += oldest.value.bytes;
      this.#entries.delete(oldest.key);
    }
    this.#entries.set(key, { value, bytes });
  }
}
