/**
 * A record is one version of a key. Storage, replica messages and the cache share one layout, so records are copied and never re-encoded:
 *
 *     u32 crc · u64 time · u32 node · u8 flags · [u64 expiry · [u64 next deadline]] · [mark] · [kept version] · [u16 length · receipts] · value
 *
 * This module is the only one that knows the offsets and flags. Accessors take the buffer and the offset of the record in it, and
 * allocate nothing unless they return an object.
 *
 * The CRC-32 covers everything after it, seeded with the low half of the key's hash. The coordinator computes it once, and it travels
 * with the record to the replicas' disks.
 */

import {
  type ByteSlice,
  copyBetween,
  copyRange,
  equalBytes,
  readU64,
  setU32At,
  u32At,
  u64At,
  viewOf,
  wholeOf,
  writeU64,
} from '../base/bytes.ts';
import { crc32 } from '../base/crc32.ts';
import { EXPIRY_MS_MAX } from '../base/limits.ts';
import { decodeValue, type Value } from '../collections/collection.ts';
import type { FieldState } from '../collections/hash/layout.ts';
import { STRING_CODE } from '../collections/types.ts';
import { EXPIRED_BIT, VERSION_BYTES, VERSION_TIME_MAX, type Version } from './version.ts';

const TIME_OFFSET = 4;
const NODE_OFFSET = 12;
const FLAGS_OFFSET = 16;
const EXPIRY_OFFSET = 17;
const NEXT_FIELD_OFFSET = 25;

export const RECORD_CRC_BYTES = TIME_OFFSET;
/** Size of the header without an expiry. No record is shorter. */
export const RECORD_HEADER_BYTES = 17;
/** Size of the header with an expiry. */
const EXPIRING_HEADER_BYTES = 25;
/** Size of the header of a timed hash. */
export const RECORD_HEADER_BYTES_MAX = 33;
/** Covers the header and the mark. */
export const RECORD_PREFIX_BYTES = RECORD_HEADER_BYTES_MAX + VERSION_BYTES;

/** The key was deleted or has expired. The record has no value. */
const FLAG_TOMBSTONE = 1;
const FLAG_EXPIRY = 2;
/** Retry receipts follow the header (`replication/atomic/receipts/`). Clients never see them. */
const FLAG_RECEIPTS = 0x20;
/** For these three, see {@link TransactionFields}. */
const FLAG_PROVISIONAL = 4;
const FLAG_MARK = 8;
const FLAG_KEPT_VERSION = 0x40;
/** The value is a collection, whose first byte is its type (`collections/FORMAT.md`). */
const FLAG_COLLECTION = 0x10;
/** The record ends with the root of a paged collection, as its value or within an intent. */
const FLAG_ROOT = 0x80;
/** The flags of the optional sections between the header and the value. */
const FLAGS_OF_SECTIONS = FLAG_MARK | FLAG_KEPT_VERSION | FLAG_RECEIPTS;
const FLAGS_TRANSIENT = FLAG_TOMBSTONE | FLAG_EXPIRY | FLAG_PROVISIONAL;
const FLAGS_KNOWN =
  FLAG_TOMBSTONE | FLAG_EXPIRY | FLAG_PROVISIONAL | FLAG_COLLECTION | FLAG_ROOT | FLAGS_OF_SECTIONS;
/**
 * No flag is left for a timed hash, so it sets {@link FLAG_EXPIRY}, and one of these as the expiry's top byte.
 * The key's own expiry may then be 0, and the next deadline of a field follows it.
 */
const TIMED = 0x80;
const TIMED_WITH_HIDDEN = 0xc0;
const FLAGS_OF_TIMED_HASH = FLAG_EXPIRY | FLAG_COLLECTION;
const EXPIRY_HIGH_MASK = 0xffffff;
const RECEIPTS_LENGTH_BYTES = 2;
/** In the node of a mark. No issued version has it. */
const LASTING_BIT = EXPIRED_BIT;

const NO_BYTES = new Uint8Array(0);

/** What multi-key transactions store in a record (`src/docs/transactions.md`). */
export interface TransactionFields {
  /** The value is an intent or, under a system key, a transaction record. It has no expiry. */
  readonly isProvisional?: boolean | undefined;
  /** The intent ends with the root of the previous value. */
  readonly endsWithRoot?: boolean | undefined;
  /** Identifies the last transaction that wrote the key. Atomic operations keep it, and a plain write clears it. */
  readonly mark?: Version | undefined;
  /** The version that clients see, if the key is leased, or a transaction locked it and left it unchanged. */
  readonly keptVersion?: Version | undefined;
}

