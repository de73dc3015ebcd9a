/**
 * The fixed-layout messages between coordinators and replicas, and heartbeats. See FORMAT.md for the fields.
 *
 * Every request starts with the sender's clock, an epoch and the key's hash, which the coordinator computes once. Every
 * reply starts with the sender's clock. The functions take positional arguments because they run several times per
 * request.
 */
import { copyBetween, copyRange, readU64, writeU64 } from '../base/bytes.ts';
import type { RecordRef } from '../version/record-ref.ts';
import { NO_VERSION, VERSION_BYTES, type Version } from '../version/version.ts';
import { type Frame, HEADER_BYTES, KEY_LENGTH_OFFSET, LENGTH_BYTES, TYPE_OFFSET } from './frame.ts';
import {
  APPLIED,
  FLAG_FENCE,
  FLAG_MISSED,
  FLAG_NON_VOTING,
  FLAG_RELEASE,
  FLAG_REPAIR,
  FLAG_REPLACED,
  FLAG_VERSION_ONLY,
  FLAG_WATERMARK,
  PING,
  PONG,
  READ_RECORD,
  READ_SAME,
  READ_VERSION,
  REPLICA_APPLY,
  REPLICA_PROMISE,
  REPLICA_READ,
  STALE,
  UNSURE,
} from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** Replica requests: u64 clock · u32 epoch · u64 hash of the key. */
export const REPLICA_PREFIX_BYTES = 20;
/** REPLICA_READ: the prefix · the version that the coordinator holds (time 0: none). */
export const REPLICA_READ_BYTES = REPLICA_PREFIX_BYTES + VERSION_BYTES;
/** REPLICA_PROMISE: the same, and the ballot. A record may follow. */
export const REPLICA_PROMISE_BYTES = REPLICA_READ_BYTES + VERSION_BYTES;
/** Replies: u64 clock. */
export const REPLY_PREFIX_BYTES = 8;
/** The fence or the watermark at the end of a reply. */
const TRAILING_TIME_BYTES = 8;
/** PING and PONG: u64 clock · u32 epoch · u64 wall time in ms. */
export const PING_BYTES = 20;

const EPOCH_OFFSET = 8;
const HASH_OFFSET = 12;

/** The common prefix of replica requests. The object is reused, and filled in once per request. */
export interface ReplicaPrefix {
  clock: number;
  epoch: number;
  hashHi: number;
  hashLo: number;
}

function writePrefix(outbox: Outbox, body: number, prefix: ReplicaPrefix): void {
  const { view } = outbox;
  writeU64(view, body, prefix.clock);
  view.setUint32(body + EPOCH_OFFSET, prefix.epoch);
  view.setUint32(body + HASH_OFFSET, prefix.hashHi);
  view.setUint32(body + HASH_OFFSET + 4, prefix.hashLo);
}

export function writeReplicaRead(
  outbox: Outbox,
  id: number,
  prefix: ReplicaPrefix,
  key: Uint8Array,
  keyLength: number,
  haveTime: number,
  haveNode: number,
  versionOnly: boolean,
  otherFlags = 0,
): void {
  const flags = (versionOnly ? FLAG_VERSION_ONLY : 0) | otherFlags;
  const at = outbox.begin(REPLICA_READ, flags, id, keyLength, REPLICA_READ_BYTES);
  copyRange(outbox.bytes, at, key, 0, keyLength);
  const body = at + keyLength;
  writePrefix(outbox, body, prefix);
  writeU64(outbox.view, body + REPLICA_PREFIX_BYTES, haveTime);
  outbox.view.setUint32(body + REPLICA_PREFIX_BYTES + 8, haveNode);
}

