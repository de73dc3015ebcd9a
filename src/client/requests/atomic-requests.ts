/** Validates the arguments of atomic operations, builds their requests, and parses their results. */

import type { BytesLike } from '../../base/bytes.ts';
import { definite, indefinite } from '../../base/errors.ts';
import { VERSION_TIME_MAX, type Version } from '../../version/version.ts';
import type { Body } from '../../wire/body.ts';
import { CHANGE_RPC } from '../../wire/requests/change.ts';
import { parse } from '../../wire/schema.ts';
import { checkNames } from '../options/option-names.ts';
import {
  type ExpireOptions,
  expiryOf,
  flagOf,
  type IncrementOptions,
  type OperationOptions,
  type ReplaceOptions,
  type SetCollectionOptions,
} from '../options/options.ts';
import { showValue } from '../options/shown.ts';
import { showKey } from '../transport/errors.ts';
import type { Request, ResultParser } from '../transport/request.ts';
import { changeRequest, keyBytes, valueBytes } from './operations.ts';

/** The precondition of a write or delete: none, key absent, key present, or key at a given version. */
export type Condition = 'always' | 'absent' | 'present' | Version;

/** What a renewal found. */
export type Renewal = 'renewed' | 'replaced' | 'absent';

export const CONFLICTING_EXPIRY = 'specify keepExpiry or an expiry, not both';

const INT64_MAX = 2n ** 63n - 1n;
const NODE_MAX = 0xffffffff;
const { replies } = CHANGE_RPC;
export const EXPIRY_CONDITIONS: readonly string[] = ['NX', 'XX', 'GT', 'LT'];

/** The arguments common to all atomic operations. */
export interface AtomicTarget {
  readonly key: BytesLike;
  readonly options: OperationOptions;
  /** Used if the options specify no timeout. */
  readonly timeoutMs: number;
}

/**
 * @param wantsPrevious include the previous value in the reply, for {@link readPrevious}.
 * @throws KvError `BAD_REQUEST` or `TOO_LARGE`, like all builders in this file.
 */
export function replaceRequest(
  target: AtomicTarget & { readonly options: ReplaceOptions },
  value: BytesLike,
  condition: Condition,
  parseResult: ResultParser<unknown>,
  wantsPrevious = false,
): Request {
  checkNames(target.options, 'replace');
  const fields = { op: 'set', ...storeFields(target, value, condition), ...previousFields(wantsPrevious) };
  return atomicRequest(target, fields, parseResult);
}

export function setCollectionRequest(
  target: AtomicTarget & { readonly options: SetCollectionOptions },
  encoded: Uint8Array,
  parseResult: ResultParser<unknown> = readStored,
): Request {
  const fields = collectionOptionFields(target.options);
  const value = valueBytes(encoded, keyBytes(target.key));
  return atomicRequest(target, { op: 'setCollection', value, ...fields }, parseResult);
}

export function collectionOptionFields(options: SetCollectionOptions): Body {
  checkNames(options, 'setCollection');
  const given = options.if;
  if (typeof given === 'string' && given !== 'absent' && given !== 'present')
    throw definite(
      'BAD_REQUEST',
      `if must be "absent", "present" or a version, not ${JSON.stringify(given)}`,
    );
  const condition = given === undefined ? 'always' : typeof given === 'string' ? given : conditionOf(given);
  return optionFields(options, condition);
}

export function setLeasedRequest(
  target: AtomicTarget & { readonly options: ReplaceOptions },
  value: BytesLike,
  condition: Condition,
): Request {
  return atomicRequest(target, { op: 'setLeased', ...storeFields(target, value, condition) }, readStored);
}

export function renewRequest(
  target: AtomicTarget & { readonly options: ReplaceOptions },
  version: Version,
): Request {
  const fields = { op: 'renew', ...conditionFields(version), ...expiryFields(target.options) };
  return atomicRequest(target, fields, readRenewal);
}

function storeFields(
  { key, options }: AtomicTarget & { readonly options: ReplaceOptions },
  value: BytesLike,
  condition: Condition,
): Body {
  return { value: valueBytes(value, keyBytes(key)), ...optionFields(options, condition) };
}

function optionFields(options: ReplaceOptions, condition: Condition): Body {
  const keepExpiry = flagOf(options.keepExpiry, 'keepExpiry');
  const expiry = expiryFields(options);
  if (keepExpiry === true && expiry !== undefined) throw definite('BAD_REQUEST', CONFLICTING_EXPIRY);
  const kept = keepExpiry === true ? { keepExpiry } : {};
  return { ...conditionFields(condition), ...expiry, ...kept };
}

export function removeRequest(
  target: AtomicTarget,
  condition: Condition,
  parseResult: ResultParser<unknown>,
  wantsPrevious = false,
): Request {
  checkNames(target.options, 'remove');
  const fields = { op: 'delete', ...conditionFields(condition), ...previousFields(wantsPrevious) };
  return atomicRequest(target, fields, parseResult);
}

