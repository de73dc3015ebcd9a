/** The stored promises that a start could not read. A replica that voted without them could break them, so it recovers their slots. */
import type { NamelessEntry } from '../../../ports/storage-engine.ts';
import { ALL_SLOTS, type Slot } from '../../../ring/slot.ts';
import type { Generation } from '../../../storage/generation.ts';
import { recordKeyOfPromise, slotOfEngineKey } from '../../../storage/keyspace.ts';

export class LostPromises {
  readonly #corrupt: readonly Uint8Array[];
  readonly #nameless: readonly NamelessEntry[];

  /**
   * @param corrupt the engine keys of the promises whose ballots are unreadable.
   * @param nameless the metadata entries whose keys are unreadable.
   */
  constructor(corrupt: readonly Uint8Array[], nameless: readonly NamelessEntry[]) {
    this.#corrupt = corrupt;
    this.#nameless = nameless;
  }

  /** A nameless entry may be any metadata, such as a promise, a GC watermark or an exclusion of any slot. */
  get slots(): readonly Slot[] {
    if (this.#nameless.length > 0) return ALL_SLOTS;
    return this.#corrupt.map((key) => slotOfEngineKey(recordKeyOfPromise(key)));
  }

  /** Deletes the entries. Call it only after their slots have been recorded as needing recovery. */
  drop(generation: Generation): void {
    for (const key of this.#corrupt) generation.delete(key);
    generation.removeNameless(this.#nameless);
  }
}
