/** Scans: fetches pages from the cluster and yields their entries one at a time. */

import { definite, type KvError } from '../base/errors.js';
import { EXPIRY_MS_MAX } from '../base/limits.js';
import { arrayField, type Body, bytesField } from '../wire/body.js';
import type { Frame } from '../wire/frame.js';
import { showKey } from './errors.js';
import type { ScanOptions } from './options.js';
import { readResult } from './replies.js';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** An entry returned by `scan`. */
export class ScanEntry {
  readonly key: Uint8Array;
  /** Present only if the scan's `values` option is set. */
  readonly value?: Uint8Array;
  /** Expiry time in ms since 1970; null if the value does not expire. */
  readonly expiresAtMs: number | null;

  constructor(key: Uint8Array, value: Uint8Array | undefined, expiresAtMs: number | null) {
    this.key = key;
    if (value !== undefined) this.value = value;
    this.expiresAtMs = expiresAtMs;
  }

  /** The key decoded as UTF-8, on each access. Invalid bytes become U+FFFD. */
  get keyText(): string {
    return decoder.decode(this.key);
  }

  /** The value decoded as UTF-8. */
  get valueText(): string | undefined {
    return this.value === undefined ? undefined : decoder.decode(this.value);
  }
}

export interface ScanPage {
  readonly entries: readonly ScanEntry[];
  /** The start of the next page; null after the last page. */
  readonly cursor: Uint8Array | null;
  /** Keys that cannot be read because their records are corrupt on too many replicas. */
  readonly unreadable: readonly Uint8Array[];
}

/**
 * Yields the entries of all pages, prefetching one page ahead.
 * @throws KvError `QUORUM_UNAVAILABLE` after the last entry if any keys were unreadable, so that none is skipped
 *   silently.
 */
export async function* scanPages(
  fetchPage: (cursor: Uint8Array | undefined) => Promise<ScanPage>,
  options: ScanOptions,
): AsyncGenerator<ScanEntry, void, undefined> {
  // Malformed options are reported by the first fetch.
  const retryPage = options?.retryPage;
  if (retryPage !== undefined && typeof retryPage !== 'function')
    throw definite('BAD_REQUEST', 'retryPage must be a function');
  // Retries start only when the caller needs the page, so none outlives an abandoned scan.
  const withRetries = async (first: Promise<ScanPage>, cursor: Uint8Array | undefined) => {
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
    yield* page.entries;
    page = await withRetries(next, page.cursor);
    unreadable.push(...page.unreadable);
  }
  yield* page.entries;
  if (unreadable.length > 0) throw unreadableError(unreadable);
}

function unreadableError(keys: readonly Uint8Array[]): KvError {
  const others = keys.length === 1 ? '' : ` and ${keys.length - 1} others`;
  const message = `the scan skipped ${showKey(keys[0]!)}${others}, corrupt on too many replicas`;
  return definite('QUORUM_UNAVAILABLE', `${message}; overwrite the key, or see "kvcli repair --key"`);
}

/** Parses a page. If `hasValues` is set, every entry must include a value. */
export function readPage(frame: Frame, hasValues: boolean): ScanPage | undefined {
  const body = readResult(frame);
  const items = body === undefined ? undefined : arrayField(body, 'entries');
  if (body === undefined || items === undefined) return undefined;
  const cursor = body.cursor === null ? null : bytesField(body, 'cursor');
  const entries = parseEntries(items, hasValues);
  const unreadable = (arrayField(body, 'unreadable') ?? []).filter((key) => key instanceof Uint8Array);
  return cursor === undefined || entries === undefined ? undefined : { entries, cursor, unreadable };
}

/** The body of a SCAN. */
export function scanBody(fields: {
  readonly prefix: Uint8Array | undefined;
  readonly cursor: Uint8Array | undefined;
  readonly limit: number;
  readonly values: boolean;
  /** 0 for the cluster's default. */
  readonly r: number;
}): Body {
  const { prefix, cursor, limit, values, r } = fields;
  return { prefix, cursor, limit, values, r: r === 0 ? undefined : r, takesUnreadable: true };
}

function parseEntries(items: readonly unknown[], hasValues: boolean): ScanEntry[] | undefined {
  const entries: ScanEntry[] = [];
  for (const item of items) {
    if (!Array.isArray(item)) return undefined;
    const [key, expiryMs, value] = item as unknown[];
    if (!(key instanceof Uint8Array) || !isExpiry(expiryMs)) return undefined;
    if (hasValues && !(value instanceof Uint8Array)) return undefined;
    entries.push(
      new ScanEntry(key, hasValues ? (value as Uint8Array) : undefined, expiryMs === 0 ? null : expiryMs),
    );
  }
  return entries;
}

function isExpiry(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0 && (value as number) <= EXPIRY_MS_MAX;
}
