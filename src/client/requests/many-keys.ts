/** The transactions behind kvcli's commands on several keys. Each is one request, so the node resolves any conflict. */

import { decodeValue, isCollection } from '../../collections/collection.ts';
import type { Version } from '../../version/version.ts';
import { COMMIT_RPC, DESCRIBE_RESULT, GET_RESULT } from '../../wire/requests/transact.ts';
import * as s from '../../wire/schema.ts';
import type { OperationOptions, SetOptions } from '../options/options.ts';
import type { Request } from '../transport/request.ts';
import { expiryFields } from './atomic-requests.ts';
import { keyBytes, valueBytes } from './operations.ts';
import { type Step, transactRequest } from './transaction-requests.ts';
import { AnyEntry } from './typed-value.ts';

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A key that was read before. The version is null if it was absent. */
export interface ReadKey {
  readonly key: Uint8Array;
  readonly version: Version | null;
}

const GET_ANY = { op: 'get', anyType: true, fieldTtls: true, fieldOrder: true };

export function setTogetherRequest(pairs: readonly Pair[], options: SetOptions, timeoutMs: number): Request {
  const expiry = expiryFields(options);
  const operations = pairs.map(({ key, value }) => ({
    key: keyBytes(key),
    op: 'set',
    value: valueBytes(value, key),
    quiet: true,
    ...expiry,
  }));
  return requestOf({ conditions: [], operations, isReadOnly: false, parse: () => true }, options, timeoutMs);
}

/** Resolves with an entry or null for each key, or with null if one of `earlier` has changed. */
export function getTogetherRequest(
  { keys, earlier }: { readonly keys: readonly Uint8Array[]; readonly earlier: readonly ReadKey[] },
  options: OperationOptions,
  timeoutMs: number,
): Request {
  const conditions = earlier.map(({ key, version }) => ({
    key: keyBytes(key),
    if: version === null ? 'absent' : [version.time, version.node],
  }));
  const operations = keys.map((key) => ({ key: keyBytes(key), ...GET_ANY }));
  return requestOf({ conditions, operations, isReadOnly: true, parse: entryIn }, options, timeoutMs);
}

/** Resolves with a boolean for each key. */
export function existTogetherRequest(
  keys: readonly Uint8Array[],
  options: OperationOptions,
  timeoutMs: number,
): Request {
  const operations = keys.map((key) => ({ key: keyBytes(key), op: 'describe' }));
  const parse = (result: unknown) => s.parse(DESCRIBE_RESULT, result)?.exists;
  return requestOf({ conditions: [], operations, isReadOnly: true, parse }, options, timeoutMs);
}

interface Steps {
  readonly conditions: readonly Step[];
  readonly operations: readonly Step[];
  readonly isReadOnly: boolean;
  /** @returns undefined if an operation's result is malformed. */
  parse(result: unknown): unknown;
}

function requestOf(
  { conditions, operations, isReadOnly, parse }: Steps,
  options: OperationOptions,
  defaultMs: number,
): Request {
  const { timeoutMs = defaultMs, signal } = options;
  const steps = [...conditions, ...operations];
  const result = ({ results, failed }: s.Infer<typeof COMMIT_RPC.reply>) => {
    if (results === undefined) return failed === undefined ? undefined : null;
    const parsed = results.map(parse);
    return parsed.length === operations.length && !parsed.includes(undefined) ? parsed : undefined;
  };
  const body = { conditions, operations };
  const request = transactRequest({ rpc: COMMIT_RPC, key: steps[0]?.key, body, result }, steps, {
    timeoutMs,
    signal,
  });
  request.isReadOnly = isReadOnly;
  request.inheritsTimeout = options.timeoutMs === undefined;
  return request;
}

function entryIn(result: unknown): AnyEntry | null | undefined {
  const { entry, version } = s.parse(GET_RESULT, result) ?? {};
  if (entry === null || entry === undefined) return entry;
  const value = decodeValue(entry.value, entry.isCollection === true);
  const type = isCollection(value) ? value.type : 'string';
  return version ? new AnyEntry(type, value, version, entry.expiry || null) : undefined;
}
