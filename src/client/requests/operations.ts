/** Validates the arguments of plain reads, writes and administrative operations, and builds their requests. */
import { type BytesLike, toBytes } from '../../base/bytes.js';
import { definite, type KvError } from '../../base/errors.js';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.js';
import type { Body } from '../../wire/body.js';
import { DELETE, GET, REPAIR, SET } from '../../wire/message-type.js';
import { checkNames } from '../options/option-names.js';
import {
  expiryOf,
  type OperationOptions,
  quorumOr,
  type ReadOptions,
  type RepairOptions,
  type SetOptions,
  signalOf,
  timeoutOr,
  type WriteOptions,
} from '../options/options.js';
import { showKey } from '../transport/errors.js';
import { type ReplyReader, Request } from '../transport/request.js';
import { readDeleted, readWritten } from './replies.js';
import { readRepair } from './views.js';

/** Repairing a large node takes a long time. A node that dies meanwhile is detected by its silence. */
const REPAIR_MS_MAX = 3_600_000;

/** @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function getRequest(
  key: BytesLike,
  options: ReadOptions,
  readReply: ReplyReader<unknown>,
  timeoutMs: number,
): Request {
  checkNames(options, 'get');
  const request = newRequest(GET, keyBytes(key), readReply, options, timeoutMs);
  request.quorum = quorumOr(options.r, 'r');
  return request;
}

/** @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function setRequest(
  key: BytesLike,
  value: BytesLike,
  options: SetOptions,
  timeoutMs: number,
): Request {
  checkNames(options, 'set');
  const request = newRequest(SET, keyBytes(key), readWritten, options, timeoutMs);
  request.value = valueBytes(value, request.key);
  request.quorum = quorumOr(options.w, 'w');
  request.expiry = expiryOf(options);
  request.expiryAbsolute = options.expiresAtMs !== undefined;
  return request;
}

/** @throws KvError `BAD_REQUEST` or `TOO_LARGE`. */
export function deleteRequest(key: BytesLike, options: WriteOptions, timeoutMs: number): Request {
  checkNames(options, 'delete');
  const request = newRequest(DELETE, keyBytes(key), readDeleted, options, timeoutMs);
  request.quorum = quorumOr(options.w, 'w');
  return request;
}

export interface BodyRequestFields {
  readonly type: number;
  readonly key?: Uint8Array;
  readonly body: Body;
  readonly readReply: ReplyReader<unknown>;
}

/** A request with a MessagePack body. @throws KvError `BAD_REQUEST`. */
export function bodyRequest(
  fields: BodyRequestFields,
  options: OperationOptions,
  timeoutMs: number,
): Request {
  const request = newRequest(fields.type, fields.key, fields.readReply, options, timeoutMs);
  request.body = fields.body;
  return request;
}

/** @throws KvError `BAD_REQUEST`. */
export function repairRequest(options: RepairOptions): Request {
  checkNames(options, 'repair');
  const { slot } = options;
  const request = new Request(REPAIR, undefined, readRepair, REPAIR_MS_MAX, signalOf(options));
  request.body = slot === undefined ? {} : { slot };
  request.isSingleAttempt = true;
  return request;
}

/** @throws KvError `BAD_REQUEST` if `key` is neither a string nor bytes, `TOO_LARGE` if it is too long. */
export function keyBytes(key: BytesLike): Uint8Array {
  if (!isBytesLike(key)) throw notBytes('a key', key);
  const bytes = toBytes(key);
  if (bytes.length > KEY_BYTES_MAX) throw tooLarge(`the key ${showKey(bytes)}`, bytes.length, KEY_BYTES_MAX);
  return bytes;
}

/** @throws KvError `BAD_REQUEST` if `value` is neither a string nor bytes, `TOO_LARGE` if it is too long. */
export function valueBytes(value: BytesLike, key: Uint8Array): Uint8Array {
  if (!isBytesLike(value)) throw notBytes(`the value of ${showKey(key)}`, value);
  const bytes = toBytes(value);
  if (bytes.length > VALUE_BYTES_MAX) {
    throw tooLarge(`the value of ${showKey(key)}`, bytes.length, VALUE_BYTES_MAX);
  }
  return bytes;
}

function newRequest(
  type: number,
  key: Uint8Array | undefined,
  readReply: ReplyReader<unknown>,
  options: OperationOptions,
  timeoutMs: number,
): Request {
  return new Request(type, key, readReply, timeoutOr(options.timeoutMs, timeoutMs), signalOf(options));
}

/** Also accepts byte arrays from another realm, which some test runners create. */
export function isBytesLike(value: unknown): value is BytesLike {
  if (typeof value === 'string' || value instanceof Uint8Array) return true;
  return Object.prototype.toString.call(value) === '[object Uint8Array]';
}

function notBytes(what: string, value: unknown): KvError {
  const kind = value === null ? 'null' : typeof value;
  return definite('BAD_REQUEST', `${what} must be a string or a Uint8Array, not ${kind}`);
}

function tooLarge(what: string, bytes: number, max: number): KvError {
  return definite('TOO_LARGE', `${what} is ${bytes} bytes long; the limit is ${max}`);
}