/** The fields of a new record. `expiryMs` 0 means none. */
export interface RecordFields extends TransactionFields {
  readonly time: number;
  readonly node: number;
  readonly tombstone: boolean;
  readonly expiryMs: number;
  readonly value: Uint8Array;
}

// Reading. Only the accessors of the optional sections and of values look past the first RECORD_HEADER_BYTES_MAX bytes.

export function recordTime(bytes: Uint8Array, start = 0): number {
  return u64At(bytes, start + TIME_OFFSET);
}

/** {@link recordTime} for a caller that has a view. It takes a quarter of the loads, and is small enough to be inlined. */
export function recordTimeIn(view: DataView, start: number): number {
  return readU64(view, start + TIME_OFFSET);
}

export function recordNodeIn(view: DataView, start: number): number {
  return view.getUint32(start + NODE_OFFSET);
}

/** The halves of {@link recordTime} as signed integers, which V8 returns without allocating. */
export function recordTimeHigh(bytes: Uint8Array, start: number): number {
  return u32At(bytes, start + TIME_OFFSET) | 0;
}

export function recordTimeLow(bytes: Uint8Array, start: number): number {
  return u32At(bytes, start + TIME_OFFSET + 4) | 0;
}

export function recordNode(bytes: Uint8Array, start = 0): number {
  return u32At(bytes, start + NODE_OFFSET);
}

export function recordVersion(bytes: Uint8Array, start = 0): Version {
  return { time: recordTime(bytes, start), node: recordNode(bytes, start) };
}

/** The stored CRC. */
export function recordChecksum(bytes: Uint8Array, start = 0): number {
  return u32At(bytes, start);
}

export function isTombstone(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & FLAG_TOMBSTONE) !== 0;
}

/** Whether the record is a tombstone, expires or is provisional. Only such records are counted, and tracked until they are due. */
export function isTransient(bytes: Uint8Array, start: number): boolean {
  return (bytes[start + FLAGS_OFFSET]! & FLAGS_TRANSIENT) !== 0;
}

/** Whether the result of a read means that the key is absent: no record (`length` 0), or a tombstone. */
export function isAbsent(bytes: Uint8Array, start: number, length: number): boolean {
  return length === 0 || isTombstone(bytes, start);
}

/** Whether the key, or any of its fields, has a TTL. */
export function hasDueTime(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & FLAG_EXPIRY) !== 0;
}

/** Whether the key itself has a TTL. */
export function hasExpiry(bytes: Uint8Array, start = 0): boolean {
  return (
    hasDueTime(bytes, start) && (bytes[start + EXPIRY_OFFSET] === 0 || recordExpiryMs(bytes, start) !== 0)
  );
}

/** Milliseconds since 1970, or 0 if the key does not expire. */
export function recordExpiryMs(bytes: Uint8Array, start = 0): number {
  if (!hasDueTime(bytes, start)) return 0;
  const at = start + EXPIRY_OFFSET;
  if (!hasFieldTtls(bytes, start)) return u64At(bytes, at);
  return (u32At(bytes, at) & EXPIRY_HIGH_MASK) * 2 ** 32 + u32At(bytes, at + 4);
}

/** Whether the value is a timed hash. */
export function hasFieldTtls(bytes: Uint8Array, start = 0): boolean {
  if ((bytes[start + FLAGS_OFFSET]! & FLAGS_OF_TIMED_HASH) !== FLAGS_OF_TIMED_HASH) return false;
  const top = bytes[start + EXPIRY_OFFSET];
  return top === TIMED || top === TIMED_WITH_HIDDEN;
}

/** The earliest deadline of a visible field, or 0. */
export function recordNextFieldMs(bytes: Uint8Array, start = 0): number {
  return hasFieldTtls(bytes, start) ? u64At(bytes, start + NEXT_FIELD_OFFSET) : 0;
}

/** Whether a visible field has a deadline up to the cutoff. */
export function hasDueFields(bytes: Uint8Array, start: number, cutoffMs: number): boolean {
  const nextMs = recordNextFieldMs(bytes, start);
  return nextMs > 0 && nextMs <= cutoffMs;
}

