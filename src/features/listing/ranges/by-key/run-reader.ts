/**
 * The replica's side of a listing: takes keys from the index, and looks up their records as a read does. It pauses for the work budget,
 * and to load cache misses off the main thread. A run is therefore no snapshot.
 */

import { definite, type KvError } from '../../../../base/errors.ts';
import { boundaryPast, storedKeysAt } from '../../../../base/key-range.ts';
import { SCANNED_BYTES_PER_STEP, spend, spendOnScan } from '../../../../base/work-meter.ts';
import type { Coordinator } from '../../../../replication/coordinator.ts';
import type { Parts } from '../../../../replication/replica/local-parts.ts';
import { EXAMINED_BYTES_MAX } from '../../../../replication/replica/scan-range.ts';
import type { KeyHasher } from '../../../../ring/hash.ts';
import { KeyRef } from '../../../../ring/key-ref.ts';
import { type Slot, slotOf } from '../../../../ring/slot.ts';
import { ChunkSize } from '../../../../storage/chunks.ts';
import {
  COLD,
  CORRUPT,
  type FindState,
  MISSING,
  QUEUED,
  type StoredKey,
} from '../../../../storage/records/record-store.ts';
import { coversSummary, isTombstone } from '../../../../version/record.ts';
import { requireEpoch } from '../../../../wire/epoch.ts';
import { LISTED_BYTES_MAX, type PackedRun, type RunRequest } from './rpc.ts';
import { RunWriter } from './run.ts';

const STEPS_PER_KEY = 200;

export interface RunParts
  extends Parts<'committer' | 'gcWatermarks' | 'orderedKeys' | 'replica' | 'storage' | 'store' | 'votes'> {
  readonly coordinator: Pick<Coordinator, 'placement' | 'work'>;
}

export class RunReader {
  readonly #parts: RunParts;
  readonly #hasher: KeyHasher;
  readonly #request: RunRequest;
  readonly #writer: RunWriter;
  readonly #chunkSize = new ChunkSize();
  readonly #commits: Promise<boolean>[] = [];
  #positions: readonly string[] = [];
  #keys: readonly StoredKey[] = [];
  #boundary: string | undefined;
  #hasTombstones = false;
  #incompleteSlots: readonly Slot[] = [];
  /** Indexes into the positions: the next to look up, and the first that no load has covered. */
  #next = 0;
  #loadedEnd = 0;
  #loadedBytes = 0;

  constructor(parts: RunParts, hasher: KeyHasher, request: RunRequest) {
    this.#parts = parts;
    this.#hasher = hasher;
    this.#request = request;
    this.#writer = new RunWriter(request.values);
  }

