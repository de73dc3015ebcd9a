/**
 * The system keyspace as of one batch, readable by key. A backup needs it for transaction records, because the engine's
 * snapshots can be read only in order.
 *
 * It copies a key's record just before the first later change, and reads unchanged keys from the store. So opening it
 * costs nothing, and it holds one entry per system key that has changed since.
 */
import { latin1 } from '../../base/bytes.ts';
import {
  CORRUPT,
  MISSING,
  type RecordStore,
  type StoredKey,
  type SystemKeyObserver,
} from './record-store.ts';

export type SnapshotRecord = Uint8Array | typeof MISSING | typeof CORRUPT;

/** About what an entry takes without its record. */
const ENTRY_BYTES = 150;

export class SystemSnapshot implements SystemKeyObserver {
  /** An estimate of the memory that the copies take. */
  bytes = 0;
  readonly #store: RecordStore;
  readonly #seq: number;
  readonly #replaced = new Map<string, SnapshotRecord>();

  /** @param seq the newest batch. Writes that still join it are part of the snapshot. */
  constructor(store: RecordStore, seq: number) {
    this.#store = store;
    this.#seq = seq;
    store.systemKeyObservers.add(this);
  }

  beforeChange(key: StoredKey, seq: number): void {
    const id = idOf(key);
    if (seq <= this.#seq || this.#replaced.has(id)) return;
    const record = this.read(key);
    this.#replaced.set(id, record);
    this.bytes += ENTRY_BYTES + (record instanceof Uint8Array ? record.length : 0);
  }

  /** Call it only once the snapshot's batch has committed. */
  read(stored: StoredKey): SnapshotRecord {
    const replaced = this.#replaced.get(idOf(stored));
    if (replaced !== undefined) return replaced;
    const store = this.#store;
    const state = store.find(stored.hashHi, stored.hashLo, stored.key, 0, stored.key.length);
    if (state === MISSING || state === CORRUPT) return state;
    return new Uint8Array(store.bytes.subarray(store.start, store.start + store.length));
  }

  close(): void {
    this.#store.systemKeyObservers.delete(this);
  }
}

function idOf({ key }: StoredKey): string {
  return latin1(key, 0, key.length);
}
