/** Holds the values that watchers have yet to receive, within one limit for the node. It evicts the oldest first. */
import { RecencyMap } from '../../base/recency-map.js';
import type { Value } from '../../collections/collection.js';
import { ENTRY_BYTES } from './limits.js';
import type { Entry } from './state-log.js';

export class ValueCache {
  readonly #bytesMax: number;
  readonly #sizes = new RecencyMap<Entry, number>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The newest value always stays, so that a watcher that waits for it can continue. */
  set(entry: Entry, value: Value): void {
    this.delete(entry);
    const bytes = value.length + ENTRY_BYTES;
    while (this.#sizes.size > 0 && this.#bytes + bytes > this.#bytesMax) this.delete(this.#sizes.oldest!.key);
    entry.value = value;
    this.#sizes.set(entry, bytes);
    this.#bytes += bytes;
  }

  delete(entry: Entry): void {
    if (entry.value === undefined) return;
    entry.value = undefined;
    this.#bytes -= this.#sizes.get(entry)!;
    this.#sizes.delete(entry);
  }
}