/** @param missed a bit mask of the replica indexes for which the receiver must store a hint. */
export function writeReplicaApply(
  outbox: Outbox,
  id: number,
  prefix: ReplicaPrefix,
  key: Uint8Array,
  keyLength: number,
  record: RecordRef,
  repair: boolean,
  missed = 0,
): void {
  const bodyBytes = REPLICA_PREFIX_BYTES + record.length;
  const flags = (repair ? FLAG_REPAIR : 0) | (missed << 1);
  const at = outbox.begin(REPLICA_APPLY, flags, id, keyLength, bodyBytes);
  copyRange(outbox.bytes, at, key, 0, keyLength);
  writePrefix(outbox, at + keyLength, prefix);
  copyBetween(outbox.view, at + keyLength + REPLICA_PREFIX_BYTES, record.view, record.start, record.length);
}

/**
 * The prepare request of an atomic operation: asks the replica to promise to reject versions below `ballot`.
 * @param base a record that the replica applies first, if it is newer than its own.
 */
export function writeReplicaPromise(
  outbox: Outbox,
  id: number,
  prefix: ReplicaPrefix,
  key: Uint8Array,
  keyLength: number,
  have: Version,
  ballot: Version,
  base: RecordRef | undefined,
): void {
  const bodyBytes = REPLICA_PROMISE_BYTES + (base?.length ?? 0);
  const body = beginPromise(outbox, 0, id, prefix, key, keyLength, bodyBytes);
  writeVersion(outbox, body + REPLICA_PREFIX_BYTES, have);
  writeVersion(outbox, body + REPLICA_READ_BYTES, ballot);
  if (base !== undefined)
    copyBetween(outbox.view, body + REPLICA_PROMISE_BYTES, base.view, base.start, base.length);
}

/** Releases a promise. */
export function writePromiseRelease(
  outbox: Outbox,
  prefix: ReplicaPrefix,
  key: Uint8Array,
  keyLength: number,
  ballot: Version,
): void {
  const body = beginPromise(outbox, FLAG_RELEASE, 0, prefix, key, keyLength, REPLICA_PROMISE_BYTES);
  writeVersion(outbox, body + REPLICA_PREFIX_BYTES, NO_VERSION);
  writeVersion(outbox, body + REPLICA_READ_BYTES, ballot);
}

function beginPromise(
  outbox: Outbox,
  flags: number,
  id: number,
  prefix: ReplicaPrefix,
  key: Uint8Array,
  keyLength: number,
  bodyBytes: number,
): number {
  const at = outbox.begin(REPLICA_PROMISE, flags, id, keyLength, bodyBytes);
  copyRange(outbox.bytes, at, key, 0, keyLength);
  writePrefix(outbox, at + keyLength, prefix);
  return at + keyLength;
}

function writeVersion(outbox: Outbox, at: number, { time, node }: Version): void {
  writeU64(outbox.view, at, time);
  outbox.view.setUint32(at + 8, node);
}

/** Time of the ballot in a REPLICA_PROMISE. */
export function readBallotTimeField(frame: Frame): number {
  return readU64(frame.view, frame.bodyStart + REPLICA_READ_BYTES);
}

/** Node of the ballot in a REPLICA_PROMISE. */
export function readBallotNodeField(frame: Frame): number {
  return frame.view.getUint32(frame.bodyStart + REPLICA_READ_BYTES + 8);
}

/** The sender's clock, which is the first field of every fixed-layout peer message. */
export function readClockField(frame: Frame): number {
  return readU64(frame.view, frame.bodyStart);
}

/** The replicas for which a REPLICA_APPLY requests hints. Bit i stands for replica index i. */
export function missedReplicas(frame: Frame): number {
  return (frame.flags & FLAG_MISSED) >>> 1;
}

export function readEpochField(frame: Frame): number {
  return frame.view.getUint32(frame.bodyStart + EPOCH_OFFSET);
}

export function readHashHiField(frame: Frame): number {
  return frame.view.getUint32(frame.bodyStart + HASH_OFFSET);
}

export function readHashLoField(frame: Frame): number {
  return frame.view.getUint32(frame.bodyStart + HASH_OFFSET + 4);
}

