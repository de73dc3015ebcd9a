/**
 * The records as of one batch, readable by key. A backup needs it for transaction records and for increments, because the engine's
 * snapshots can be read only in order.
 *
 * It copies a key's record just before the first later change, and reads unchanged keys from the store. So opening it
 * costs nothing, and it holds one entry per key that has changed since.
 */
import { latin1 } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import { headerOf } from '../../version/record.ts';
import { CORRUPT, MISSING, type RecordObserver, type RecordStore, type StoredKey } from './record-store.ts';

export type SnapshotRecord = Uint8Array | typeof MISSING | typeof CORRUPT;

/** About what an entry takes without its key and its record. */
const ENTRY_BYTES = 150;

/** Copies of records, by slot and then by key in Latin-1. */
class Copies {
  bytes = 0;
  readonly bySlot = new Map<number, Map<string, SnapshotRecord>>();
}

export class KeySnapshot implements RecordObserver {
  readonly #store: RecordStore;
  readonly #seq: number;
  readonly #system = new Copies();
  /** Undefined if the snapshot covers only the system keys. */
  #others: Copies | undefined;
  readonly #slotsWithLostKeys = new Set<number>();

  /** @param seq the newest batch. Writes that still join it are part of the snapshot. */
  constructor(store: RecordStore, seq: number, covers: 'system keys' | 'all keys') {
    this.#store = store;
    this.#seq = seq;
    this.#others = covers === 'all keys' ? new Copies() : undefined;
    store.observers.add(this);
  }

  /** An estimate of the memory that the copies take. */
  get bytes(): number {
    return this.#system.bytes + (this.#others?.bytes ?? 0);
  }

  get coversAllKeys(): boolean {
    return this.#others !== undefined;
  }

  beforeChange(key: StoredKey, seq: number): void {
    const copies = this.#copiesOf(key);
    if (seq <= this.#seq || copies === undefined) return;
    const [id, inSlot] = [
      latin1(key.key),
      copies.bySlot.getOrInsertComputed(slotOf(key.hashHi), () => new Map()),
    ];
    if (inSlot.has(id)) return;
    const record = this.#readStore(key, false);
    inSlot.set(id, record);
    copies.bytes += ENTRY_BYTES + id.length + (record instanceof Uint8Array ? record.length : 0);
  }

  wouldCopy(key: StoredKey): boolean {
    const copies = this.#copiesOf(key);
    return copies !== undefined && copies.bySlot.get(slotOf(key.hashHi))?.has(latin1(key.key)) !== true;
  }

  beforeNamelessRemoval(slot: Slot): void {
    this.#slotsWithLostKeys.add(slot);
  }

  /** Whether records have been removed since that could not be copied. Any key that the store lacks may have been one of them. */
  hasLostKeysIn(slot: Slot): boolean {
    return this.#slotsWithLostKeys.has(slot);
  }

  /** Call it only once the snapshot's batch has committed. @param isHeaderEnough the result may then be only the record's header. */
  read(key: StoredKey, isHeaderEnough = false): SnapshotRecord {
    const copies = this.#copiesOf(key);
    assert(copies !== undefined, 'a snapshot is read only for the keys that it covers');
    return (
      copies.bySlot.get(slotOf(key.hashHi))?.get(latin1(key.key)) ?? this.#readStore(key, isHeaderEnough)
    );
  }

  /** The keys of a slot that have changed since, in Latin-1, with the records that they had. */
  *replacedIn(slot: Slot): Iterable<[string, SnapshotRecord]> {
    yield* this.#system.bySlot.get(slot) ?? [];
    yield* this.#others?.bySlot.get(slot) ?? [];
  }

  /** From now on, it covers only the system keys. */
  narrow(): void {
    this.#others = undefined;
  }

  close(): void {
    this.#store.observers.delete(this);
  }

  #copiesOf({ key }: StoredKey): Copies | undefined {
    return isSystemKey(key) ? this.#system : this.#others;
  }

  #readStore({ key, hashHi, hashLo }: StoredKey, isHeaderEnough: boolean): SnapshotRecord {
    const store = this.#store;
    const state = store[isHeaderEnough ? 'findVersion' : 'find'](hashHi, hashLo, key, 0, key.length);
    if (state === MISSING && this.hasLostKeysIn(slotOf(hashHi))) return CORRUPT;
    if (state === MISSING || state === CORRUPT) return state;
    if (isHeaderEnough) return headerOf(store.bytes, store.start);
    return new Uint8Array(store.bytes.subarray(store.start, store.start + store.length));
  }
}