export function incrementRequest(
  target: AtomicTarget & { readonly options: IncrementOptions },
  by: number | bigint,
): Request {
  checkNames(target.options, 'increment');
  const expiry = expiryFields(target.options);
  const op = expiry === undefined ? 'increment' : 'incrementExpiring';
  return atomicRequest(target, { op, by: incrementText(by), ...expiry }, readSum);
}

export function incrementText(by: number | bigint): string {
  if (typeof by !== 'bigint' && !Number.isSafeInteger(by))
    throw definite(
      'BAD_REQUEST',
      `the increment must be a safe integer or a bigint, not ${typeof by === 'number' ? by : showValue(by)}`,
    );
  if (by > INT64_MAX || by < -INT64_MAX - 1n)
    throw definite('BAD_REQUEST', `the increment ${by} does not fit in 64 bits`);
  return String(by);
}

/** The sum in the type of the increment. @throws KvError `TOO_LARGE`, which is indeterminate because the sum is stored. */
export function sumLike(by: number | bigint, sum: bigint, key: BytesLike): number | bigint {
  if (typeof by === 'bigint') return sum;
  if (Number.isSafeInteger(Number(sum))) return Number(sum);
  const message = `${showKey(keyBytes(key))} is now ${sum}, which is not a safe integer; increment by a bigint such as 1n`;
  throw indefinite('TOO_LARGE', message);
}

export function appendRequest(target: AtomicTarget, value: BytesLike): Request {
  checkNames(target.options, 'add');
  return atomicRequest(target, { op: 'append', value: valueBytes(value, keyBytes(target.key)) }, readLength);
}

export function expireRequest(target: AtomicTarget & { readonly options: ExpireOptions }): Request {
  const { options } = target;
  checkNames(options, 'expire');
  const expiry = expiryFields(options);
  if (expiry === undefined) throw definite('BAD_REQUEST', 'expire requires ttlMs or expiresAtMs');
  if (options.if !== undefined && !EXPIRY_CONDITIONS.includes(options.if))
    throw definite('BAD_REQUEST', `if must be one of ${EXPIRY_CONDITIONS.join(', ')}, not ${options.if}`);
  const condition = options.if === undefined ? {} : { if: options.if };
  return atomicRequest(target, { op: 'expire', ...expiry, ...condition }, readDone);
}

export function persistRequest(target: AtomicTarget): Request {
  checkNames(target.options, 'ask');
  return atomicRequest(target, { op: 'persist' }, readDone);
}

/** Validates a version from the caller; null means that the key must be absent. @throws KvError `BAD_REQUEST` */
export function conditionOf(version: Version | null): Condition {
  if (version === null) return 'absent';
  const { time, node } = Object(version) as Partial<Version>;
  if (isWithin(time, VERSION_TIME_MAX) && isWithin(node, NODE_MAX)) return { time, node };
  const expected = 'version must be a Version (as returned by getWithVersion), or null for an absent key';
  throw definite('BAD_REQUEST', `${expected}, not ${showValue(version)}`);
}

// Result readers. Each returns undefined for a malformed reply.

/** The version that was written, or null if the condition was not met. */
export function readStored(body: Body): Version | null | undefined {
  const reply = parse(replies.stored, body);
  if (reply?.done === false) return null;
  return reply?.version && { time: reply.version[0], node: reply.version[1] };
}

/** Whether the operation changed the key. */
export function readDone(body: Body): boolean | undefined {
  return parse(replies.done, body)?.done;
}

/** A copy of the previous value; null if the key was absent. */
export function readPrevious(body: Body): Uint8Array | null | undefined {
  const before = parse(replies.previous, body)?.before;
  return before === null ? null : before?.value;
}

function readSum(body: Body): string | undefined {
  return parse(replies.sum, body)?.value;
}

function readRenewal(body: Body): Renewal | undefined {
  const reply = parse(replies.renewal, body);
  return reply && (reply.done ? 'renewed' : reply.exists ? 'replaced' : 'absent');
}

function readLength(body: Body): number | undefined {
  return parse(replies.length, body)?.length;
}

function isWithin(value: unknown, max: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= max;
}

function atomicRequest(target: AtomicTarget, body: Body, parseResult: ResultParser<unknown>): Request {
  const { key, options, timeoutMs } = target;
  const request = changeRequest(keyBytes(key), body, parseResult, options, timeoutMs);
  if (body.value instanceof Uint8Array) request.value = body.value;
  return request;
}

function conditionFields(condition: Condition): Body {
  if (condition === 'always') return {};
  return { if: typeof condition === 'string' ? condition : [condition.time, condition.node] };
}

function previousFields(wantsPrevious: boolean): Body {
  return wantsPrevious ? { get: true } : {};
}

export function expiryFields(options: ExpireOptions | ReplaceOptions): Body | undefined {
  const expiry = expiryOf(options);
  if (expiry === 0) return undefined;
  return options.expiresAtMs === undefined ? { ttl: expiry } : { expiry };
}
