/**
 * Fills a page of a listing. A scan reads keys in hash order, so for a rare prefix it may have to read the whole
 * store. Each search therefore stops after a bounded amount of work, and the user decides whether it continues.
 */
import { SLOT_COUNT } from '../../../../src/ring/slot.ts';

export interface ListedKey {
  readonly key: Uint8Array;
  /** The row stands for all keys that start with `key`. */
  readonly isFolder?: boolean;
  /** Undefined stands for `string`. */
  readonly type?: string | undefined;
  /** Undefined if no replica has reported it. */
  readonly valueBytes?: number | undefined;
  readonly expiresAtMs: number | undefined;
}

export interface KeyPage {
  readonly keys: readonly ListedKey[];
  /** Where the search goes on. Undefined at the start and at the end. */
  readonly cursor: string | undefined;
  readonly isEnd: boolean;
}

export interface SearchWorld {
  /** One request, whose work the node bounds. */
  readonly list: (cursor: string | undefined, limit: number) => Promise<KeyPage>;
  readonly nowMs: () => number;
  /** A sorted page costs little, so it is filled even over a slow link. */
  readonly isSorted?: boolean;
}

export const PAGE_KEYS = 50;
export const SEARCH_REQUESTS_MAX = 8;
const SEARCH_MS_MAX = 1000;

export function emptyPage(cursor?: string): KeyPage {
  return { keys: [], cursor, isEnd: false };
}

export function isComplete({ keys, isEnd }: KeyPage): boolean {
  return isEnd || keys.length >= PAGE_KEYS;
}

/** Yields the page after each request, so that an error loses no progress. */
export async function* search(
  start: KeyPage,
  { list, nowMs, isSorted }: SearchWorld,
): AsyncGenerator<KeyPage> {
  const untilMs = nowMs() + SEARCH_MS_MAX;
  let page = start;
  for (let i = 0; i < SEARCH_REQUESTS_MAX && !isComplete(page); i++) {
    const part = await list(page.cursor, PAGE_KEYS - page.keys.length);
    // A key that the user has just created is on the page already.
    const known = new Set(page.keys.map(({ key }) => key.join()));
    page = { ...part, keys: [...page.keys, ...part.keys.filter(({ key }) => !known.has(key.join()))] };
    yield page;
    if (!isSorted && nowMs() >= untilMs) return;
  }
}

/** The part of the store that lies before the end of the page, from 0 to 1. A scan's cursor starts with its slot. */
export function searchedShare({ cursor, isEnd }: KeyPage): number {
  if (cursor === undefined) return isEnd ? 1 : 0;
  const slot = atob(cursor.slice(0, 3).replaceAll('-', '+').replaceAll('_', '/'));
  return ((slot.charCodeAt(0) << 8) | slot.charCodeAt(1)) / SLOT_COUNT;
}
