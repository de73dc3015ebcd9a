/**
 * Lets a record with a root into the log only after all its pages (`src/docs/collections.md`). The check compares the tree
 * with one that is known to be complete, so it costs as much as the write has changed.
 *
 * A refusal starts a copy of the missing pages, but the record itself is dropped. Its proposer may conclude that it is
 * stored nowhere and run the batch again, so storing it later could apply the batch twice.
 */
import { copyBytes, equalBytes } from '../../base/bytes.ts';
import type { NamedPage } from '../../collections/tree/page-source.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import { recordRoot, recordVersion } from '../../version/record.ts';
import { RecordRef } from '../../version/record-ref.ts';
import type { ReplicaPeer } from '../peer.ts';
import type { GrowthGate, RecordSource } from './growth-gate.ts';
import type { IncompleteKey } from './incomplete-keys.ts';
import type { LocalRecords } from './local-records.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { StagedPages } from './staged-pages.ts';
import { hasAddedPages } from './tree-difference.ts';

/** The component that copies missing pages (`pages/completion.ts`). The arguments are valid only during a call. */
export interface TreeCopies {
  /** Whether the node owns the key's slot, has just owned it or is about to. */
  keeps(key: KeyRef): boolean;
  /** Whether the tree is complete, given a finished copy or the held tree. If so, its record is stored next. */
  admits(key: KeyRef, root: Uint8Array, extendsHeld: (pagesMax?: number) => boolean): boolean;
  /** @param isWanted whether the replica would still store the record. */
  onRefused(key: KeyRef, root: Uint8Array, from: ReplicaPeer | undefined, isWanted: () => boolean): void;
}

export class PageGate {
  copies: TreeCopies | undefined;
  readonly #parts: ReplicaOptions;
  readonly #records: LocalRecords;
  readonly #growth: GrowthGate;
  readonly #staged = new StagedPages();
  /** Set during {@link admitIncomplete}. */
  #exempt: RecordRef | undefined;

  constructor(parts: ReplicaOptions, records: LocalRecords, growth: GrowthGate) {
    this.#parts = parts;
    this.#records = records;
    this.#growth = growth;
  }

  /** @param skipsRoomCheck they pass even in a shortage. @returns whether the pages are queued for the log. */
  store(key: KeyRef, pages: readonly NamedPage[], skipsRoomCheck = false): boolean {
    if (this.copies?.keeps(key) === false) return false;
    if (skipsRoomCheck) return this.#put(key, pages);
    if (this.#parts.space.shortage !== undefined) {
      this.#staged.add(key.id(), pages);
      return false;
    }
    if (!this.#staged.isEmpty) this.#staged.clear();
    return this.#put(key, pages);
  }

  /** The growth gate has refused a record of this key. */
  dropStaged(key: KeyRef): void {
    if (!this.#staged.isEmpty) this.#staged.take(key.id());
  }

  /** Whether a record with a root may be stored in this synchronous step. It looks the key up. */
  admits(key: KeyRef, record: RecordRef, source: RecordSource, from?: ReplicaPeer): boolean {
    const root = recordRoot(record.bytes, record.start, record.length)!;
    if (!this.#staged.isEmpty) this.#put(key, this.#staged.take(key.id()));
    const { pages, incomplete } = this.#parts;
    const extendsHeld = (pagesMax?: number): boolean =>
      !incomplete.has(key) && hasAddedPages(pages, key, { root, base: this.heldRoot(key), pagesMax });
    if (record === this.#exempt || (this.copies?.admits(key, root, extendsHeld) ?? extendsHeld())) {
      this.#records.completeRecord = record;
      return true;
    }
    // Background tasks have tried to copy the pages already.
    if (source !== 'background') this.copies?.onRefused(key, root, from, this.demandFor(key, record, source));
    return false;
  }

  /**
   * Lets `apply` store a root although one of its pages exists nowhere. Without the record, a recovering replica would
   * either never vote on the slot, or vote that the key is absent.
   */
  admitIncomplete(entry: IncompleteKey, record: RecordRef, apply: () => void): void {
    const { storage, incomplete } = this.#parts;
    this.#exempt = record;
    apply();
    this.#exempt = undefined;
    const held = storage.isFailed ? undefined : this.heldRoot(entry.key);
    if (held !== undefined && equalBytes(held, recordRoot(record.bytes, record.start, record.length)!))
      incomplete.add(entry);
  }

  /** A test of whether the record is still newer than the held one, and there is room for it. */
  demandFor(given: KeyRef, { bytes, start, length }: RecordRef, source: RecordSource): () => boolean {
    const key = given.copy();
    const record = new RecordRef().setWhole(copyBytes(bytes.subarray(start, start + length)));
    return () => {
      if (this.#parts.storage.isFailed) return false;
      const { time, node } = recordVersion(record.bytes);
      if (this.#records.find(key) !== CORRUPT && this.#records.compareToHeld(time, node) <= 0) return false;
      return this.#parts.space.shortage === undefined || this.#growth.admits(key, record, source);
    };
  }

  /** The root of the held record, even if its tree is incomplete. Valid until the next lookup. */
  heldRoot({ hashHi, hashLo, bytes, start, length }: KeyRef): Uint8Array | undefined {
    const { store } = this.#parts;
    const state = store.find(hashHi, hashLo, bytes, start, length);
    return state === MISSING || state === CORRUPT
      ? undefined
      : recordRoot(store.bytes, store.start, store.length);
  }

  #put(key: KeyRef, pages: readonly NamedPage[]): boolean {
    return pages.every((page) => this.#parts.pages.put(key, page) !== 0);
  }
}
