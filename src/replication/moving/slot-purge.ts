/**
 * Deletes, in the background, the records of slots that have moved to other nodes, once all their new owners vote. If a
 * slot returns to this node first, the remaining records stay, and catch-up removes those that were deleted in between.
 */
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { Generation } from '../../storage/generation.ts';
import { keyOfEngineKey, wholeSlot } from '../../storage/keyspace.ts';
import { recordNode, recordTime } from '../../version/record.ts';
import type { Coordinator } from '../coordinator.ts';
import { keepsSlot, type Placement } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';

export interface SlotPurgeOptions
  extends Parts<'clock' | 'scheduler' | 'log' | 'hasher' | 'storage' | 'trees' | 'replica' | 'isSound'> {
  readonly coordinator: Coordinator;
}

/** Removals take disk space before a merge frees any, so the purge waits for the log after this many key bytes. */
const QUEUED_BYTES_MAX = 32 * 1024;

export class SlotPurge {
  readonly #options: SlotPurgeOptions;
  readonly #key = new KeyRef();
  /** Cache of the slots that this node should not hold, valid for one placement. */
  #placement: Placement | undefined;
  #foreign: readonly Slot[] = [];
  /** Records deleted since the node started. */
  records = 0;
  /** The key bytes of the removals since the last wait for the log. */
  #queuedBytes = 0;
  #isBusy = false;
  #isStopped = false;
  #running: Promise<void> = Promise.resolve();

  constructor(options: SlotPurgeOptions) {
    this.#options = options;
  }

  onTick(): void {
    const { coordinator, storage } = this.#options;
    if (this.#isBusy || this.#isStopped || storage.isFailed || coordinator.placement.epoch === 0) return;
    // Check on every tick: a record that was in flight when its slot moved can arrive after a purge.
    const slots = this.#slotsToPurge();
    if (slots.length === 0) return;
    this.#isBusy = true;
    this.#running = this.#purge(slots)
      .catch((error) =>
        this.#options.log.debug('could not purge moved slots; will retry', {
          error: messageOrCrash(this.#options.clock, error),
        }),
      )
      .finally(() => {
        this.#isBusy = false;
      });
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  /** Whether this node is known to hold no records, including tombstones. */
  get isEmpty(): boolean {
    const { trees } = this.#options;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (!trees.isBuilt(slot) || trees.counts(slot).records > 0) return false;
    return true;
  }

  /** A previous owner keeps a slot too, because new owners may still catch up from it. */
  keeps(slot: number, placement: Placement): boolean {
    return keepsSlot(placement, slot);
  }

  #slotsToPurge(): readonly Slot[] {
    const { trees, coordinator } = this.#options;
    if (coordinator.placement !== this.#placement) {
      this.#placement = coordinator.placement;
      this.#foreign = ALL_SLOTS.filter((slot) => !this.keeps(slot, coordinator.placement));
    }
    return this.#foreign.filter((slot) => trees.isBuilt(slot) && trees.counts(slot).records > 0);
  }

  async #purge(slots: readonly Slot[]): Promise<void> {
    const { generation } = this.#options.storage;
    let count = 0;
    // A record that is still queued stays until a later tick.
    for (const slot of slots) count += await this.#purgeSlot(slot, generation);
    await this.#committed(generation);
    this.records += count;
    if (count > 0)
      this.#options.log.info('purged slots that moved to other nodes', {
        slots: slots.length,
        records: count,
      });
  }

  async #purgeSlot(slot: Slot, generation: Generation): Promise<number> {
    const { scheduler, isSound } = this.#options;
    let count = 0;
    await generation.scanLogged(wholeSlot(slot), async (entries, work) => {
      await generation.guard(scheduler.turn('move', { ...work, written: work.read }));
      // The slot may have moved back to this node.
      if (this.#isStopped || this.keeps(slot, this.#options.coordinator.placement)) return 'stop';
      // A corrupt record puts the slot in doubt, and `recovery/doubtful-slots.ts` then discards it.
      for (const [engineKey, record] of entries) {
        if (!isSound(engineKey, record) || !this.#drop(keyOfEngineKey(engineKey), record)) continue;
        count++;
        this.#queuedBytes += engineKey.length;
      }
      return this.#queuedBytes >= QUEUED_BYTES_MAX && this.#committed(generation);
    });
    return count;
  }

  #committed(generation: Generation): Promise<void> {
    this.#queuedBytes = 0;
    return generation.committed();
  }

  #drop(key: Uint8Array, record: Uint8Array): boolean {
    const { hasher, replica } = this.#options;
    hasher.hash(key);
    this.#key.set(key, 0, key.length, hasher.hi, hasher.lo);
    return replica.maintenance.dropDead(this.#key, recordTime(record), recordNode(record)) > 0;
  }
}