/** When the key or the first of its fields expires, or 0. It is 1 while hidden fields wait to be purged. */
export function recordDueMs(bytes: Uint8Array, start = 0): number {
  const expiryMs = recordExpiryMs(bytes, start);
  if (!hasFieldTtls(bytes, start)) return expiryMs;
  if (bytes[start + EXPIRY_OFFSET] === TIMED_WITH_HIDDEN) return 1;
  return Math.min(recordNextFieldMs(bytes, start), expiryMs || EXPIRY_MS_MAX);
}

/** Whether the record has a value whose expiry `nowMs` has reached. */
export function isExpired(bytes: Uint8Array, start: number, nowMs: number): boolean {
  return hasExpiry(bytes, start) && !isTombstone(bytes, start) && recordExpiryMs(bytes, start) <= nowMs;
}

/** Whether an expiry, of the key or of fields, must be committed before the record is returned. */
export function needsExpiry(bytes: Uint8Array, start: number, nowMs: number): boolean {
  return hasDueTime(bytes, start) && (isExpired(bytes, start, nowMs) || hasDueFields(bytes, start, nowMs));
}

/** Size of this record's header, including the CRC and the expiry. */
export function headerBytes(bytes: Uint8Array, start = 0): number {
  if (!hasDueTime(bytes, start)) return RECORD_HEADER_BYTES;
  return hasFieldTtls(bytes, start) ? RECORD_HEADER_BYTES_MAX : EXPIRING_HEADER_BYTES;
}

export function isProvisional(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & FLAG_PROVISIONAL) !== 0;
}

export function holdsCollection(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & FLAG_COLLECTION) !== 0;
}

export function holdsRoot(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & FLAG_ROOT) !== 0;
}

/** Such a record holds a collection for storage, and a string for clients. */
export function holdsPagedString(bytes: Uint8Array, start = 0): boolean {
  return holdsCollection(bytes, start) && bytes[valueStart(bytes, start)] === STRING_CODE;
}

/** Whether the record is a string or a tombstone, with nothing but an expiry beside it. */
export function isPlain(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & ~(FLAG_TOMBSTONE | FLAG_EXPIRY)) === 0;
}

/** A view of the root in a whole record. A root ends with its own length. */
export function recordRoot(bytes: Uint8Array, start = 0, length = bytes.length): Uint8Array | undefined {
  if (!holdsRoot(bytes, start)) return undefined;
  const end = start + length;
  return bytes.subarray(Math.max(start, end - u32At(bytes, end - 4)), end);
}

/** Whether any of the {@link TransactionFields} is set. */
export function hasTransactionFields(bytes: Uint8Array, start = 0): boolean {
  return (bytes[start + FLAGS_OFFSET]! & (FLAG_PROVISIONAL | FLAG_MARK | FLAG_KEPT_VERSION)) !== 0;
}

export function recordMark(bytes: Uint8Array, start = 0): Version | undefined {
  if ((bytes[start + FLAGS_OFFSET]! & FLAG_MARK) === 0) return undefined;
  return versionAt(bytes, start + headerBytes(bytes, start));
}

export function recordKeptVersion(bytes: Uint8Array, start = 0): Version | undefined {
  if ((bytes[start + FLAGS_OFFSET]! & FLAG_KEPT_VERSION) === 0) return undefined;
  return versionAt(bytes, versionsEnd(bytes, start) - VERSION_BYTES);
}

/** The offset after the header, the mark and the kept version. */
function versionsEnd(bytes: Uint8Array, start: number): number {
  const flags = bytes[start + FLAGS_OFFSET]!;
  const count = ((flags & FLAG_MARK) === 0 ? 0 : 1) + ((flags & FLAG_KEPT_VERSION) === 0 ? 0 : 1);
  return start + headerBytes(bytes, start) + count * VERSION_BYTES;
}

/** Reads `u64 time · u32 node`. */
export function versionAt(bytes: Uint8Array, at: number): Version {
  return { time: u64At(bytes, at), node: u32At(bytes, at + 8) };
}

export function writeVersion(view: DataView, at: number, { time, node }: Version): void {
  writeU64(view, at, time);
  view.setUint32(at + 8, node);
}

