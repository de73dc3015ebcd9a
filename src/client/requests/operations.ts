/** Validates the arguments of plain reads, writes and administrative operations, and builds their requests. */
import { type BytesLike, toBytes } from '../../base/bytes.ts';
import { definite, type KvError } from '../../base/errors.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { type Body, encodeBody } from '../../wire/body.ts';
import { CHANGE, DELETE, GET, SET } from '../../wire/message-type.ts';
import { REPAIR_RPC } from '../../wire/requests/admin.ts';
import type { ClientRpc } from '../../wire/requests/client-rpc.ts';
import { parse } from '../../wire/schema.ts';
import { checkNames } from '../options/option-names.ts';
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
} from '../options/options.ts';
import { kindOf } from '../options/shown.ts';
import { showKey } from '../transport/errors.ts';
import { type ReplyReader, Request, type ResultParser } from '../transport/request.ts';
import { readDeleted, readResult, readWritten } from './replies.ts';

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

export interface Call<Q, R> {
  readonly rpc: ClientRpc<Q, R>;
  readonly key?: Uint8Array | undefined;
  readonly body: NoInfer<Q>;
  /** Turns a valid reply into the result, or into undefined if it does not fit the request. By default, the reply is the result. */
  readonly result?: (reply: NoInfer<R>, body: Body) => unknown;
}

/** A request with a MessagePack body, under the caller's options. @throws KvError `BAD_REQUEST`. */
export function bodyRequest<Q, R>(call: Call<Q, R>, options: OperationOptions, timeoutMs: number): Request {
  const request = callRequest(call, timeoutOr(options.timeoutMs, timeoutMs), signalOf(options));
  request.inheritsTimeout = options.timeoutMs === undefined;
  return request;
}

export function callRequest<Q, R>(
  { rpc, key, body, result = (reply) => reply }: Call<Q, R>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Request {
  const readReply: ReplyReader<unknown> = (frame) => {
    const map = readResult(frame);
    const reply = map && parse(rpc.reply, map);
    return reply && result(reply, map!);
  };
  const request = new Request(rpc.type, key, readReply, timeoutMs, signal);
  request.body = rpc.request.write(body) as Body;
  return request;
}

/** @param operation its fields, as in `ops/table.ts`. @throws KvError `BAD_REQUEST`. */
export function changeRequest(
  key: Uint8Array,
  operation: Body,
  parseResult: ResultParser<unknown>,
  options: OperationOptions,
  timeoutMs: number,
): Request {
  const request = newRequest(CHANGE, key, readResult, options, timeoutMs);
  request.body = operation;
  request.atomic = { parseResult, requestId: undefined, refusals: 0 };
  return request;
}

/** @throws KvError `BAD_REQUEST`. */
export function repairRequest(options: RepairOptions): Request {
  checkNames(options, 'repair');
  const request = callRequest(
    { rpc: REPAIR_RPC, body: encodable({ slot: options.slot, acceptLoss: options.acceptLoss || undefined }) },
    REPAIR_MS_MAX,
    signalOf(options),
  );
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

/** For fields that the node validates. @throws KvError `BAD_REQUEST` if one cannot be sent at all, such as a bigint. */
export function encodable<Fields extends Body>(fields: Fields): Fields {
  for (const [name, value] of Object.entries(fields)) {
    try {
      encodeBody({ value });
    } catch (cause) {
      throw definite('BAD_REQUEST', `${name} has an invalid value of type ${kindOf(value)}`, cause);
    }
  }
  return fields;
}

function newRequest(
  type: number,
  key: Uint8Array | undefined,
  readReply: ReplyReader<unknown>,
  options: OperationOptions,
  timeoutMs: number,
): Request {
  const request = new Request(
    type,
    key,
    readReply,
    timeoutOr(options.timeoutMs, timeoutMs),
    signalOf(options),
  );
  request.inheritsTimeout = options.timeoutMs === undefined;
  return request;
}

/** Also accepts byte arrays from another realm, which some test runners create. */
export function isBytesLike(value: unknown): value is BytesLike {
  if (typeof value === 'string' || value instanceof Uint8Array) return true;
  return Object.prototype.toString.call(value) === '[object Uint8Array]';
}

function notBytes(what: string, value: unknown): KvError {
  return definite('BAD_REQUEST', `${what} must be a string or a Uint8Array, not ${kindOf(value)}`);
}

function tooLarge(what: string, bytes: number, max: number): KvError {
  return definite('TOO_LARGE', `${what} is ${bytes} bytes long; the limit is ${max}`);
}