  /** @throws KvError `EPOCH_MISMATCH`, `STORAGE_FAILED`, or `SYNCING` if the index is incomplete. */
  async read(): Promise<PackedRun> {
    const { work } = this.#parts.coordinator;
    this.requireEpoch();
    const before = this.nonVotingSlots();
    const loading = this.#parts.orderedKeys.preload(this.#request.ranges, this.#request);
    if (loading !== undefined) await loading;
    await work.inSlices(this.#begin());
    while (this.#next < this.#positions.length) {
      await this.#load();
      await work.inSlices(this.#addRecords());
    }
    for (const commit of this.#commits) if (!(await commit)) throw storageFailed();
    // Meanwhile, slots may have been purged after a move, lost, or recovered.
    this.requireEpoch();
    const run = this.#writer.finish(this.#boundary, [
      ...new Set([...before, ...this.#incompleteSlots, ...this.nonVotingSlots()]),
    ]);
    const { collections } = this.#parts.gcWatermarks;
    return { ...run, collections, ...(this.#hasTombstones && { hasTombstones: true }) };
  }

  requireEpoch(): void {
    requireEpoch(this.#request, this.#parts.coordinator.placement.epoch);
  }

  nonVotingSlots(): Slot[] {
    return this.#parts.votes.nonVotingSlots();
  }

  /** The run reflects a queued change, so its reply must wait for the log. */
  dependOnQueue(): void {
    this.#commits.push(this.#parts.committer.whenCommitted());
  }

  *#begin(): Generator<void, void> {
    const { orderedKeys, storage } = this.#parts;
    if (storage.isFailed) throw storageFailed();
    const leafBytes = () => orderedKeys.index?.leaves.workBytes ?? 0;
    const bytesBefore = leafBytes();
    const found = orderedKeys.read(this.#request.ranges, this.#request);
    if (found === undefined) throw definite('SYNCING', 'its key index is being built; try again later');
    spendOnScan(leafBytes() - bytesBefore);
    this.#positions = found.positions;
    this.#keys = storedKeysAt(found.positions).map((key) => this.#hashed(key));
    this.#boundary = found.boundary;
    this.#hasTombstones = found.hasTombstones === true;
    this.#incompleteSlots = orderedKeys.incompleteSlots();
    this.dependOnQueue();
    yield* this.#addRecords();
  }

  /** Stops at the first record that must be loaded. */
  *#addRecords(): Generator<void, void> {
    for (; this.#next < this.#positions.length; this.#next++) {
      if (this.#parts.storage.isFailed) throw storageFailed();
      const position = this.#positions[this.#next]!;
      spend(STEPS_PER_KEY + position.length / SCANNED_BYTES_PER_STEP);
      const key = this.#keys[this.#next]!;
      let state = this.#find(key, !this.#request.values);
      if (state !== COLD && this.#isCutShort(state)) state = this.#find(key, false);
      if (state === COLD && this.#loadedBytes < EXAMINED_BYTES_MAX) return;
      if (state === COLD || !this.#add(position, key, state)) return this.#endEarly();
      yield;
    }
  }

  /** @returns false if the run is full. */
  #add(position: string, { key, hashHi, hashLo }: StoredKey, state: FindState): boolean {
    const { store, replica } = this.#parts;
    if (state === MISSING) return true;
    if (state === CORRUPT) {
      const ref = new KeyRef();
      ref.set(key, 0, key.length, hashHi, hashLo);
      replica.onCorruptFound(ref);
      return this.#writer.add(position, slotOf(hashHi), undefined);
    }
    if (state === QUEUED) this.dependOnQueue();
    if (!this.#request.tombstones && !this.#hasTombstones && isTombstone(store.bytes, store.start))
      return true;
    if (this.#request.values) spendOnScan(store.length);
    return this.#writer.add(position, slotOf(hashHi), store);
  }

  #endEarly(): void {
    this.#boundary = boundaryPast(this.#positions[this.#next - 1]!, this.#request.isReverse);
    this.#positions = [];
  }

  #find({ key, hashHi, hashLo }: StoredKey, isHeaderEnough: boolean): FindState | typeof COLD {
    const { store } = this.#parts;
    if (this.#next >= this.#loadedEnd)
      return store.findForRead(hashHi, hashLo, key, 0, key.length, isHeaderEnough);
    // These block only if the loaded record was corrupt, or has been evicted already.
    return isHeaderEnough
      ? store.findVersion(hashHi, hashLo, key, 0, key.length)
      : store.find(hashHi, hashLo, key, 0, key.length);
  }

  /** Whether the lookup has found only the start of a large record, without its type or kept version. */
  #isCutShort(state: FindState): boolean {
    if (state === MISSING || state === CORRUPT) return false;
    const { bytes, start, length } = this.#parts.store;
    return !coversSummary(bytes, start, length);
  }

  /** Loads the next cache misses. They are read whole, because a header alone cannot be verified. */
  async #load(): Promise<void> {
    const { store, storage } = this.#parts;
    if (storage.isFailed) throw storageFailed();
    const end = Math.min(this.#positions.length, this.#next + this.#chunkSize.records);
    const misses: StoredKey[] = [];
    let expectedBytes = 0;
    this.#loadedEnd = this.#next;
    while (this.#loadedEnd < end && expectedBytes < LISTED_BYTES_MAX) {
      const stored = this.#keys[this.#loadedEnd++]!;
      const { key, hashHi, hashLo } = stored;
      const state = store.findInMemory(hashHi, hashLo, key, 0, key.length, !this.#request.values);
      if (state !== COLD && !this.#isCutShort(state)) continue;
      misses.push(stored);
      expectedBytes += store.diskBytesOf(hashHi, key, 0, key.length);
    }
    const bytes = await store.warm(misses);
    this.#chunkSize.onRead(misses.length, bytes);
    this.#loadedBytes += bytes;
  }

  #hashed(key: Uint8Array): StoredKey {
    this.#hasher.hash(key);
    return { key, hashHi: this.#hasher.hi, hashLo: this.#hasher.lo };
  }
}

function storageFailed(): KvError {
  return definite('STORAGE_FAILED', 'its storage has failed');
}
