/** Holds the values that watchers have yet to receive, within one limit for the node. It evicts the oldest first. */

import { RecencyMap } from '../../../base/recency-map.ts';
import type { Value } from '../../../collections/collection.ts';
import type { Version } from '../../../version/version.ts';
import { ENTRY_BYTES } from './limits.ts';
import type { Entry } from './state-log.ts';

const SMALL_BYTES_MAX = 16 * 1024;

export class ValueCache {
  readonly #bytesMax: number;
  readonly #sizes = new RecencyMap<Entry, number>();
  /** The last large value of each key, for as long as any gateway is sending it. */
  readonly #sent = new WeakMap<Entry, { readonly version: Version; readonly value: WeakRef<Value> }>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The newest value always stays, so that a watcher that waits for it can continue. */
  set(entry: Entry, value: Value): void {
    this.delete(entry);
    const bytes = value.length + ENTRY_BYTES;
    while (this.#sizes.size > 0 && this.#bytes + bytes > this.#bytesMax) this.delete(this.#sizes.oldest!.key);
    entry.value = value.length > SMALL_BYTES_MAX ? this.#shared(entry, value) : value;
    this.#sizes.set(entry, bytes);
    this.#bytes += bytes;
  }

  /** Each watcher that joins reads the key again. Those that find the same state must get the same object, which is encoded once. */
  #shared(entry: Entry, value: Value): Value {
    const { version } = entry;
    const sent = this.#sent.get(entry);
    const earlier =
      sent?.version.time === version.time && sent.version.node === version.node
        ? sent.value.deref()
        : undefined;
    if (earlier === undefined) this.#sent.set(entry, { version, value: new WeakRef(value) });
    return earlier ?? value;
  }

  delete(entry: Entry): void {
    if (entry.value === undefined) return;
    entry.value = undefined;
    this.#bytes -= this.#sizes.get(entry)!;
    this.#sizes.delete(entry);
  }
}
