/**
 * Reply readers for each kind of request. They return undefined for a malformed or unexpected reply, and null for an
 * absent key. Results are copied out of the frame.
 */

import { readU64 } from '../../base/bytes.ts';
import { EXPIRY_MS_MAX } from '../../base/limits.ts';
import { decodeValue, type ValueType } from '../../collections/collection.ts';
import { typeWithCode } from '../../collections/types.ts';
import { isClientValueShape, RECORD_CRC_BYTES, recordExpiryMs, valueStart } from '../../version/record.ts';
import { VERSION_BYTES, VERSION_TIME_MAX, type Version } from '../../version/version.ts';
import { type Body, frameBody } from '../../wire/body.ts';
import { TYPE_SHIFT } from '../../wire/client-messages.ts';
import type { Frame } from '../../wire/frame.ts';
import { ABSENT, DONE, FLAG_EXISTED, FLAG_NO_VALUE, RESULT, VALUE } from '../../wire/message-type.ts';
import { AnyEntry } from './typed-value.ts';

/** A value with its version and expiry. */
export interface Entry {
  readonly value: Uint8Array;
  /** The version of the write that stored the value. The versions of a key increase. */
  readonly version: Version;
  /** Expiry time in ms since 1970; null if the value does not expire. */
  readonly expiresAtMs: number | null;
}

/** Offset of the node number within an encoded version. */
const NODE_OFFSET = 8;

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function textOf(value: Uint8Array | null): string | null {
  return value && decoder.decode(value);
}

export function readText(frame: Frame): string | null | undefined {
  if (frame.type === ABSENT) return null;
  const from = valueOffset(frame, 0);
  if (from < 0) return undefined;
  return decoder.decode(frame.bytes.subarray(from, frame.bodyStart + frame.bodyLength));
}

export function readBytes(frame: Frame): Uint8Array | null | undefined {
  if (frame.type === ABSENT) return null;
  const from = valueOffset(frame, 0);
  return from < 0 ? undefined : frame.bytes.slice(from, frame.bodyStart + frame.bodyLength);
}

export function readEntry(frame: Frame): Entry | null | undefined {
  if (frame.type === ABSENT) return null;
  const from = valueOffset(frame, 0);
  if (from < 0) return undefined;
  const version = versionAt(frame.view, frame.bodyStart);
  const expiryMs = expiryOf(frame);
  if (version === undefined || expiryMs === undefined) return undefined;
  const value = frame.bytes.slice(from, frame.bodyStart + frame.bodyLength);
  return { value, version, expiresAtMs: expiryMs === 0 ? null : expiryMs };
}

/** For a GET with FLAG_ANY_TYPE. */
export function readAnyEntry(frame: Frame): AnyEntry | null | undefined {
  const [entry, type] = [readEntry(frame), typeWithCode(frame.flags >> TYPE_SHIFT)];
  if (entry === null) return null;
  if (entry === undefined || type === undefined) return undefined;
  return new AnyEntry(type, decodeValue(entry.value, type !== 'string'), entry.version, entry.expiresAtMs);
}

/** For a GET with FLAG_ANY_TYPE and FLAG_NO_VALUE. */
export function readType(frame: Frame): ValueType | null | undefined {
  if (frame.type === ABSENT) return null;
  return valueOffset(frame, FLAG_NO_VALUE) < 0 ? undefined : typeWithCode(frame.flags >> TYPE_SHIFT);
}

/** Like {@link readType}, with the version and the expiry. */
export function readHeader(frame: Frame): AnyEntry | null | undefined {
  const type = readType(frame);
  if (type === null || type === undefined) return type;
  const [version, expiryMs] = [versionAt(frame.view, frame.bodyStart), expiryOf(frame)];
  if (version === undefined || expiryMs === undefined) return undefined;
  return new AnyEntry(type, undefined, version, expiryMs || null);
}

/** For a GET with FLAG_NO_VALUE: whether the key exists. */
export function readPresence(frame: Frame): boolean | undefined {
  if (frame.type === ABSENT) return false;
  return valueOffset(frame, FLAG_NO_VALUE) < 0 ? undefined : true;
}

/** For a GET with FLAG_NO_VALUE: the expiry in ms since 1970, 0 for no expiry, or null for an absent key. */
export function readExpiry(frame: Frame): number | null | undefined {
  if (frame.type === ABSENT) return null;
  return valueOffset(frame, FLAG_NO_VALUE) < 0 ? undefined : expiryOf(frame);
}

/** For a SET: the version that was written. */
export function readWritten(frame: Frame): Version | undefined {
  return isDone(frame) ? versionAt(frame.view, frame.bodyStart) : undefined;
}

/** For a DELETE: whether the key existed. */
export function readDeleted(frame: Frame): boolean | undefined {
  return isDone(frame) ? (frame.flags & FLAG_EXISTED) !== 0 : undefined;
}

/** For any request with a MessagePack reply: the decoded map. */
export function readResult(frame: Frame): Body | undefined {
  return frame.type === RESULT ? frameBody(frame) : undefined;
}

/** The offset of the value in a VALUE frame; −1 if the frame is invalid or does not have the requested `flags`. */
function valueOffset(frame: Frame, flags: number): number {
  if (frame.type !== VALUE || (frame.flags & FLAG_NO_VALUE) !== flags) return -1;
  const start = recordStart(frame);
  const isValue = isClientValueShape(frame.bytes, start, RECORD_CRC_BYTES + frame.bodyLength);
  return isValue ? valueStart(frame.bytes, start) : -1;
}

/** The body of a VALUE is a record without its CRC. */
function recordStart(frame: Frame): number {
  return frame.bodyStart - RECORD_CRC_BYTES;
}

function expiryOf(frame: Frame): number | undefined {
  const expiryMs = recordExpiryMs(frame.bytes, recordStart(frame));
  return expiryMs <= EXPIRY_MS_MAX ? expiryMs : undefined;
}

function isDone(frame: Frame): boolean {
  return frame.type === DONE && frame.bodyLength === VERSION_BYTES;
}

function versionAt(view: DataView, at: number): Version | undefined {
  const time = readU64(view, at);
  return time <= VERSION_TIME_MAX ? { time, node: view.getUint32(at + NODE_OFFSET) } : undefined;
}
