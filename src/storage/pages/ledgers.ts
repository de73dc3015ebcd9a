/** The ledgers of the keys that have changed since their last sweep, or are pinned or held. Other keys take no memory. */

import { copyBytes } from '../../base/bytes.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EngineReader } from '../../ports/storage-engine.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { checkRecord, recordRoot } from '../../version/record.ts';
import { engineKey } from '../keyspace.ts';
import type { RecordStore } from '../records/record-store.ts';
import { Ledger } from './ledger.ts';
import type { PageSlots } from './page-slots.ts';

/** Undefined if the key has no tree. */
export type FoundRoot = Uint8Array | undefined | 'unreadable';

/** Deletions can outrun the sweeper, and a snapshot can stop it. */
export const TRACKED_KEYS_MAX = 32_768;

export interface LedgersOptions {
  readonly clock: Clock;
  readonly engine: EngineReader;
  readonly store: Pick<RecordStore, 'peekCommitted'>;
}

export class Ledgers {
  readonly #clock: Clock;
  readonly #engine: EngineReader;
  readonly #store: LedgersOptions['store'];
  readonly #slots: PageSlots;
  readonly #byId = new Map<string, Ledger>();
  #last: Ledger | undefined;

  constructor({ clock, engine, store }: LedgersOptions, slots: PageSlots) {
    this.#store = store;
    this.#clock = clock;
    this.#engine = engine;
    this.#slots = slots;
  }

  get size(): number {
    return this.#byId.size;
  }

  /** Oldest first. */
  all(): Iterable<Ledger> {
    return this.#byId.values();
  }

  /** The ledger of a key whose pages or record are changing. The change must not have committed yet. */
  changing(key: KeyRef): Ledger {
    const ledger = this.#of(key);
    ledger.changedAtMs ??= this.#clock.monotonicMs();
    if (ledger.hasBase) return ledger;
    const root = this.committedRoot(key);
    if (root === 'unreadable') this.#slots.requestListing(slotOf(key.hashHi));
    ledger.hasBase = true;
    ledger.base = root instanceof Uint8Array ? copyBytes(root) : undefined;
    ledger.onRoot(ledger.base);
    ledger.storedBytes = ledger.liveBytes;
    return ledger;
  }

  /** Like {@link changing}, but without room for another ledger it leaves the key's garbage to a listing. */
  tryChanging(key: KeyRef): Ledger | undefined {
    if (this.size < TRACKED_KEYS_MAX || this.#byId.has(key.id())) return this.changing(key);
    this.#slots.requestListing(slotOf(key.hashHi));
    return undefined;
  }

  /** Pins a tree of the key, or holds all its pages. The returned release may be called more than once. */
  keep(key: KeyRef, root: Uint8Array | 'all'): () => void {
    const ledger = this.#of(key);
    const pin = root === 'all' ? undefined : copyBytes(root);
    if (pin === undefined) ledger.holds++;
    else ledger.pins.add(pin);
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      if (pin === undefined) ledger.holds--;
      else {
        ledger.pins.delete(pin);
        ledger.onUnpinned(this.#clock.monotonicMs());
      }
      this.dropIfIdle(ledger);
    };
  }

  /** The root of the record in the engine, whatever is queued. */
  committedRoot(key: KeyRef): FoundRoot {
    const cached = this.#store.peekCommitted(key);
    if (cached !== undefined) return recordRoot(cached);
    try {
      const record = this.#engine.getSync(engineKey(slotOf(key.hashHi), key.key()));
      if (record === undefined) return undefined;
      return checkRecord(record, key.hashLo) ? recordRoot(record) : 'unreadable';
    } catch {
      return 'unreadable';
    }
  }

  dropIfIdle(ledger: Ledger): void {
    if (!ledger.isIdle) return;
    this.#byId.delete(ledger.id);
    this.#last = undefined;
  }

  forgetChanges(): void {
    for (const ledger of this.all()) {
      ledger.forgetChanges();
      this.dropIfIdle(ledger);
    }
  }

  #of(key: KeyRef): Ledger {
    if (this.#last?.key.equals(key)) return this.#last;
    this.#last = this.#byId.get(key.id()) ?? new Ledger(key);
    this.#byId.set(this.#last.id, this.#last);
    return this.#last;
  }
}