/** Offset of the receipts in `bytes`, or −1 if the record has none. They extend to {@link valueStart}. */
export function receiptsStart(bytes: Uint8Array, start = 0): number {
  if ((bytes[start + FLAGS_OFFSET]! & FLAG_RECEIPTS) === 0) return -1;
  return versionsEnd(bytes, start) + RECEIPTS_LENGTH_BYTES;
}

/** Offset of the value in `bytes`. The value extends to the end of the record. */
export function valueStart(bytes: Uint8Array, start = 0): number {
  if ((bytes[start + FLAGS_OFFSET]! & FLAGS_OF_SECTIONS) === 0) return start + headerBytes(bytes, start);
  const at = receiptsStart(bytes, start);
  return at < 0 ? versionsEnd(bytes, start) : at + ((bytes[at - 2]! << 8) | bytes[at - 1]!);
}

/** A view of the value. */
export function recordValue(bytes: Uint8Array, start: number, length: number): Uint8Array {
  return bytes.subarray(valueStart(bytes, start), start + length);
}

/** {@link recordValue} as a string or a collection. */
export function typedValue(bytes: Uint8Array, start: number, length: number): Value {
  return decodeValue(recordValue(bytes, start, length), holdsCollection(bytes, start));
}

/**
 * A copy of the header, which has the shape of a record with no optional sections and an empty value. It keeps the CRC of the whole record,
 * which the version audit compares between replicas.
 */
export function headerOf(bytes: Uint8Array, start = 0): Uint8Array {
  const header = new Uint8Array(headerBytes(bytes, start));
  copyRange(header, 0, bytes, start, header.length);
  header[FLAGS_OFFSET]! &= ~FLAGS_OF_SECTIONS;
  return header;
}

/** The size of a record's *summary*: the record without its receipts and value, except for the byte with a collection's type. */
export function summaryBytes(bytes: Uint8Array, start: number): number {
  return versionsEnd(bytes, start) - start + (holdsCollection(bytes, start) ? 1 : 0);
}

/** Whether the first `length` bytes of a record, which include its header, are enough for {@link copySummary}. */
export function coversSummary(bytes: Uint8Array, start: number, length: number): boolean {
  const end = holdsCollection(bytes, start) ? valueStart(bytes, start) + 1 : versionsEnd(bytes, start);
  return end <= start + length;
}

/** A copy of a whole record's summary. */
export function summaryOf(record: Uint8Array): Uint8Array {
  const summary = new Uint8Array(summaryBytes(record, 0));
  copySummary(summary, 0, record, 0);
  return summary;
}

/** Unlike {@link headerOf}, the copy has the version that clients see. */
export function copySummary(target: Uint8Array, at: number, bytes: Uint8Array, start: number): void {
  const length = versionsEnd(bytes, start) - start;
  copyRange(target, at, bytes, start, length);
  target[at + FLAGS_OFFSET]! &= ~FLAG_RECEIPTS;
  if (holdsCollection(bytes, start)) target[at + length] = bytes[valueStart(bytes, start)]!;
}

/** The size of what {@link copyClientHeader} writes. */
export function clientHeaderBytes(bytes: Uint8Array, start: number): number {
  return (hasExpiry(bytes, start) ? EXPIRING_HEADER_BYTES : RECORD_HEADER_BYTES) - RECORD_CRC_BYTES;
}

/** Copies the header as clients receive it: without the CRC and what describes a collection, and with any kept version, to `target` at `at`. */
export function copyClientHeader(target: Uint8Array, at: number, bytes: Uint8Array, start: number): void {
  copyRange(target, at, bytes, start + RECORD_CRC_BYTES, clientHeaderBytes(bytes, start));
  target[at + FLAGS_OFFSET - RECORD_CRC_BYTES]! &= ~(FLAGS_OF_SECTIONS | FLAG_COLLECTION | FLAG_ROOT);
  if (hasFieldTtls(bytes, start)) {
    if (hasExpiry(bytes, start)) target[at + EXPIRY_OFFSET - RECORD_CRC_BYTES] = 0;
    else target[at + FLAGS_OFFSET - RECORD_CRC_BYTES]! &= ~FLAG_EXPIRY;
  }
  const kept = recordKeptVersion(bytes, start);
  if (kept !== undefined) writeVersion(viewOf(target), at, kept);
}

// Validating.