/**
 * For prefetching: scans up to `hashes.length` undelivered frames, and stores the low half of the key hash of each
 * REPLICA_READ, REPLICA_APPLY and REPLICA_PROMISE. It validates nothing; the decoder reports malformed frames.
 * @returns the number of hashes stored.
 */
export function readHashesAhead(view: DataView, from: number, end: number, hashes: Int32Array): number {
  let count = 0;
  let at = from;
  for (let frames = 0; frames < hashes.length && at + HEADER_BYTES <= end; frames++) {
    const type = view.getUint8(at + TYPE_OFFSET);
    const hashAt = at + HEADER_BYTES + view.getUint16(at + KEY_LENGTH_OFFSET) + HASH_OFFSET + 4;
    if ((type === REPLICA_READ || type === REPLICA_APPLY || type === REPLICA_PROMISE) && hashAt + 4 <= end)
      hashes[count++] = view.getInt32(hashAt);
    at += LENGTH_BYTES + view.getUint32(at);
  }
  return count;
}

/** Time of the version in a REPLICA_READ. */
export function readHaveTimeField(frame: Frame): number {
  return readU64(frame.view, frame.bodyStart + REPLICA_PREFIX_BYTES);
}

/** Node of the version in a REPLICA_READ. */
export function readHaveNodeField(frame: Frame): number {
  return frame.view.getUint32(frame.bodyStart + REPLICA_PREFIX_BYTES + 8);
}

/** Time of the version in a READ_VERSION or STALE. */
export function readReplyTimeField(frame: Frame): number {
  return readU64(frame.view, frame.bodyStart + REPLY_PREFIX_BYTES);
}

/** Node of the version in a READ_VERSION or STALE. */
export function readReplyNodeField(frame: Frame): number {
  return frame.view.getUint32(frame.bodyStart + REPLY_PREFIX_BYTES + 8);
}

/** What a reply that shows the held record may add. Both times are 0 for none. */
export interface HeldExtras {
  /** The slot's tombstone GC watermark. */
  readonly watermark: number;
  /** The time of a flush's fence. */
  readonly fence: number;
  readonly isNonVoting: boolean;
}

const NO_EXTRAS: HeldExtras = { watermark: 0, fence: 0, isNonVoting: false };

export function writeReadSame(outbox: Outbox, id: number, clock: number, extras = NO_EXTRAS): void {
  beginHeldReply(outbox, READ_SAME, id, clock, 0, extras);
}

export function writeReadVersion(
  outbox: Outbox,
  id: number,
  clock: number,
  time: number,
  node: number,
  extras = NO_EXTRAS,
): void {
  const at = beginHeldReply(outbox, READ_VERSION, id, clock, VERSION_BYTES, extras);
  writeU64(outbox.view, at, time);
  outbox.view.setUint32(at + 8, node);
}

export function writeReadRecord(
  outbox: Outbox,
  id: number,
  clock: number,
  record: RecordRef,
  extras = NO_EXTRAS,
): void {
  const at = beginHeldReply(outbox, READ_RECORD, id, clock, record.length, extras);
  copyBetween(outbox.view, at, record.view, record.start, record.length);
}

/** Writes the clock, the fence and the watermark. @returns the offset of the `bytes` that follow the clock. */
function beginHeldReply(
  outbox: Outbox,
  type: number,
  id: number,
  clock: number,
  bytes: number,
  { watermark, fence, isNonVoting }: HeldExtras,
): number {
  const flags =
    (fence === 0 ? 0 : FLAG_FENCE) |
    (watermark === 0 ? 0 : FLAG_WATERMARK) |
    (isNonVoting ? FLAG_NON_VOTING : 0);
  const size = bytes + trailingBytesOf(flags);
  const at = beginReply(outbox, type, flags, id, size);
  writeU64(outbox.view, at, clock);
  if (fence !== 0) writeU64(outbox.view, at + REPLY_PREFIX_BYTES + bytes, fence);
  if (watermark !== 0) writeU64(outbox.view, at + REPLY_PREFIX_BYTES + size - TRAILING_TIME_BYTES, watermark);
  return at + REPLY_PREFIX_BYTES;
}

