/**
 * REPLICA_COMPARE and COMPARED, which batch quorum reads. The coordinator lists the versions that it holds, and the
 * replica replies with a bitmap of those that it also holds. REPLICA_COMPARE_KEYS can also list absent keys. See PEERS.md
 * for the fields.
 */
import { copyRange, readU64, writeU64 } from '../base/bytes.ts';
import { assert } from '../base/errors.ts';
import { VERSION_BYTES } from '../version/version.ts';
import type { Frame } from './frame.ts';
import { COMPARED, REPLICA_COMPARE, REPLICA_COMPARE_KEYS } from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** The maximum number of versions in one message. */
export const COMPARED_MAX = 128;
/** Longer keys are read individually. */
export const SHORT_KEY_BYTES = 64;
/** The entry asks only about its version. */
export const NO_WATERMARK = -1;

/** REPLICA_COMPARE starts with u64 clock · u32 configuration epoch. */
const PREFIX_BYTES = 12;
const EPOCH_OFFSET = 8;
/** Each entry: u64 key hash · u64 time · u32 node. */
const HASH_BYTES = 8;
const ENTRY_BYTES = HASH_BYTES + VERSION_BYTES;
/** In REPLICA_COMPARE_KEYS an entry goes on with u8 key length, and unless that is 0, with u64 watermark · key. */
const WATERMARK_BYTES = 8;
/** COMPARED starts with u64 clock, followed by the bitmap. */
const CLOCK_BYTES = 8;

/** The entries of a REPLICA_COMPARE, as parallel arrays. */
export class VersionList {
  count = 0;
  readonly hashHi = new Uint32Array(COMPARED_MAX);
  /** Signed, as {@link RecordCache.touch} expects. */
  readonly hashLo = new Int32Array(COMPARED_MAX);
  readonly time = new Float64Array(COMPARED_MAX);
  readonly node = new Uint32Array(COMPARED_MAX);
  /** An entry with a GC watermark is an *absence*. Its version is that of a tombstone, or has time 0 for no record. */
  readonly watermark = new Float64Array(COMPARED_MAX).fill(NO_WATERMARK);
  /** Each entry has {@link SHORT_KEY_BYTES} here. Only the keys of absences are sent. */
  readonly keys = new Uint8Array(COMPARED_MAX * SHORT_KEY_BYTES);
  readonly keyLengths = new Uint8Array(COMPARED_MAX);
}

/** Writes REPLICA_COMPARE_KEYS if the list has an absence. */
export function writeReplicaCompare(
  outbox: Outbox,
  id: number,
  clock: number,
  epoch: number,
  versions: VersionList,
): void {
  const { count, hashHi, hashLo, time, node } = versions;
  const extraBytes = absenceBytesOf(versions);
  const type = extraBytes === 0 ? REPLICA_COMPARE : REPLICA_COMPARE_KEYS;
  let at = outbox.begin(type, 0, id, 0, PREFIX_BYTES + count * ENTRY_BYTES + extraBytes);
  const { view } = outbox;
  writeU64(view, at, clock);
  view.setUint32(at + EPOCH_OFFSET, epoch);
  at += PREFIX_BYTES;
  for (let i = 0; i < count; i++, at += ENTRY_BYTES) {
    view.setUint32(at, hashHi[i]!);
    view.setInt32(at + 4, hashLo[i]!);
    writeU64(view, at + HASH_BYTES, time[i]!);
    view.setUint32(at + HASH_BYTES + 8, node[i]!);
    if (extraBytes > 0) at += writeAbsence(outbox, at + ENTRY_BYTES, versions, i);
  }
}

function absenceBytesOf({ count, watermark, keyLengths }: VersionList): number {
  let bytes = 0;
  for (let i = 0; i < count; i++)
    if (watermark[i] !== NO_WATERMARK) bytes += WATERMARK_BYTES + keyLengths[i]!;
  return bytes === 0 ? 0 : count + bytes;
}

/** @returns the bytes written. */
function writeAbsence({ bytes, view }: Outbox, at: number, versions: VersionList, i: number): number {
  const isAbsent = versions.watermark[i] !== NO_WATERMARK;
  const length = isAbsent ? versions.keyLengths[i]! : 0;
  bytes[at] = length;
  if (!isAbsent) return 1;
  assert(length > 0, 'no key is empty, because length 0 marks an entry without a key');
  writeU64(view, at + 1, versions.watermark[i]!);
  copyRange(bytes, at + 1 + WATERMARK_BYTES, versions.keys, i * SHORT_KEY_BYTES, length);
  return 1 + WATERMARK_BYTES + length;
}

/** @returns the epoch of the sender's configuration, or −1 when the frame is malformed. */
export function readReplicaCompare(frame: Frame, versions: VersionList): number {
  const { bytes, view, bodyStart, bodyLength } = frame;
  const hasKeys = frame.type === REPLICA_COMPARE_KEYS;
  const entryBytes = hasKeys ? ENTRY_BYTES + 1 : ENTRY_BYTES;
  const end = bodyStart + bodyLength;
  let at = bodyStart + PREFIX_BYTES;
  let i = 0;
  for (; i < COMPARED_MAX && at + entryBytes <= end; i++) {
    versions.hashHi[i] = view.getUint32(at);
    versions.hashLo[i] = view.getInt32(at + 4);
    versions.time[i] = readU64(view, at + HASH_BYTES);
    versions.node[i] = view.getUint32(at + HASH_BYTES + 8);
    versions.watermark[i] = NO_WATERMARK;
    const length = hasKeys ? bytes[at + ENTRY_BYTES]! : 0;
    at += entryBytes;
    if (length === 0) continue;
    if (length > SHORT_KEY_BYTES || at + WATERMARK_BYTES + length > end) return -1;
    versions.watermark[i] = readU64(view, at);
    versions.keyLengths[i] = length;
    copyRange(versions.keys, i * SHORT_KEY_BYTES, bytes, at + WATERMARK_BYTES, length);
    at += WATERMARK_BYTES + length;
  }
  if (frame.keyLength !== 0 || i === 0 || at !== end) return -1;
  versions.count = i;
  return view.getUint32(bodyStart + EPOCH_OFFSET);
}

/** Starts a COMPARED for `count` versions, with all bits clear. @returns the bitmap's offset, for {@link markSame}. */
export function beginCompared(outbox: Outbox, id: number, clock: number, count: number): number {
  const bytes = bitBytes(count);
  const at = outbox.begin(COMPARED, 0, id, 0, CLOCK_BYTES + bytes);
  writeU64(outbox.view, at, clock);
  const bits = at + CLOCK_BYTES;
  for (let i = 0; i < bytes; i++) outbox.bytes[bits + i] = 0;
  return bits;
}

/** Records that the replica holds version `i` of the request. */
export function markSame(outbox: Outbox, bits: number, i: number): void {
  outbox.bytes[bits + (i >>> 3)]! |= 1 << (i & 7);
}

/** Whether a COMPARED has the right length for a request with `count` versions. */
export function isComparedShape(frame: Frame, count: number): boolean {
  return frame.bodyLength === CLOCK_BYTES + bitBytes(count);
}

/** Whether a COMPARED reports that the replica holds version `i`. */
export function isSame(frame: Frame, i: number): boolean {
  return (frame.bytes[frame.bodyStart + CLOCK_BYTES + (i >>> 3)]! & (1 << (i & 7))) !== 0;
}

function bitBytes(count: number): number {
  return (count + 7) >>> 3;
}