/** Whether the CRC matches, for the key whose hash has this low half. False for anything too short to be a record. */
export function checkRecord(bytes: Uint8Array, hashLo: number, start = 0, length = bytes.length): boolean {
  if (length < RECORD_HEADER_BYTES) return false;
  return crc32(bytes, hashLo, start + TIME_OFFSET, start + length) === recordChecksum(bytes, start);
}

/**
 * Whether corrupt bytes, which may have padding at their end, were a copy of this intact record. The CRC covers the version, so
 * either the CRC or all that it covers identifies the record.
 */
export function isCorruptCopy(remains: Uint8Array, record: Uint8Array): boolean {
  if (remains.length < record.length) return false;
  if (recordChecksum(remains, 0) === recordChecksum(record, 0)) return true;
  return equalBytes(remains.subarray(TIME_OFFSET, record.length), record.subarray(TIME_OFFSET));
}

/** Whether bytes from a peer have the shape of a record: known flags, fields in range, no value on a tombstone. Ignores the CRC. */
export function isRecordShape(bytes: Uint8Array, start = 0, length = bytes.length): boolean {
  if (length < RECORD_HEADER_BYTES) return false;
  if (bytes[start + FLAGS_OFFSET] !== 0 && !fitsFlags(bytes, start, length)) return false;
  const time = recordTime(bytes, start);
  return time !== 0 && time <= VERSION_TIME_MAX;
}

function fitsFlags(bytes: Uint8Array, start: number, length: number): boolean {
  if ((bytes[start + FLAGS_OFFSET]! & ~FLAGS_KNOWN) !== 0) return false;
  const valueLength = start + length - valueStart(bytes, start);
  if (valueLength < 0 || (valueLength > 0 && isTombstone(bytes, start))) return false;
  if (isProvisional(bytes, start) && (isTombstone(bytes, start) || hasDueTime(bytes, start))) return false;
  if (holdsCollection(bytes, start) && (isTombstone(bytes, start) || isProvisional(bytes, start)))
    return false;
  if (holdsRoot(bytes, start) && !holdsCollection(bytes, start) && !isProvisional(bytes, start)) return false;
  if (hasFieldTtls(bytes, start) && recordDueMs(bytes, start) === 0) return false;
  return recordExpiryMs(bytes, start) <= EXPIRY_MS_MAX;
}

/** Whether bytes from a node have the shape of a value as clients receive it. `start` is where the omitted CRC would be. */
export function isClientValueShape(bytes: Uint8Array, start: number, length: number): boolean {
  if (length < RECORD_HEADER_BYTES || (bytes[start + FLAGS_OFFSET]! & ~FLAG_EXPIRY) !== 0) return false;
  return length >= headerBytes(bytes, start);
}

// Writing.

/** Size of a record with these fields. */
export function recordBytes(
  valueBytes: number,
  expiryMs: number,
  receipts?: ByteSlice,
  fields?: TransactionFields,
  fieldState?: FieldState,
): number {
  const untimed = expiryMs === 0 ? RECORD_HEADER_BYTES : EXPIRING_HEADER_BYTES;
  const header = fieldState === undefined ? untimed : RECORD_HEADER_BYTES_MAX;
  const versions = (fields?.mark === undefined ? 0 : 1) + (fields?.keptVersion === undefined ? 0 : 1);
  return (
    header +
    versions * VERSION_BYTES +
    (receipts === undefined ? 0 : RECEIPTS_LENGTH_BYTES + receipts.length) +
    valueBytes
  );
}

/**
 * Writes everything before the value, except for the version and the CRC.
 * @returns the offset at which the caller writes the value.
 */
export function writeHeader(
  { bytes, view, start }: ByteSlice,
  tombstone: boolean,
  expiryMs: number,
  receipts?: ByteSlice,
  fields?: TransactionFields,
  fieldState?: FieldState,
): number {
  const flags = (tombstone ? FLAG_TOMBSTONE : 0) | (expiryMs === 0 ? 0 : FLAG_EXPIRY);
  bytes[start + FLAGS_OFFSET] = flags | (receipts === undefined ? 0 : FLAG_RECEIPTS);
  if (fieldState !== undefined) writeTimedExpiry({ bytes, view, start }, expiryMs, fieldState);
  else if (expiryMs !== 0) writeU64(view, start + EXPIRY_OFFSET, expiryMs);
  if (fields !== undefined) writeTransactionFields(bytes, view, start, fields);
  if (receipts !== undefined) {
    const at = receiptsStart(bytes, start);
    view.setUint16(at - RECEIPTS_LENGTH_BYTES, receipts.length);
    copyBetween(view, at, receipts.view, receipts.start, receipts.length);
  }
  return valueStart(bytes, start);
}

