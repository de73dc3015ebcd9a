/**
 * The encoding of a run. Its entries share one buffer, so a key costs no typed array until it is returned:
 *
 *     u16 slot · u16 position length · u32 record length · position · record
 *
 * An empty record stands for a corrupt one. The run has its own CRC, because that of a record cannot be checked without the value.
 */
import {
  type ByteSlice,
  copyRange,
  latin1,
  latin1Bytes,
  setU32At,
  u32At,
  writeLatin1,
} from '../../../../base/bytes.ts';
import { crc32 } from '../../../../base/crc32.ts';
import { DATABASE_COUNT, DATABASE_PREFIX_BYTES } from '../../../../base/databases.ts';
import { KEY_BYTES_MAX } from '../../../../base/limits.ts';
import { isSlot, type Slot } from '../../../../ring/slot.ts';
import { copySummary, isRecordShape, summaryBytes } from '../../../../version/record.ts';
import { LISTED_BYTES_MAX, type PackedRun, type RunRequest } from './rpc.ts';

const ENTRY_HEADER_BYTES = 8;
const INITIAL_BYTES = 512;
const NO_SLOTS: ReadonlySet<number> = new Set();

type RecordBytes = Omit<ByteSlice, 'view'>;

/** `length` is 0 if the record is corrupt. */
export interface RunEntry extends RecordBytes {
  readonly position: string;
  readonly slot: number;
}

export interface Run {
  readonly entries: readonly RunEntry[];
  readonly boundary: string | undefined;
  readonly nonVoting: ReadonlySet<number>;
  /** Whether it has granted `fewTombstones`. */
  readonly hasTombstones?: boolean | undefined;
  readonly collections?: number | undefined;
}

/** Whether a listing in this direction reaches `a` before `b`. Both are positions, or both are boundaries. */
export function precedes(a: string, b: string, isReverse: boolean): boolean {
  return isReverse ? a > b : a < b;
}

/** Whether a listing has passed the position when it reaches the boundary. */
export function isPassed(position: string, boundary: string, isReverse: boolean): boolean {
  return isReverse ? position >= boundary : position < boundary;
}

export class RunWriter {
  readonly #hasValues: boolean;
  #bytes = allocate(INITIAL_BYTES);
  #length = 0;

  constructor(hasValues: boolean) {
    this.#hasValues = hasValues;
  }

  /** @param record undefined if it is corrupt. @returns false if the run has no room for it. */
  add(position: string, slot: number, record: RecordBytes | undefined): boolean {
    const at = this.#length;
    const start = at + ENTRY_HEADER_BYTES + position.length;
    const end = start + (record === undefined ? 0 : this.#sizeOf(record));
    if (end > LISTED_BYTES_MAX && at > 0) return false;
    if (end > this.#bytes.length) this.#grow(end);
    const bytes = this.#bytes;
    setU32At(bytes, at, (slot << 16) | position.length);
    setU32At(bytes, at + 4, end - start);
    writeLatin1(bytes, at + ENTRY_HEADER_BYTES, position);
    this.#length = end;
    if (record === undefined) return true;
    if (this.#hasValues) copyRange(bytes, start, record.bytes, record.start, record.length);
    else copySummary(bytes, start, record.bytes, record.start);
    return true;
  }

  finish(boundary: string | undefined, nonVoting: readonly Slot[]): PackedRun {
    const entries = this.#bytes.subarray(0, this.#length);
    return { entries, boundary, nonVoting, crc: checksumOf(entries, boundary) };
  }

  #sizeOf({ bytes, start, length }: RecordBytes): number {
    return this.#hasValues ? length : summaryBytes(bytes, start);
  }

  #grow(needed: number): void {
    const grown = allocate(Math.max(needed, Math.min(LISTED_BYTES_MAX, 4 * this.#bytes.length)));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}

/** Undefined if the run is corrupt, out of order, outside the request's bounds, or makes no progress. */
export function unpackRun(packed: PackedRun, { ranges, isReverse }: RunRequest): Run | undefined {
  const { entries: bytes, boundary, nonVoting, hasTombstones, collections } = packed;
  const [from, to] = [ranges[0]!.from, ranges.at(-1)!.to];
  if (packed.crc !== checksumOf(bytes, boundary)) return undefined;
  if (boundary !== undefined && !precedes(isReverse ? to : from, boundary, isReverse)) return undefined;
  const entries: RunEntry[] = [];
  for (let at = 0; at < bytes.length;) {
    const entry = entryAt(bytes, at);
    if (entry === undefined || entry.position < from || entry.position >= to) return undefined;
    if (at > 0 && !precedes(entries.at(-1)!.position, entry.position, isReverse)) return undefined;
    entries.push(entry);
    at = entry.start + entry.length;
  }
  return {
    entries,
    boundary,
    nonVoting: nonVoting.length === 0 ? NO_SLOTS : new Set(nonVoting),
    hasTombstones,
    collections,
  };
}

function entryAt(bytes: Uint8Array, at: number): RunEntry | undefined {
  const positionAt = at + ENTRY_HEADER_BYTES;
  if (positionAt > bytes.length) return undefined;
  const slot = u32At(bytes, at) >>> 16;
  const positionBytes = u32At(bytes, at) & 0xffff;
  const start = positionAt + positionBytes;
  const length = u32At(bytes, at + 4);
  if (start + length > bytes.length || !isSlot(slot)) return undefined;
  if (!isKeyPosition(bytes[positionAt]!, positionBytes - 1)) return undefined;
  if (length > 0 && !isRecordShape(bytes, start, length)) return undefined;
  return { position: latin1(bytes, positionAt, positionBytes), slot, bytes, start, length };
}

function isKeyPosition(database: number, keyBytes: number): boolean {
  const storedBytes = database === 0 ? keyBytes : DATABASE_PREFIX_BYTES + keyBytes;
  return database < DATABASE_COUNT && storedBytes > 0 && storedBytes <= KEY_BYTES_MAX;
}

function checksumOf(entries: Uint8Array, boundary: string | undefined): number {
  return crc32(entries, boundary === undefined ? 0 : crc32(latin1Bytes(boundary)));
}

/** Small buffers come from a shared slab. */
function allocate(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  return new Uint8Array(buffer, byteOffset, length);
}