/** The size of the fence and the watermark in a reply with these flags. */
export function trailingBytesOf(flags: number): number {
  return (flags & FLAG_FENCE ? TRAILING_TIME_BYTES : 0) + (flags & FLAG_WATERMARK ? TRAILING_TIME_BYTES : 0);
}

/** 0 if the reply has none. */
export function readFenceField({ flags, view, bodyStart, bodyLength }: Frame): number {
  return flags & FLAG_FENCE ? readU64(view, bodyStart + bodyLength - trailingBytesOf(flags)) : 0;
}

/** 0 if the reply has none. */
export function readWatermarkField({ flags, view, bodyStart, bodyLength }: Frame): number {
  return flags & FLAG_WATERMARK ? readU64(view, bodyStart + bodyLength - TRAILING_TIME_BYTES) : 0;
}

export function writeApplied(outbox: Outbox, id: number, clock: number, flags: number): void {
  writeClockReply(outbox, APPLIED, flags, id, clock);
}

/** APPLIED with the version that a tombstone replaced. */
export function writeAppliedReplacing(
  outbox: Outbox,
  id: number,
  clock: number,
  flags: number,
  { time, node }: Version,
): void {
  writeVersionReply(outbox, APPLIED, flags | FLAG_REPLACED, id, clock, time, node);
}

export function writeStale(
  outbox: Outbox,
  id: number,
  clock: number,
  time: number,
  node: number,
  flags = 0,
): void {
  writeVersionReply(outbox, STALE, flags, id, clock, time, node);
}

function writeVersionReply(
  outbox: Outbox,
  type: number,
  flags: number,
  id: number,
  clock: number,
  time: number,
  node: number,
): void {
  const at = beginReply(outbox, type, flags, id, VERSION_BYTES);
  writeU64(outbox.view, at, clock);
  writeU64(outbox.view, at + REPLY_PREFIX_BYTES, time);
  outbox.view.setUint32(at + REPLY_PREFIX_BYTES + 8, node);
}

export function writeUnsure(outbox: Outbox, id: number, clock: number, flags = 0): void {
  writeClockReply(outbox, UNSURE, flags, id, clock);
}

/** `begin` may replace the outbox's view, so the view is read only afterwards. */
function writeClockReply(outbox: Outbox, type: number, flags: number, id: number, clock: number): void {
  const at = beginReply(outbox, type, flags, id, 0);
  writeU64(outbox.view, at, clock);
}

function beginReply(outbox: Outbox, type: number, flags: number, id: number, bodyBytes: number): number {
  return outbox.begin(type, flags, id, 0, REPLY_PREFIX_BYTES + bodyBytes);
}

/** A heartbeat or its reply, with the sender's hybrid clock, epoch and wall clock. An `eviction` of 0 is left out. */
export function writePing(
  outbox: Outbox,
  id: number,
  clock: number,
  epoch: number,
  wallMs: number,
  isReply: boolean,
  flags = 0,
  eviction = 0,
): void {
  const at = outbox.begin(isReply ? PONG : PING, flags, id, 0, PING_BYTES + Number(eviction !== 0));
  if (eviction !== 0) outbox.bytes[at + PING_BYTES] = eviction;
  writeU64(outbox.view, at, clock);
  outbox.view.setUint32(at + EPOCH_OFFSET, epoch);
  writeU64(outbox.view, at + HASH_OFFSET, wallMs);
}

export function readPingEvictionField(frame: Frame): number {
  return frame.bodyLength > PING_BYTES ? frame.bytes[frame.bodyStart + PING_BYTES]! : 0;
}

/** The wall time of a PING or PONG, in milliseconds since 1970. */
export function readPingWallField(frame: Frame): number {
  return readU64(frame.view, frame.bodyStart + HASH_OFFSET);
}
