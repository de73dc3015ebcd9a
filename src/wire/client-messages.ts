/**
 * The fixed-layout messages between clients and nodes: GET, SET, DELETE and their replies. See FORMAT.md for the
 * fields.
 *
 * These functions run on the hot path of both sides, so they take positional arguments and allocate nothing. Before it
 * calls a reader, the caller must check that the {@link Frame}'s body covers the message's fixed part.
 */

import { copyRange, readU64, writeU64 } from '../base/bytes.ts';
import { clientHeaderBytes, copyClientHeader, valueStart } from '../version/record.ts';
import { VERSION_BYTES } from '../version/version.ts';
import type { Frame } from './frame.ts';
import {
  ABSENT,
  DELETE,
  DONE,
  FLAG_ANY_TYPE,
  FLAG_BOUNDED,
  FLAG_EXPIRY_ABSOLUTE,
  FLAG_NO_VALUE,
  GET,
  SET,
  VALUE,
} from './message-type.ts';
import type { Outbox } from './outbox.ts';

/** GET and DELETE: u8 quorum (0: the cluster's default) · u8 reserved · u16 timeout in ms (0: the default). */
export const REQUEST_BODY_BYTES = 4;
/** SET: the same four bytes · u64 TTL or absolute expiry in ms (0: none) · value. */
export const SET_BODY_BYTES = 12;
/** With FLAG_BOUNDED, a u64 version time precedes the value. */
const BOUNDED_SET_BODY_BYTES = 20;
/** VALUE: a record without its CRC. */
export const VALUE_BODY_BYTES_MIN = 13;
/** VALUE, in reply to FLAG_ANY_TYPE: the code of the value's type is in the flag bits from this one up. */
export const TYPE_SHIFT = 1;

export function writeGet(
  outbox: Outbox,
  id: number,
  key: Uint8Array,
  r: number,
  budgetMs: number,
  noValue: boolean,
  anyType = false,
  commonFlags = 0,
): void {
  const flags = commonFlags | (noValue ? FLAG_NO_VALUE : 0) | (anyType ? FLAG_ANY_TYPE : 0);
  const at = outbox.begin(GET, flags, id, key.length, REQUEST_BODY_BYTES);
  writeRequest(outbox, at, key, r, budgetMs);
}

export function writeDelete(
  outbox: Outbox,
  id: number,
  key: Uint8Array,
  w: number,
  budgetMs: number,
  commonFlags = 0,
): void {
  const at = outbox.begin(DELETE, commonFlags, id, key.length, REQUEST_BODY_BYTES);
  writeRequest(outbox, at, key, w, budgetMs);
}

/** The fields of a SET besides key and value. */
export interface SetFields {
  /** Write quorum; 0 for the cluster's default. */
  readonly w: number;
  /** Timeout in milliseconds; 0 for the node's default. */
  readonly budgetMs: number;
  /** A TTL in milliseconds, or a Unix time in milliseconds if `absolute`; 0 for no expiry. */
  readonly expiry: number;
  readonly absolute: boolean;
  /** The highest version time that the write may take; 0 for any. */
  readonly timeMax?: number;
}

export function writeSet(
  outbox: Outbox,
  id: number,
  key: Uint8Array,
  value: Uint8Array,
  fields: SetFields,
  commonFlags = 0,
): void {
  const { timeMax = 0 } = fields;
  const flags =
    commonFlags | (fields.absolute ? FLAG_EXPIRY_ABSOLUTE : 0) | (timeMax === 0 ? 0 : FLAG_BOUNDED);
  const valueOffset = setValueOffset(flags);
  const at = outbox.begin(SET, flags, id, key.length, valueOffset + value.length);
  const body = writeRequest(outbox, at, key, fields.w, fields.budgetMs);
  writeU64(outbox.view, body + 4, fields.expiry);
  if (timeMax !== 0) writeU64(outbox.view, body + SET_BODY_BYTES, timeMax);
  copyRange(outbox.bytes, body + valueOffset, value, 0, value.length);
}

/** Where the value starts in the body of a SET with these flags. */
export function setValueOffset(flags: number): number {
  return (flags & FLAG_BOUNDED) === 0 ? SET_BODY_BYTES : BOUNDED_SET_BODY_BYTES;
}

function writeRequest(outbox: Outbox, at: number, key: Uint8Array, quorum: number, budgetMs: number): number {
  copyRange(outbox.bytes, at, key, 0, key.length);
  const body = at + key.length;
  outbox.view.setUint8(body, quorum);
  outbox.view.setUint8(body + 1, 0);
  outbox.view.setUint16(body + 2, budgetMs);
  return body;
}

/** The quorum of a GET, SET or DELETE. */
export function readQuorumField(frame: Frame): number {
  return frame.view.getUint8(frame.bodyStart);
}

/** The timeout of a GET, SET or DELETE, in milliseconds; 0 for the default. */
export function readTimeoutField(frame: Frame): number {
  return frame.view.getUint16(frame.bodyStart + 2);
}

/** The expiry field of a SET. It can exceed 2^53 in a malformed request. */
export function readExpiryField(frame: Frame): number {
  return readU64(frame.view, frame.bodyStart + 4);
}

/** The bound on the version time of a SET; 0 for none. */
export function readTimeMaxField(frame: Frame): number {
  return (frame.flags & FLAG_BOUNDED) === 0 ? 0 : readU64(frame.view, frame.bodyStart + SET_BODY_BYTES);
}

/** Replies to a GET with the record in `record[from, from + length)`, or only with its header if `noValue`. */
export function writeValue(
  outbox: Outbox,
  id: number,
  record: Uint8Array,
  from: number,
  length: number,
  noValue: boolean,
  typeCode = 0,
): void {
  const head = clientHeaderBytes(record, from);
  const valueFrom = valueStart(record, from);
  const valueLength = noValue ? 0 : from + length - valueFrom;
  const flags = (noValue ? FLAG_NO_VALUE : 0) | (typeCode << TYPE_SHIFT);
  const at = outbox.begin(VALUE, flags, id, 0, head + valueLength);
  copyClientHeader(outbox.bytes, at, record, from);
  copyRange(outbox.bytes, at + head, record, valueFrom, valueLength);
}

export function writeAbsent(outbox: Outbox, id: number): void {
  outbox.begin(ABSENT, 0, id, 0, 0);
}

/** Replies to a SET or DELETE with the version that was written. */
export function writeDone(outbox: Outbox, id: number, time: number, node: number, flags: number): void {
  const at = outbox.begin(DONE, flags, id, 0, VERSION_BYTES);
  writeU64(outbox.view, at, time);
  outbox.view.setUint32(at + 8, node);
}
