/**
 * The keys whose record on this replica is provisional: intents and transaction records. The sweeper and the key counts
 * find them here, without reading other records. This file does no I/O.
 *
 * The index is in memory. Every write updates it, and the tree builder adds the records that it reads, so it is complete
 * for each slot that has a Merkle tree. An entry may be stale, so a caller checks the record before it acts.
 */
import { isSystemKey } from '../base/system-keys.js';
import type { KeyRef } from '../ring/key-ref.js';
import { isProvisional } from '../version/record.js';

/** Stands for one record: a new version of the key gets a new entry. */
export interface ProvisionalEntry {
  readonly key: KeyRef;
  /** False for a transaction record. */
  readonly isIntent: boolean;
}

export class ProvisionalIndex {
  readonly #entries = new Map<string, ProvisionalEntry>();

  get size(): number {
    return this.#entries.size;
  }

  entries(): IterableIterator<ProvisionalEntry> {
    return this.#entries.values();
  }

  transactionRecordKeys(): KeyRef[] {
    return [...this.#entries.values()].filter(({ isIntent }) => !isIntent).map(({ key }) => key);
  }

  /** Replaces one record with another. Each is a buffer and an offset, where −1 means no record. */
  replace(key: KeyRef, oldBytes: Uint8Array, oldStart: number, newBytes: Uint8Array, newStart: number): void {
    if (newStart >= 0 && isProvisional(newBytes, newStart)) this.#entries.set(key.id(), entryOf(key));
    else if (this.#entries.size > 0 && oldStart >= 0 && isProvisional(oldBytes, oldStart)) this.delete(key);
  }

  /** Adds a key whose record in a snapshot is provisional. An existing entry is at least as new. */
  fill(key: KeyRef): void {
    const id = key.id();
    if (!this.#entries.has(id)) this.#entries.set(id, entryOf(key));
  }

  /** Whether the key has not been written since it got this entry. */
  isCurrent(entry: ProvisionalEntry): boolean {
    return this.#entries.get(entry.key.id()) === entry;
  }

  delete(key: KeyRef): void {
    this.#entries.delete(key.id());
  }
}

function entryOf(key: KeyRef): ProvisionalEntry {
  return { key: key.copy(), isIntent: !isSystemKey(key.bytes, key.start, key.length) };
}
