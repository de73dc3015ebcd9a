/**
 * A replica's reply to one request, local or decoded from a frame. The sender reuses the object, so read the fields
 * before calling anything else.
 */
import { copyBetween } from '../base/bytes.ts';
import type { ErrorCode } from '../base/errors.ts';
import { takeMemory } from '../base/spare-memory.ts';
import { RecordRef } from '../version/record-ref.ts';

export type ReplyKind =
  /** The replica holds the version that the reader sent. */
  | 'same'
  /**
   * The replica holds this version (time 0: no record). The record was not requested, or is older than the reader's.
   */
  | 'version'
  | 'record'
  /** The replica accepted the record, now or earlier, and has logged it. */
  | 'applied'
  /** The replica holds this higher version, and never accepted the one sent. */
  | 'stale'
  /** A promise to this ballot blocks the version sent. The replica has not accepted it, but still may. */
  | 'barred'
  /**
   * The replica cannot vouch for the version sent, nor deny it: it is non-voting, or may have forgotten accepting it.
   */
  | 'unsure'
  /** The request definitely did not run. */
  | 'refused'
  /** The outcome is indeterminate, because the replica's log or link failed. */
  | 'lost';

/** A copy's buffer is reused for later records that fit. */
const COPY_BYTES_MIN = 256;

export class Reply {
  kind: ReplyKind = 'lost';
  /**
   * For `version`, `stale` and `barred`. For `applied`: the version that a tombstone replaced; time 0 if not reported.
   */
  time = 0;
  node = 0;
  /**
   * For `stale` and `unsure`: the higher version may derive from an atomic operation that did not see the version sent.
   */
  isPassed = false;
  /**
   * For `unsure`: the replica is non-voting, so it does not know what was promised. For `same`, `version` and `record` in reply to a
   * promise request: it is non-voting on the key, so its record does not show that a version is committed.
   */
  isNonVoting = false;
  /** For `applied`: the key had a value before. */
  existed = false;
  /** For `record`. */
  readonly record = new RecordRef();
  /**
   * For `same`, `version` and `record` in reply to a promise request, or to a read that asks for it: the slot's tombstone GC watermark. Otherwise 0.
   */
  watermark = 0;
  /** For the same replies to a promise request: the time of a flush's fence that the ballot would pass. Otherwise 0. */
  fence = 0;
  /** For `refused`. */
  code: ErrorCode = 'INTERNAL';
  message = '';

  /** Whether the replica has logged the record sent, or a newer one. */
  get isInLog(): boolean {
    return this.kind === 'applied' || this.kind === 'stale' || this.kind === 'unsure';
  }

  plain(kind: 'same' | 'lost'): this {
    this.kind = kind;
    this.watermark = this.fence = 0;
    this.isPassed = false;
    this.isNonVoting = false;
    return this;
  }

  unsure(isNonVoting: boolean): this {
    this.kind = 'unsure';
    this.watermark = this.fence = 0;
    this.isPassed = false;
    this.isNonVoting = isNonVoting;
    return this;
  }

  named(kind: 'version' | 'stale' | 'barred', time: number, node: number): this {
    this.kind = kind;
    this.watermark = this.fence = 0;
    this.isPassed = false;
    this.isNonVoting = false;
    this.time = time;
    this.node = node;
    return this;
  }

  /** Sets {@link isPassed} on a `stale` or `unsure` reply. */
  passed(isPassed: boolean): this {
    this.isPassed = isPassed;
    return this;
  }

  nonVoting(isNonVoting: boolean): this {
    this.isNonVoting = isNonVoting;
    return this;
  }

  withWatermark(watermark: number): this {
    this.watermark = watermark;
    return this;
  }

  withFence(fence: number): this {
    this.fence = fence;
    return this;
  }

  found(bytes: Uint8Array, view: DataView, start: number, length: number): this {
    this.kind = 'record';
    this.watermark = this.fence = 0;
    this.isNonVoting = false;
    this.record.set(bytes, view, start, length);
    return this;
  }

  applied(existed: boolean, replacedTime = 0, replacedNode = 0): this {
    this.kind = 'applied';
    this.time = replacedTime;
    this.node = replacedNode;
    this.watermark = this.fence = 0;
    this.existed = existed;
    return this;
  }

  refused(code: ErrorCode, message: string): this {
    this.kind = 'refused';
    this.watermark = this.fence = 0;
    this.code = code;
    this.message = message;
    return this;
  }

  /** Becomes a deep copy of a reply, to be sent later. Call it only on an object that refers to no other owner's record. */
  copyFrom(other: Reply): this {
    this.kind = other.kind;
    this.time = other.time;
    this.node = other.node;
    this.isPassed = other.isPassed;
    this.isNonVoting = other.isNonVoting;
    this.existed = other.existed;
    this.watermark = other.watermark;
    this.fence = other.fence;
    this.code = other.code;
    this.message = other.message;
    if (other.kind !== 'record') return this;
    const { view, start, length } = other.record;
    const { record } = this;
    if (record.bytes.length < length) record.setWhole(takeMemory(Math.max(length, COPY_BYTES_MIN)));
    copyBetween(record.view, 0, view, start, length);
    record.length = length;
    return this;
  }
}
