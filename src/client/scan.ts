/** Scans: fetches pages from the cluster and yields their entries one at a time. */

import { databaseOf, userKey } from '../base/databases.ts';
import { definite, type KvError } from '../base/errors.ts';
import { decodeValue, type Value, type ValueType } from '../collections/collection.ts';
import type { ReplyOf, RequestOf } from '../wire/requests/client-rpc.ts';
import type { SCAN_RPC } from '../wire/requests/list.ts';
import { flagOf, type ScanOptions } from './options/options.ts';
import { TypedValue } from './requests/typed-value.ts';
import { showKey } from './transport/errors.ts';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** An entry returned by `scan`. It has a `value` or a `collection` only if the scan's `values` option is set. */
export class ScanEntry extends TypedValue {
  readonly key: Uint8Array;
  /** Expiry time in ms since 1970; null if the value does not expire. */
  readonly expiresAtMs: number | null;
  /** Set in place of `collection` if that exceeds 16 MiB. Read it with ranges or scans. */
  declare readonly isTooLarge?: true;
  readonly #db: number;

  /** @param key a stored key. @param value null if it is too large. */
  constructor(
    key: Uint8Array,
    value: Value | null | undefined,
    expiresAtMs: number | null,
    type: ValueType = 'string',
  ) {
    super(type, value ?? undefined);
    if (value === null) this.isTooLarge = true;
    this.key = userKey(key);
    this.#db = databaseOf(key);
    this.expiresAtMs = expiresAtMs;
  }

  /** The key's database. */
  get db(): number {
    return this.#db;
  }

  /** The key decoded as UTF-8, on each access. Invalid bytes become U+FFFD. */
  get keyText(): string {
    return decoder.decode(this.key);
  }
}

export interface ScanPage<E = ScanEntry> {
  readonly entries: readonly E[];
  /** The start of the next page; null after the last page. */
  readonly cursor: Uint8Array | null;
  /** Keys that cannot be read because their records are corrupt on too many replicas. */
  readonly unreadable: readonly Uint8Array[];
}

/**
 * Yields the entries of all pages, prefetching one page ahead.
 * @throws KvError `QUORUM_UNAVAILABLE` after the last entry if any keys were unreadable, so that none is skipped
 *   silently; `WRONG_TYPE` at the first collection that the caller would take for a key without a value.
 */
export async function* scanPages<E extends ScanEntry>(
  fetchPage: (cursor: Uint8Array | undefined) => Promise<ScanPage<E>>,
  options: Pick<ScanOptions, 'anyType' | 'retryPage'>,
  method: 'scan' | 'list' = 'scan',
): AsyncGenerator<E, void, undefined> {
  // Malformed options are reported by the first fetch.
  const retryPage = options?.retryPage;
  if (retryPage !== undefined && typeof retryPage !== 'function')
    throw definite('BAD_REQUEST', 'retryPage must be a function');
  const anyType = flagOf(options?.anyType, 'anyType') === true;
  // Retries start only when the caller needs the page, so none outlives an abandoned scan.
  const withRetries = async (first: Promise<ScanPage<E>>, cursor: Uint8Array | undefined) => {
    for (let attempts = 1; ; attempts += 1) {
      try {
        return await (attempts === 1 ? first : fetchPage(cursor));
      } catch (error) {
        if (!(await retryPage?.(error as KvError, attempts))) throw error;
      }
    }
  };
  let page = await withRetries(fetchPage(undefined), undefined);
  const unreadable = [...page.unreadable];
  while (page.cursor !== null) {
    const next = fetchPage(page.cursor);
    // Avoids an unhandled rejection if the caller stops iterating before the page is awaited.
    next.catch(() => {});
    yield* anyType ? page.entries : untilCollection(page.entries, method);
    page = await withRetries(next, page.cursor);
    unreadable.push(...page.unreadable);
  }
  yield* anyType ? page.entries : untilCollection(page.entries, method);
  if (unreadable.length > 0) throw unreadableError(unreadable, method);
}

function* untilCollection<E extends ScanEntry>(entries: readonly E[], method: string): Generator<E> {
  for (const entry of entries) yield withoutCollection(entry, method);
}

/** @throws KvError `WRONG_TYPE` if the entry carries a collection. */
export function withoutCollection<E extends ScanEntry>(entry: E, method: string): E {
  if (entry.collection === undefined && !entry.isTooLarge) return entry;
  const advice = `${method} with { anyType: true } to read collections too`;
  throw definite('WRONG_TYPE', `${showKey(entry.key)} holds a ${entry.type}, not a string; ${advice}`);
}

export function unreadableError(keys: readonly Uint8Array[], method: string): KvError {
  const others = keys.length === 1 ? '' : ` and ${keys.length - 1} others`;
  const message = `the ${method} skipped ${showKey(keys[0]!)}${others}, corrupt on too many replicas`;
  return definite('QUORUM_UNAVAILABLE', `${message}; overwrite the key, or see "kvcli repair --key"`);
}

/** Undefined if `hasValues` is set, and an entry lacks its value. */
export function pageOf(
  { entries: items, cursor, unreadable = [] }: ReplyOf<typeof SCAN_RPC>,
  hasValues: boolean,
): ScanPage | undefined {
  const entries: ScanEntry[] = [];
  for (const [key, expiryMs, bytes, type = 'string'] of items) {
    const isValue = bytes instanceof Uint8Array || (bytes === null && type !== 'string');
    if (hasValues && !isValue) return undefined;
    const value = hasValues && isValue ? listedValue(bytes, type) : undefined;
    entries.push(new ScanEntry(key, value, expiryMs || null, type));
  }
  return { entries, cursor, unreadable };
}

/** The body of a SCAN. */
export function scanBody(fields: {
  readonly prefix: Uint8Array | undefined;
  readonly cursor: Uint8Array | undefined;
  readonly limit: number;
  readonly values: boolean;
  /** 0 for the cluster's default. */
  readonly r: number;
  readonly allDatabases?: boolean | undefined;
}): RequestOf<typeof SCAN_RPC> {
  const { prefix, cursor, limit, values, r } = fields;
  return {
    prefix,
    cursor,
    limit,
    values,
    r: r === 0 ? undefined : r,
    takesUnreadable: true,
    ...(values && { takesTooLarge: true }),
    anyType: true,
    ...(fields.allDatabases === true && { allDatabases: true }),
  };
}

/** Null stands for a collection that is too large. */
export function listedValue(bytes: Uint8Array | null, type: ValueType): Value | null {
  return bytes && decodeValue(bytes, type !== 'string');
}
