/** The requests of the Keys view. Keys travel in base64, because a browser would normalize a path such as `..`. */

import { REQUEST_TIMEOUT_MS_MAX } from '../../../../src/base/limits.ts';
import { hasCode, unreachableError } from '../../api/api-error.ts';
import { request, requestJson } from '../../api/client.ts';
import { fromBase64, toBase64 } from '../../format.ts';
import { hexByte } from './escapes.ts';
import { currentDatabase } from './place.ts';
import type { ExpiryQuery } from './ttl-choice.ts';

export interface Entry {
  /** `string`, `hash`, `set`, `zset`, `list` or `stream`. */
  readonly type: string;
  /** For a collection, the JSON form of one page, which must never be stored as a value. */
  readonly value: Uint8Array<ArrayBuffer>;
  /** The size of the whole collection. */
  readonly elements: number;
  readonly etag: string;
  readonly expiresAtMs: number | undefined;
}

/** How the API's JSON carries a key. */
export interface KeyFields {
  /** Only in reports on all databases, and absent for database 0. */
  readonly db?: number;
  readonly key?: string | undefined;
  readonly keyBase64?: string | undefined;
}

/** What to list. A scan uses only the prefix. */
export interface KeyQuery {
  readonly prefix: Uint8Array;
  /** Empty for none. */
  readonly after: Uint8Array;
  readonly isReverse: boolean;
}

interface ReadOptions {
  /** The rank of the first element of a collection's page. */
  readonly offset?: number;
  readonly isWhole?: boolean;
  readonly signal?: AbortSignal;
}

const PATH = 'v1/kv/';
export const PAGE_ELEMENTS = 50;

/** Empty if the fields have no key. */
export function keyOf({ key, keyBase64 = '' }: KeyFields): Uint8Array {
  if (key !== undefined) return new TextEncoder().encode(key);
  return fromBase64(keyBase64);
}

export async function countKeys(prefix: Uint8Array, signal: AbortSignal): Promise<number> {
  const path = `v1/keys/count?prefix=${percentEncode(prefix)}`;
  return (await requestJson<{ count: number }>(path, { query: databaseQuery(), signal })).count;
}

/** URLSearchParams cannot encode invalid UTF-8. */
export function percentEncode(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => `%${hexByte(byte)}`).join('');
}

/** Null if the key does not exist. */
export async function readKey(
  key: Uint8Array,
  { offset, isWhole, signal }: ReadOptions = {},
): Promise<Entry | null> {
  const query = { ...queryOf(key), offset, limit: isWhole ? undefined : PAGE_ELEMENTS };
  try {
    const response = await request(PATH, { query, ...(signal && { signal }) });
    const body = await response.arrayBuffer().catch(() => Promise.reject(unreachableError()));
    return {
      type: response.headers.get('Quoral-Type') ?? 'string',
      value: new Uint8Array(body),
      elements: Number(response.headers.get('Quoral-Elements')),
      // A proxy that compresses the response marks its ETag as weak, and a weak one never satisfies If-Match.
      etag: (response.headers.get('ETag') ?? '').replace(/^W\//, ''),
      expiresAtMs: Number(response.headers.get('Quoral-Expires-At')) || undefined,
    };
  } catch (error) {
    if (hasCode(error, 'KEY_ABSENT')) return null;
    throw error;
  }
}

/** Writes only if the key is still as `seen`, where null means absent. Resolves with whether it was. */
export function writeKey(
  key: Uint8Array,
  seen: Entry | null,
  body: Uint8Array,
  expiry: ExpiryQuery,
): Promise<boolean> {
  const headers = seen === null ? { 'If-None-Match': '*' } : { 'If-Match': seen.etag };
  return isDone(request(PATH, { method: 'PUT', query: { ...queryOf(key), ...expiry }, headers, body }));
}

/** Changes the expiry only if the key is still as `seen`. Resolves with whether it was. */
export function writeExpiry(key: Uint8Array, seen: Entry, expiry: ExpiryQuery): Promise<boolean> {
  if (seen.type === 'string') return writeKey(key, seen, seen.value, expiry);
  const { keyBase64, ...query } = queryOf(key);
  const { ttl, expires_at: expiresAt } = expiry;
  const op = ttl === undefined && expiresAt === undefined ? 'persist' : 'expire';
  const json = {
    conditions: [{ keyBase64, version: seen.etag.replaceAll('"', '') }],
    operations: [{ op, keyBase64, ttl, expiresAt }],
  };
  return isDone(request('v1/txn', { method: 'POST', query, json }));
}

/** Deletes only if the key is still as `seen`. Resolves with whether it was. */
export function deleteKey(key: Uint8Array, seen: Entry): Promise<boolean> {
  const headers = { 'If-Match': seen.etag };
  return isDone(request(PATH, { method: 'DELETE', query: queryOf(key), headers }));
}

/** The longest timeout, since a user would rather wait than get an indeterminate outcome. */
function queryOf(key: Uint8Array) {
  return { ...databaseQuery(), keyBase64: toBase64(key), timeout: `${REQUEST_TIMEOUT_MS_MAX}ms` };
}

function databaseQuery(): { db: number | undefined } {
  return { db: currentDatabase() || undefined };
}

async function isDone(write: Promise<Response>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (hasCode(error, 'CONDITION_FAILED')) return false;
    throw error;
  }
}
