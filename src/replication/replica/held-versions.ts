/**
 * Synchronous version lookups on the local replica, for batched reads. A lookup succeeds only if the record is in memory
 * and in the log, and the replica can vote on it. Otherwise the coordinator falls back to an individual read
 * (`replica.ts`).
 */

import { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import { COLD, CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import { isTombstone, recordNodeIn, recordTimeIn } from '../../version/record.ts';
import type { RecordBytes } from '../../version/record-ref.ts';
import { NO_WATERMARK, SHORT_KEY_BYTES, type VersionList } from '../../wire/comparison-messages.ts';
import {
  type AnswerWriter,
  INCONCLUSIVE,
  type KeyList,
  LOOKED_UP_BYTES_MAX,
  NO_RECORD,
  NOT_IN_MEMORY,
  WANTS_RECORD,
  WANTS_WATERMARK,
} from '../../wire/lookup-messages.ts';
import type { Parts } from './local-parts.ts';

export type HeldVersionsOptions = Parts<
  'committer' | 'store' | 'votes' | 'incomplete' | 'gcWatermarks' | 'holds'
>;

/** Points `key` at the key of an entry. */
export function listedKey(list: VersionList, i: number, key: KeyRef): KeyRef {
  key.set(list.keys, i * SHORT_KEY_BYTES, list.keyLengths[i]!, list.hashHi[i]!, list.hashLo[i]! >>> 0);
  return key;
}

export class HeldVersions {
  readonly #options: HeldVersionsOptions;
  readonly #key = new KeyRef();
  /** The record that the last lookup found. Valid until the next lookup. */
  readonly record: RecordBytes;
  /** Lookups since the node started. */
  requests = 0;

  constructor(options: HeldVersionsOptions) {
    this.#options = options;
    this.record = options.store;
  }

  /** Prefetches the cache entries for these low hash halves. */
  touch(hashes: Int32Array, from: number, to: number): void {
    this.#options.store.prefetch(hashes, from, to);
  }

  find(key: KeyRef): boolean {
    const { hashHi, hashLo, bytes, start, length } = key;
    const { store } = this.#options;
    this.requests++;
    return (
      this.canVote(hashHi, hashLo) &&
      (store.findCached(hashHi, hashLo, bytes, start, length) || store.findByLoading(key)) &&
      this.isInLog()
    );
  }

  /** Whether the key certainly has no record. */
  lacks({ hashHi, hashLo, bytes, start, length }: KeyRef): boolean {
    const { store } = this.#options;
    return (
      this.canVote(hashHi, hashLo) &&
      store.findForRead(hashHi, hashLo, bytes, start, length, true) === MISSING
    );
  }

  /** The tombstone GC watermark of the key's slot. Take it together with the lookup, as an individual read does. */
  watermarkOf(hashHi: number): number {
    return this.#options.gcWatermarks.watermark(slotOf(hashHi));
  }

  /** Finds a record by key hash and version, if that version is the newest here. */
  findVersion(hashHi: number, hashLo: number, time: number, node: number): boolean {
    const { store } = this.#options;
    this.requests++;
    return (
      this.canVote(hashHi, hashLo) && store.findCachedVersion(hashHi, hashLo, time, node) && this.isInLog()
    );
  }

  /** Whether an individual read would report just what a peer has listed. */
  confirms(list: VersionList, i: number): boolean {
    if (list.watermark[i] !== NO_WATERMARK) {
      if (list.watermark[i] !== this.watermarkOf(list.hashHi[i]!)) return false;
      if (list.time[i] === 0) {
        this.requests++;
        return this.lacks(listedKey(list, i, this.#key));
      }
    }
    return this.#holds(list.hashHi[i]!, list.hashLo[i]!, list.time[i]!, list.node[i]!);
  }

  /** Answers a coordinator that is no replica, where an individual read would reply at once. @param bytes holds the keys. */
  answer(list: KeyList, bytes: Uint8Array, answers: AnswerWriter): void {
    const key = this.#key;
    this.touch(list.hashLo, 0, list.count);
    this.requests += list.count;
    for (let i = 0; i < list.count; i++) {
      key.set(bytes, list.starts[i]!, list.lengths[i]!, list.hashHi[i]!, list.hashLo[i]! >>> 0);
      if (this.canVote(key.hashHi, key.hashLo)) this.#answer(key, list.wants[i]!, answers);
      else answers.addCode(INCONCLUSIVE);
    }
  }

  #answer(key: KeyRef, wants: number, answers: AnswerWriter): void {
    const wantsRecord = (wants & WANTS_RECORD) !== 0;
    const wantsWatermark = (wants & WANTS_WATERMARK) !== 0;
    const { store } = this.#options;
    const { hashHi, hashLo, bytes, start, length } = key;
    if (!store.findCached(hashHi, hashLo, bytes, start, length) && (wantsRecord || !store.findLogged(key))) {
      const state = store.findForRead(hashHi, hashLo, bytes, start, length, !wantsRecord);
      if (state === MISSING && wantsWatermark) answers.addWatermark(this.watermarkOf(hashHi));
      if (state === MISSING) return answers.addCode(NO_RECORD);
      if (state === COLD) return answers.addCode(NOT_IN_MEMORY);
      if (state === CORRUPT) return answers.addCode(INCONCLUSIVE);
    }
    if (!this.isInLog() || (wantsRecord && store.length > LOOKED_UP_BYTES_MAX))
      return answers.addCode(INCONCLUSIVE);
    if (wantsWatermark && isTombstone(store.bytes, store.start))
      answers.addWatermark(this.watermarkOf(hashHi));
    if (wantsRecord) answers.addRecord(store.view, store.start, store.length);
    else answers.addVersion(recordTimeIn(store.view, store.start), recordNodeIn(store.view, store.start));
  }

  /** Like {@link findVersion}, for a peer that has the record. The value need not be in memory. */
  #holds(hashHi: number, hashLo: number, time: number, node: number): boolean {
    if (this.findVersion(hashHi, hashLo, time, node)) return true;
    return this.canVote(hashHi, hashLo) && this.#options.store.hasLogged(hashHi, hashLo, time, node);
  }

  /** Whether this replica counts towards a quorum for keys with this hash now. An individual read would wait for an exclusive hold. */
  canVote(hashHi: number, hashLo: number): boolean {
    const { votes, incomplete, holds } = this.#options;
    if (holds.size > 0 && holds.isExclusive(hashHi, hashLo)) return false;
    return votes.onKey(hashHi, hashLo) === 'granted' && !incomplete.mayHave(hashHi);
  }

  /** Whether the record just found is in the log. */
  isInLog(): boolean {
    const { committer, store } = this.#options;
    return store.seq <= committer.committedSeq;
  }
}
