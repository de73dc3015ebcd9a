/**
 * Deletes what a node holds of slots that are others' now: in the background, and only once all new owners have their votes. Whoever gets
 * a slot again meanwhile keeps what is there; what of it was deleted in between is found out when it syncs.
 */

import { messageOf } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { Log } from '../../ports/log.js';
import type { KeyHasher } from '../../ring/hash.js';
import { KeyRef } from '../../ring/key-ref.js';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import { keyOfEngineKey, slotRange } from '../../storage/keyspace.js';
import type { RecordStore } from '../../storage/record-store.js';
import type { SlotTrees } from '../../storage/slot-trees.js';
import { recordNode, recordTime } from '../../version/record.js';
import type { Coordinator } from '../coordinator.js';
import { hasSelf, type Placement } from '../peer.js';
import type { Replica } from '../replica/replica.js';

export interface SlotPurgeOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly hasher: KeyHasher;
  readonly store: RecordStore;
  readonly committer: GroupCommitter;
  readonly trees: SlotTrees;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
}

const CHUNK = 256;

export class SlotPurge {
  readonly #options: SlotPurgeOptions;
  readonly #key = new KeyRef();
  /** Slots of which this node is to hold nothing, by the placement that it was found out for: that changes seldom. */
  #placement: Placement | undefined;
  #foreign: readonly Slot[] = [];
  /** Records deleted since the start. */
  records = 0;
  #isBusy = false;
  #isStopped = false;
  #running: Promise<void> = Promise.resolve();

  constructor(options: SlotPurgeOptions) {
    this.#options = options;
  }

  onTick(): void {
    const { coordinator, committer } = this.#options;
    if (this.#isBusy || this.#isStopped || committer.isFailed || coordinator.placement.epoch === 0) return;
    // Looked for every time: what was on its way when a slot went to others may come later.
    const slots = this.#strays();
    if (slots.length === 0) return;
    this.#isBusy = true;
    this.#running = this.#purge(slots)
      .catch((error) => this.#options.log.debug('slots of others stay for now', { error: messageOf(error) }))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  /** Whether this node is known to hold no record at all, tombstones included. */
  get isEmpty(): boolean {
    const { trees } = this.#options;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (!trees.isBuilt(slot) || trees.counts(slot).records > 0) return false;
    return true;
  }

  /** Whether new owners may still have to hear what this node holds of the slot. */
  vouchesFor(slot: number): boolean {
    return hasSelf(this.#options.coordinator.placement.former(slot) ?? []);
  }

  #keeps(slot: number): boolean {
    const { placement } = this.#options.coordinator;
    return hasSelf(placement.owners(slot)) || hasSelf(placement.coming(slot)) || this.vouchesFor(slot);
  }

  #strays(): readonly Slot[] {
    const { trees, coordinator } = this.#options;
    if (coordinator.placement !== this.#placement) {
      this.#placement = coordinator.placement;
      this.#foreign = ALL_SLOTS.filter((slot) => !this.#keeps(slot));
    }
    return this.#foreign.filter((slot) => trees.isBuilt(slot) && trees.counts(slot).records > 0);
  }

  async #purge(slots: readonly Slot[]): Promise<void> {
    let count = 0;
    for (const slot of slots) count += await this.#purgeSlot(slot);
    this.records += count;
    if (count > 0)
      this.#options.log.info('deleted what others keep now', { slots: slots.length, records: count });
  }

  async #purgeSlot(slot: Slot): Promise<number> {
    const { store, committer } = this.#options;
    const { from, to } = slotRange(slot);
    const iterator = store.iterate(from, to);
    let count = 0;
    try {
      for (;;) {
        const chunk = await iterator.next(CHUNK);
        // It may be this node's again by now.
        if (chunk.length === 0 || this.#isStopped || this.#keeps(slot)) return count;
        for (const [engineKey, record] of chunk) if (this.#drop(keyOfEngineKey(engineKey), record)) count++;
        if (!(await committer.settled())) return count;
      }
    } finally {
      await iterator.close();
    }
  }

  #drop(key: Uint8Array, record: Uint8Array): boolean {
    const { hasher, replica } = this.#options;
    hasher.hash(key);
    this.#key.set(key, 0, key.length, hasher.hi, hasher.lo);
    return replica.maintenance.dropDead(this.#key, recordTime(record), recordNode(record)) > 0;
  }
}