function writeTimedExpiry(
  { bytes, view, start }: Omit<ByteSlice, 'length'>,
  expiryMs: number,
  state: FieldState,
): void {
  bytes[start + FLAGS_OFFSET]! |= FLAGS_OF_TIMED_HASH;
  writeU64(view, start + EXPIRY_OFFSET, expiryMs);
  bytes[start + EXPIRY_OFFSET] = state.hiddenCount > 0 ? TIMED_WITH_HIDDEN : TIMED;
  writeU64(view, start + NEXT_FIELD_OFFSET, state.nextMs);
}

function writeTransactionFields(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  { isProvisional, endsWithRoot, mark, keptVersion }: TransactionFields,
): void {
  if (isProvisional === true) bytes[start + FLAGS_OFFSET]! |= FLAG_PROVISIONAL;
  if (endsWithRoot === true) bytes[start + FLAGS_OFFSET]! |= FLAG_ROOT;
  if (mark !== undefined) {
    writeVersion(view, versionsEnd(bytes, start), mark);
    bytes[start + FLAGS_OFFSET]! |= FLAG_MARK;
  }
  if (keptVersion !== undefined) {
    writeVersion(view, versionsEnd(bytes, start), keptVersion);
    bytes[start + FLAGS_OFFSET]! |= FLAG_KEPT_VERSION;
  }
}

/** Call it after {@link writeHeader}. */
export function flagAsCollection({ bytes, start }: ByteSlice, isPaged = false): void {
  bytes[start + FLAGS_OFFSET]! |= isPaged ? FLAG_COLLECTION | FLAG_ROOT : FLAG_COLLECTION;
}

/** Leaves the CRC as it is. */
export function setRecordVersion({ view, start }: ByteSlice, time: number, node: number): void {
  writeU64(view, start + TIME_OFFSET, time);
  view.setUint32(start + NODE_OFFSET, node);
}

/** Gives an otherwise complete record its version and its CRC. */
export function sealRecordAs(record: ByteSlice, time: number, node: number, hashLo: number): void {
  setRecordVersion(record, time, node);
  sealRecord(record.bytes, hashLo, record.start, record.length);
}

/** Computes and stores the CRC of a complete record. */
export function sealRecord(bytes: Uint8Array, hashLo: number, start = 0, length = bytes.length): void {
  setU32At(bytes, start, crc32(bytes, hashLo, start + TIME_OFFSET, start + length));
}

/** A new, sealed record. */
export function encodeRecord(fields: RecordFields, hashLo: number): Uint8Array {
  const record = unsealedRecord(fields);
  sealRecord(record, hashLo);
  return record;
}

/** A new record whose CRC is 0. */
export function unsealedRecord(fields: RecordFields): Uint8Array {
  const record = wholeOf(
    new Uint8Array(recordBytes(fields.value.length, fields.expiryMs, undefined, fields)),
  );
  record.bytes.set(fields.value, writeHeader(record, fields.tombstone, fields.expiryMs, undefined, fields));
  setRecordVersion(record, fields.time, fields.node);
  return record.bytes;
}

/** A mark that the expired form keeps. Stored records may have a mark without this bit, which their expired form drops. */
export function lastingMark({ time, node }: Version): Version {
  return { time, node: (node | LASTING_BIT) >>> 0 };
}

/**
 * The expired form of a record: the tombstone that every replica derives from it in the same way. It depends only on the
 * first {@link RECORD_PREFIX_BYTES}.
 */
export function expiredForm(bytes: Uint8Array, start: number, hashLo: number): Uint8Array {
  const mark = recordMark(bytes, start);
  return encodeRecord(
    {
      time: recordTime(bytes, start),
      node: (recordNode(bytes, start) | EXPIRED_BIT) >>> 0,
      tombstone: true,
      expiryMs: 0,
      value: NO_BYTES,
      mark: mark !== undefined && (mark.node & LASTING_BIT) !== 0 ? mark : undefined,
    },
    hashLo,
  );
}
