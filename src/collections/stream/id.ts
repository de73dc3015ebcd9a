/** The id of a stream entry: a time in ms and a sequence number, each a u64. */
import { latin1, readU64, writeU64 } from '../../base/bytes.ts';

/** The 16 big-endian bytes in Latin-1, so ids compare as strings. */
export type StreamId = string;

export const ID_BYTES = 16;
export const ID_PART_MAX = 2n ** 64n - 1n;
export const ID_MIN: StreamId = '\0'.repeat(ID_BYTES);
export const ID_MAX: StreamId = '\xff'.repeat(ID_BYTES);

const SEQUENCE_AT = 8;
const TEXT_LENGTH_MAX = 127;
/** Redis accepts what `strtoull` does. */
const ID_TEXT = /^[ \t-\r]*\+?(\d+)(?:-[ \t-\r]*\+?(\d+))?$/;
const bytes = new Uint8Array(ID_BYTES);
const view = new DataView(bytes.buffer);

export function idOf(ms: bigint, sequence: bigint): StreamId {
  view.setBigUint64(0, ms);
  view.setBigUint64(SEQUENCE_AT, sequence);
  return latin1(bytes);
}

/** {@link idOf} with sequence 0, and without the cost of BigInts. @param ms a safe integer. */
export function firstIdAt(ms: number): StreamId {
  writeU64(view, 0, ms);
  writeU64(view, SEQUENCE_AT, 0);
  return latin1(bytes);
}

function load(id: StreamId): void {
  for (let i = 0; i < ID_BYTES; i++) bytes[i] = id.charCodeAt(i);
}

export function partsOfId(id: StreamId): [ms: bigint, sequence: bigint] {
  load(id);
  return [view.getBigUint64(0), view.getBigUint64(SEQUENCE_AT)];
}

/** Reads `ms-sequence` or `ms`. Undefined if the text is neither. */
export function parseId(text: string, defaultSequence = 0n): StreamId | undefined {
  const match = text.length > TEXT_LENGTH_MAX ? null : ID_TEXT.exec(text);
  if (match === null) return undefined;
  const [ms, sequence] = [BigInt(match[1]!), BigInt(match[2] ?? defaultSequence)];
  return ms > ID_PART_MAX || sequence > ID_PART_MAX ? undefined : idOf(ms, sequence);
}

export function formatId(id: StreamId): string {
  load(id);
  return `${formatPart(0)}-${formatPart(SEQUENCE_AT)}`;
}

function formatPart(at: number): string {
  const rounded = readU64(view, at);
  return Number.isSafeInteger(rounded) ? `${rounded}` : `${view.getBigUint64(at)}`;
}

/** @param id below {@link ID_MAX}. */
export function nextId(id: StreamId): StreamId {
  for (let i = ID_BYTES - 1, carry = 1; i >= 0; i--) {
    const sum = id.charCodeAt(i) + carry;
    bytes[i] = sum;
    carry = sum >>> 8;
  }
  return latin1(bytes);
}

/** A bound for searches, which sorts between this id and the next. */
export function justAfter(id: StreamId): string {
  return `${id}\0`;
}
