/**
 * Builds missing Merkle trees while their slots stay in use: after a crash, after a storage failure, and after a
 * corrupt record was found. It handles a page of neighbouring slots in one sweep:
 *
 * 1. Start buffering the writes to those slots.
 * 2. Wait until all earlier writes have reached the log.
 * 3. Read a snapshot, and add every record whose key has no buffered write. From a slot's first record on, writes to
 *    its other keys update the tree directly.
 * 4. Add the newest buffered write of each key.
 *
 * A slot with an entry whose record or key is unreadable is *in doubt*. It gets no tree, because that would pass for the
 * slot's whole content, and it is retried later. The provisional records that a sweep reads are added to their index.
 */
import type { Clock } from '../../ports/clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { Scheduler } from '../../scheduling/scheduler.ts';
import { checkRecord, holdsRoot, isProvisional } from '../../version/record.ts';
import { ChunkSize } from '../chunks.ts';
import { SLOT_BYTES, slotOfEngineKey, slotRange } from '../keyspace.ts';
import type { Storage } from '../storage.ts';
import type { ProvisionalIndex } from './provisional-index.ts';
import { PAGE_COUNT, PAGE_SLOTS, type SlotTrees } from './slot-trees.ts';

/** Delay before retrying a slot with a corrupt record, in milliseconds. The record may be repaired in the meantime. */
export const RETRY_MS = 1500;

export interface TreeBuilderOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly store: { forgetLogged(slot: number): void };
  readonly storage: Storage;
  readonly trees: SlotTrees;
  readonly provisional: ProvisionalIndex;
  readonly hasher: KeyHasher;
  /** Called for each corrupt record, to start its repair. */
  readonly onCorrupt: (engineKey: Uint8Array, record: Uint8Array) => void;
  /** Called for each record that holds the root of a paged collection. */
  readonly onRoot?: (slot: Slot) => void;
  readonly log: Log;
}

export class TreeBuilder {
  readonly #options: TreeBuilderOptions;
  readonly #chunk = new ChunkSize();
  #sweeping: Promise<void> | undefined;
  #isStopped = false;
  /** Slots with a corrupt record, and the monotonic time at which to retry each. */
  readonly #retryAtMs = new Map<number, number>();
  readonly #key = new KeyRef();
  #nextPage = 0;
  /** Counters since the node started. */
  builtSlots = 0;
  recordsRead = 0;

  constructor(options: TreeBuilderOptions) {
    this.#options = options;
  }

  get isBusy(): boolean {
    return this.#sweeping !== undefined;
  }

  /** Number of slots waiting for a retry because of a corrupt record. */
  get restingSlots(): number {
    return this.#retryAtMs.size;
  }

  /** Starts building the missing trees, unless a sweep is running. Called periodically. */
  wake(): void {
    const { trees, storage } = this.#options;
    if (this.#isStopped || this.#sweeping !== undefined || trees.builtCount === SLOT_COUNT) return;
    if (storage.generation.hasEnded || this.#nextSlots() === undefined) return;
    this.#sweeping = this.#sweep().finally(() => {
      this.#sweeping = undefined;
    });
  }

  /** Resolves when the current sweep has stopped. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#sweeping;
  }

  async #sweep(): Promise<void> {
    const { storage, log } = this.#options;
    const { generation } = storage;
    for (let tries = 0; tries < PAGE_COUNT && !this.#isStopped && !generation.hasEnded; tries++) {
      const slots = this.#nextSlots();
      if (slots === undefined) return;
      this.#nextPage = (slots[0]! / PAGE_SLOTS + 1) | 0;
      try {
        await this.#build(slots);
      } catch (error) {
        // Storage has failed or is closing.
        log.debug('cannot build Merkle trees', { error: messageOrCrash(this.#options.clock, error) });
        this.#abandon(slots);
        return;
      }
    }
  }

  /** The slots of the next page that need a tree. */
  #nextSlots(): Slot[] | undefined {
    const { trees, clock } = this.#options;
    const now = clock.monotonicMs();
    for (let i = 0; i < PAGE_COUNT; i++) {
      const first = ((this.#nextPage + i) % PAGE_COUNT) * PAGE_SLOTS;
      const slots: Slot[] = [];
      for (let slot = first; slot < first + PAGE_SLOTS; slot++) {
        if (!trees.isBuilt(slot) && (this.#retryAtMs.get(slot) ?? 0) <= now) slots.push(slot as Slot);
      }
      if (slots.length > 0) return slots;
    }
    return undefined;
  }

  async #build(slots: readonly Slot[]): Promise<void> {
    const { trees, storage, store, scheduler } = this.#options;
    for (const slot of slots) {
      this.#retryAtMs.delete(slot);
      // A record may have become unreadable, and its version must not stand in for it.
      store.forgetLogged(slot);
      trees.beginBuilding(slot);
    }
    const range = { from: slotRange(slots[0]!).from, to: slotRange(slots.at(-1)!).to, isUnordered: true };
    const { isComplete, corruptSlots } = await storage.generation.scan(
      range,
      async (entries, work) => {
        for (const [key, record] of entries) this.#add(key, record);
        this.recordsRead += entries.length;
        if (entries.length > 0) await scheduler.turn('trees', work);
        return this.#isStopped && 'stop';
      },
      this.#chunk,
    );
    for (const slot of slots) if (corruptSlots.has(slot)) this.#onDoubt(slot);
    if (!isComplete) return this.#abandon(slots);
    for (const slot of slots) if (trees.finishBuilding(slot)) this.builtSlots++;
  }

  #add(engineKey: Uint8Array, record: Uint8Array): void {
    const { trees, provisional, onCorrupt } = this.#options;
    const slot = slotOfEngineKey(engineKey);
    // Also in a slot that gets no tree, which may last for as long as one of its records is corrupt.
    if (isProvisional(record)) provisional.fill(this.#keyOf(engineKey), record);
    if (holdsRoot(record)) this.#options.onRoot?.(slot);
    if (!trees.isBuilding(slot)) return;
    const key = this.#keyOf(engineKey);
    if (checkRecord(record, key.hashLo)) return trees.add(key, record, 0);
    this.#onDoubt(slot);
    onCorrupt(engineKey, record);
  }

  #onDoubt(slot: Slot): void {
    const { trees, clock } = this.#options;
    trees.forget(slot);
    trees.doubtful.add(slot);
    this.#retryAtMs.set(slot, clock.monotonicMs() + RETRY_MS);
  }

  /** Valid until the next call. */
  #keyOf(engineKey: Uint8Array): KeyRef {
    const { hasher } = this.#options;
    const keyLength = engineKey.length - SLOT_BYTES;
    hasher.hashRange(engineKey, SLOT_BYTES, keyLength);
    this.#key.set(engineKey, SLOT_BYTES, keyLength, hasher.hi, hasher.lo);
    return this.#key;
  }

  #abandon(slots: readonly Slot[]): void {
    const { trees } = this.#options;
    for (const slot of slots) if (trees.isBuilding(slot)) trees.forget(slot);
  }
}
