/** One key's place among the {@link OrderedReads} of a connection, and the responder of its quorum reads. They are pooled. */

import type { ErrorCode } from '../../base/errors.ts';
import { transientCopy } from '../../base/spare-memory.ts';
import { EMPTY } from '../../ops/string-value.ts';
import type { Step, Witness } from '../../replication/coordinator/witness.ts';
import type { KnownRecord, Responder } from '../../replication/peer.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { UNRESERVED_BYTES_MAX } from '../../scheduling/memory/ledger.ts';
import { NODE_TERMS, type RequestTerms } from '../../scheduling/request-terms.ts';
import { NO_WATERMARK } from '../../wire/comparison-messages.ts';
import type { Reader } from './in-order.ts';
import { isSeenAgain, repeatedTerms, type Sighting } from './sighting.ts';

const POOL_MAX = 1024;
const pool: QueuedRead[] = [];

export interface ReadQueue {
  readonly witness: Witness;
  /** @param isUnchanged the key has had this record since the previous result. */
  onResult(read: QueuedRead, bytes: Uint8Array, start: number, length: number, isUnchanged: boolean): void;
  onFailure(read: QueuedRead, code: ErrorCode, message: string, isDefinite: boolean): void;
}

export class QueuedRead implements Responder, Sighting {
  /**
   * - `new`: no quorum read has started, so further readers may join.
   * - `idle`: it waits for its turn, or for another quorum read.
   * - `ended`: its readers have an error.
   */
  state: 'new' | 'reading' | 'idle' | 'ended' = 'new';
  next: QueuedRead | undefined;
  /** Its number on the connection. */
  place = 0;
  readonly key = new KeyRef();
  reader: Reader | undefined;
  /** All readers, if there are several. */
  readers: Reader[] | undefined;
  /** The queue's tick when the last quorum read started. */
  startTick = 0;
  /** The tick of the first result that had the present record; 0 without a result. */
  seenTick = 0;
  /** Set if a comparison has confirmed the last result. */
  step: Step | undefined;
  /** The record that it holds, which never changes. */
  bytes: Uint8Array = EMPTY;
  readonly start = 0;
  length = 0;
  watermark = NO_WATERMARK;
  terms: RequestTerms = NODE_TERMS;
  witness: Witness | undefined;
  onWatermark: Responder['onWatermark'];
  #queue: ReadQueue | undefined;
  #nextWatermark = NO_WATERMARK;
  readonly #keepWatermark = (watermark: number): void => {
    this.#nextWatermark = watermark;
  };

  /** The key is copied. */
  static take(queue: ReadQueue, key: KeyRef, reader: Reader, place: number): QueuedRead {
    const read = pool.pop() ?? new QueuedRead();
    read.#queue = queue;
    read.witness = queue.witness;
    read.state = 'new';
    read.place = place;
    read.key.copyFrom(key);
    read.reader = reader;
    read.terms = reader.terms.admitted();
    return read;
  }

  recycle(): void {
    this.forget();
    this.#queue = this.witness = this.next = this.reader = this.readers = this.step = undefined;
    this.terms = NODE_TERMS;
    if (pool.length < POOL_MAX) pool.push(this);
  }

  /** Call it before each quorum read. @param isFirst no read is ahead, so no later result will be compared with this one. */
  begin(tick: number, isFirst: boolean): void {
    if (this.seenTick > 0) this.terms = repeatedTerms(this.terms);
    this.onWatermark = isFirst && this.seenTick === 0 ? undefined : this.#keepWatermark;
    this.state = 'reading';
    this.startTick = tick;
  }

  /** Copies a record, which counts like a reply that waits for an earlier one. */
  hold(bytes: Uint8Array, start: number, length: number): void {
    this.#count(-this.length);
    this.bytes = length === 0 ? EMPTY : transientCopy(bytes.subarray(start, start + length));
    this.length = length;
    this.#count(length);
  }

  /** Drops the last result. */
  forget(): void {
    if (this.length > 0) this.hold(EMPTY, 0, 0);
    this.seenTick = 0;
  }

  /** Drops the last result, which has answered all other readers. */
  startOver(readers: Reader[]): void {
    this.forget();
    this.readers = readers;
    this.terms = readers[0]!.terms.admitted();
  }

  #count(bytes: number): void {
    if (Math.abs(bytes) > UNRESERVED_BYTES_MAX)
      this.terms.account?.addReordered(bytes, this.terms.replyIndex);
  }

  knownRecord(): KnownRecord | undefined {
    return this.length > 0 ? this : undefined;
  }

  onRead(_token: number, bytes: Uint8Array, start: number, length: number): void {
    const watermark = this.#nextWatermark;
    const isUnchanged = this.seenTick > 0 && isSeenAgain(this, bytes, start, length, watermark);
    this.#nextWatermark = NO_WATERMARK;
    this.watermark = watermark;
    this.step = this.witness!.takeStep();
    this.#queue!.onResult(this, bytes, start, length, isUnchanged);
  }

  onWritten(): void {}

  onError(_token: number, code: ErrorCode, message: string, isDefinite: boolean): void {
    this.#queue!.onFailure(this, code, message, isDefinite);
  }
}
