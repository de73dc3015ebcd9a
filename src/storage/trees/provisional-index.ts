/**
 * The keys whose record on this replica is provisional: intents, grouped by transaction, and transaction records. The sweeper and
 * the key counts find them here, without reading other records. This file does no I/O.
 *
 * The index is in memory. Every write updates it, and the tree builder adds the records that it reads, so it is complete
 * for each slot that has a Merkle tree. An entry may be stale, so a caller checks the record before it acts.
 */
import { latin1 } from '../../base/bytes.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import { isProvisional, valueStart } from '../../version/record.ts';

/** An intent begins with its transaction's id. */
const ID_BYTES = 20;

/** The intents of one transaction, or one version of a transaction record. */
export class ProvisionalGroup {
  /** By key in Latin-1. */
  readonly slots = new Map<string, Slot>();
  /** The transaction's id in Latin-1; empty for a record. */
  readonly id: string;
  /** The key of the transaction record, if the group is one. */
  readonly record: KeyRef | undefined;

  constructor(id: string, record?: KeyRef) {
    this.id = id;
    this.record = record;
  }
}

export class ProvisionalIndex {
  readonly #byKey = new Map<string, ProvisionalGroup>();
  readonly #byId = new Map<string, ProvisionalGroup>();
  readonly #groups = new Set<ProvisionalGroup>();
  /** The intents of a transaction arrive together, and a new string would have to be hashed again. */
  #lastId = '';

  /** The number of keys. */
  get size(): number {
    return this.#byKey.size;
  }

  /** None is empty. */
  groups(): IterableIterator<ProvisionalGroup> {
    return this.#groups.values();
  }

  transactionRecordKeys(): KeyRef[] {
    return [...this.#groups].flatMap(({ record }) => record ?? []);
  }

  /** Replaces one record with another. Each is a buffer and an offset, where −1 means no record. */
  replace(key: KeyRef, oldBytes: Uint8Array, oldStart: number, newBytes: Uint8Array, newStart: number): void {
    if (newStart >= 0 && isProvisional(newBytes, newStart)) this.#set(key, newBytes, newStart);
    else if (this.#byKey.size > 0 && oldStart >= 0 && isProvisional(oldBytes, oldStart))
      this.delete(key.id());
  }

  /** Adds a key whose record in a snapshot is provisional. An existing entry is at least as new. */
  fill(key: KeyRef, record: Uint8Array): void {
    if (!this.#byKey.has(key.id())) this.#set(key, record, 0);
  }

  /** @param name the key in Latin-1. */
  delete(name: string): void {
    const group = this.#byKey.get(name);
    if (group === undefined) return;
    this.#byKey.delete(name);
    group.slots.delete(name);
    if (group.slots.size > 0) return;
    this.#groups.delete(group);
    this.#byId.delete(group.id);
  }

  #set(key: KeyRef, bytes: Uint8Array, start: number): void {
    const name = key.id();
    const isRecord = isSystemKey(key.bytes, key.start, key.length);
    const id = isRecord ? '' : this.#idIn(bytes, start);
    const before = this.#byKey.get(name);
    if (!isRecord && before?.id === id) return;
    if (before !== undefined) this.delete(name);
    let group = this.#byId.get(id);
    if (group === undefined) {
      group = new ProvisionalGroup(id, isRecord ? key.copy() : undefined);
      this.#groups.add(group);
      if (!isRecord) this.#byId.set(id, group);
    }
    group.slots.set(name, slotOf(key.hashHi));
    this.#byKey.set(name, group);
  }

  /** The record may be corrupt. A wrong id only puts the key in another group. */
  #idIn(bytes: Uint8Array, start: number): string {
    const at = valueStart(bytes, start);
    if (at + ID_BYTES > bytes.length) return 'malformed';
    let same = 0;
    while (same < ID_BYTES && bytes[at + same] === this.#lastId.charCodeAt(same)) same++;
    if (same < ID_BYTES) this.#lastId = latin1(bytes, at, ID_BYTES);
    return this.#lastId;
  }
}
