/** Lists keys for a transaction (`transactions/listings/`), with ordinary scans under its caller's access. */

import { latin1, latin1Bytes } from '../../base/bytes.js';
import { storedKey, userKey } from '../../base/databases.js';
import { Glob } from '../../base/glob.js';
import { spend } from '../../base/work-meter.js';
import { AT_LEAST_MAJORITY } from '../../replication/coordinator/blocked-requests.js';
import { keyPosition, partAt, positionAfter, slotAt, slotPosition } from '../../ring/scan-position.js';
import type { Lister, Listing, ListingQuery } from '../../transactions/listings/listing.js';
import type { CallerAccess } from '../access/caller-access.js';
import type { ClusterReads } from '../cluster/cluster-reads.js';
import type { KeyCounts } from '../cluster/key-counts.js';
import type { Executor } from '../execution/executor.js';
import type { ScanHandles } from '../execution/scan-handles.js';
import { keysOf, type Page, type PageSource, type ScanOptions, scanPages } from './pages.js';

const PAGE_KEYS = 1000;
/** For a part, at the usual effort. */
const PAGES_MAX = 8;
/** Bounds the memory of keys that the run may never ask for. */
const PART_KEYS_MAX = 128_000;
const KEY_STEPS = 100;
const END = Number.POSITIVE_INFINITY;

type OnPage = Parameters<Lister['list']>[2];

interface Found {
  readonly name: string;
  readonly position: number;
}

export interface ListerParts extends PageSource {
  readonly executor: Executor;
  readonly clusterReads: Pick<ClusterReads, 'divisibleRecordsIn'>;
  readonly keyCounts: Pick<KeyCounts, 'count'>;
  readonly scanHandles: Pick<ScanHandles, 'fetch'>;
  readonly access: CallerAccess;
}

export class KeyLister implements Lister {
  readonly #parts: ListerParts;

  /** @param parts its scan takes and returns stored keys. */
  constructor(parts: ListerParts) {
    this.#parts = parts;
  }

  async list(query: ListingQuery, effort: number, onPage: OnPage): Promise<Listing> {
    if (query.kind === 'size') {
      const { keys } = await this.#parts.keyCounts.count(query.database);
      return { from: 0, to: END, names: [], positions: [], size: keys };
    }
    if (query.kind === 'cursor') {
      const cursor = await this.#parts.scanHandles.fetch(query.from);
      return { from: query.from, to: query.from + 1, names: [], positions: [], cursor: cursor ?? null };
    }
    const isNarrow = query.kind === 'all' || query.database !== 0 || query.prefix !== '';
    const rest = isNarrow ? await this.#readRest(query, effort, onPage) : undefined;
    return rest ?? this.#readSlots(query, effort, onPage);
  }

  positionOf(name: string): number | undefined {
    const key = latin1Bytes(name);
    return this.#parts.access.maySee(key) ? this.#positionOf(key) : undefined;
  }

  /** Key order reads only the prefix, but must read all of it. @returns undefined if that is too much for a part. */
  async #readRest(query: ListingQuery, effort: number, onPage: OnPage): Promise<Listing | undefined> {
    const pagesMax = Math.min(PAGES_MAX * effort, PART_KEYS_MAX / PAGE_KEYS);
    const pages: Found[][] = [];
    for await (const page of this.#pages(query, { prefersKeyOrder: true })) {
      pages.push(await this.#matches(page, query, onPage));
      const isTooLong =
        page.nextSlot !== undefined || (page.cursor !== undefined && pages.length >= pagesMax);
      if (isTooLong && query.kind === 'part') return undefined;
    }
    return this.#listingOf(pages, query.from, END);
  }

  async #readSlots(query: ListingQuery, effort: number, onPage: OnPage): Promise<Listing> {
    const { from } = query;
    let left = Math.min(query.count * effort, PART_KEYS_MAX);
    const share =
      Math.max(left, PAGE_KEYS * effort) / this.#parts.clusterReads.divisibleRecordsIn(slotAt(from));
    if (share < 1) return this.#readPartOfSlot(query, share, onPage);
    const pages: Found[][] = [];
    for await (const page of this.#pages(query, { from: slotAt(from), limit: Math.min(left, PAGE_KEYS) })) {
      pages.push(await this.#matches(page, query, onPage));
      left -= pages.at(-1)!.length;
      const to = slotPosition(page.nextSlot ?? END);
      if (to > from && (left <= 0 || pages.length >= PAGES_MAX * effort))
        return this.#listingOf(pages, from, to);
    }
    return this.#listingOf(pages, from, END);
  }

  async #readPartOfSlot(query: ListingQuery, share: number, onPage: OnPage): Promise<Listing> {
    const part = partAt(query.from, share);
    const pages: Found[][] = [];
    for await (const page of this.#pages(query, { from: part.slot, part })) {
      pages.push(await this.#matches(page, query, onPage));
      if (page.nextSlot !== part.slot) break;
    }
    return this.#listingOf(pages, query.from, positionAfter(part) || END);
  }

  #pages({ database, prefix }: ListingQuery, options: Partial<ScanOptions>): AsyncIterable<Page> {
    return scanPages(this.#parts, {
      prefix: storedKey(database, latin1Bytes(prefix)),
      limit: PAGE_KEYS,
      values: false,
      r: AT_LEAST_MAJORITY,
      takesUnreadable: true,
      finishesSlot: true,
      ...options,
    });
  }

  async #matches(page: Page, { pattern, type, from }: ListingQuery, onPage: OnPage): Promise<Found[]> {
    const glob = new Glob(latin1Bytes(pattern));
    const found: Found[] = [];
    await this.#parts.executor.coordinator.work.forEach(keysOf(page, type), (key) => {
      spend(KEY_STEPS);
      const position = this.#positionOf(key);
      if (position >= from && glob.matches(userKey(key))) found.push({ name: latin1(key), position });
    });
    onPage(found.map(({ name }) => name));
    return found;
  }

  /** Sorts slot by slot, so that it can yield. */
  async #listingOf(pages: readonly Found[][], from: number, to: number): Promise<Listing> {
    const { work } = this.#parts.executor.coordinator;
    const bySlot: Record<number, Found[]> = {};
    await work.forEach(pages, (page) => {
      spend(page.length * KEY_STEPS);
      for (const found of page.filter(({ position }) => position < to)) {
        const slot = slotAt(found.position);
        bySlot[slot] ??= [];
        bySlot[slot].push(found);
      }
    });
    const listing = { from, to, names: [] as string[], positions: [] as number[] };
    await work.forEach(Object.values(bySlot), (slot) => {
      spend(slot.length * KEY_STEPS);
      for (const { name, position } of slot.sort((a, b) => a.position - b.position)) {
        listing.names.push(name);
        listing.positions.push(position);
      }
    });
    return listing;
  }

  #positionOf(key: Uint8Array): number {
    const { hashHi, hashLo } = this.#parts.executor.keyRef(key);
    return keyPosition(hashHi >>> 0, hashLo);
  }
}
