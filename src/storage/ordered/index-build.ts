/**
 * The progress of a build, which reads the records of a few slots at a time from a snapshot. A key that changes in the meantime
 * reaches the index through the journal, and the snapshot's older state must not replace that.
 */
import { latin1 } from '../../base/bytes.ts';
import type { EngineRange } from '../../ports/storage-engine.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.ts';
import { slotRange } from '../keyspace.ts';

const SNAPSHOT_SLOTS = 64;

export class IndexBuild {
  slotsRead = 0;
  /** The slots that had a record with an unreadable key. They are read again after all others, in turn. */
  readonly incompleteSlots = new Set<Slot>();
  /** The slots that are being read, and their keys that have changed. */
  #first = 0 as Slot;
  #last = 0 as Slot;
  #changed: Set<string> | undefined;

  /** Whether the index has all keys outside {@link incompleteSlots}. */
  get hasReadAll(): boolean {
    return this.slotsRead === SLOT_COUNT;
  }

  /** Returns the records to read next. Their snapshot must include all that has been queued so far. */
  beginSlots(): EngineRange {
    this.#changed = new Set();
    this.#first = this.hasReadAll ? [...this.incompleteSlots][0]! : (this.slotsRead as Slot);
    this.#last = this.hasReadAll ? this.#first : ((this.#first + SNAPSHOT_SLOTS - 1) as Slot);
    return { from: slotRange(this.#first).from, to: slotRange(this.#last).to };
  }

  /** @param incomplete undefined if the read failed. */
  endSlots(incomplete: readonly Slot[] | undefined): void {
    this.#changed = undefined;
    if (incomplete === undefined) return;
    if (this.hasReadAll) this.incompleteSlots.delete(this.#first);
    else this.slotsRead += SNAPSHOT_SLOTS;
    for (const slot of incomplete) this.incompleteSlots.add(slot);
  }

  onChange({ hashHi, bytes, start, length }: KeyRef): void {
    const slot = slotOf(hashHi);
    if (slot >= this.#first && slot <= this.#last) this.#changed?.add(latin1(bytes, start, length));
  }

  hasChanged(key: Uint8Array): boolean {
    return this.#changed!.size > 0 && this.#changed!.has(latin1(key));
  }
}
