/**
 * Reads the records of the matching keys for a transaction (`transactions/listings/`), under its caller's access. Key order reads only the
 * prefix, but must read all of it. Slot order can stop after a part, and needs no index.
 */

import { latin1, latin1Bytes } from '../../../base/bytes.ts';
import { isUnderPrefix, storedKey, userKey } from '../../../base/databases.ts';
import { requireKvError } from '../../../base/errors.ts';
import { Glob } from '../../../base/glob.ts';
import { type KeyRange, prefixRange, rangesPast, sharedPrefix } from '../../../base/key-range.ts';
import { isSystemKey } from '../../../base/system-keys.ts';
import { spend } from '../../../base/work-meter.ts';
import type { Log } from '../../../ports/log.ts';
import { AT_LEAST_MAJORITY } from '../../../replication/coordinator/blocked-requests.ts';
import {
  keyPosition,
  partAt,
  positionAfter,
  type SlotPart,
  slotAt,
  slotPosition,
} from '../../../ring/scan-position.ts';
import type { CallerAccess } from '../../../service/access/caller-access.ts';
import type { Executor } from '../../../service/execution/executor.ts';
import type { ScanHandles } from '../../../service/execution/scan-handles.ts';
import { slotOfEngineKey } from '../../../storage/keyspace.ts';
import type { Lister, ListingQuery, Match, Pass, Source } from '../../../transactions/listings/listing.ts';
import type { RecordPage } from '../../../transactions/listings/record-page.ts';
import type { ClusterReads } from '../cluster-reads.ts';
import { mayReadRange } from '../list/session-listing.ts';
import { slotCursor } from './cursor.ts';
import { PAGE_KEYS_MIN } from './pages.ts';
import { mayUseKeyOrder, orderedKeysMax } from './scan-order.ts';

const PAGE_KEYS = 1000;
/** For a part, at the usual effort. */
const PAGES_MAX = 8;
/** Bounds the memory of keys that the run may never ask for. */
const PART_KEYS_MAX = 128_000;
const KEY_STEPS = 100;
const END = Number.POSITIVE_INFINITY;

export interface ListerParts {
  readonly executor: Executor;
  readonly log: Log;
  readonly clusterReads: Pick<
    ClusterReads,
    'divisibleRecordsIn' | 'recordsPerSlot' | 'listRecords' | 'scanRecords'
  >;
  readonly scanHandles: Pick<ScanHandles, 'fetch'>;
  readonly access: CallerAccess;
  /** Called before each page, because the caller's rules may change. @throws KvError */
  readonly authorize: (query: ListingQuery) => void;
}

/** What a pass reads in slot order. */
interface SlotRead {
  readonly to: number;
  readonly limit: number;
  readonly part?: SlotPart;
}

export class KeyLister implements Lister {
  readonly #parts: ListerParts;

  constructor(parts: ListerParts) {
    this.#parts = parts;
  }

  async list(query: ListingQuery, effort: number, pass: Pass): Promise<Source> {
    const readRest = (next: Pass) =>
      query.kind === 'range' ? this.#readRange(query, next) : this.#readRest(query, next);
    if (query.kind !== 'part') {
      await readRest(pass);
      return { to: END, readAgain: readRest };
    }
    const isNarrow = (query.database !== 0 || query.prefix !== '') && this.#mayRevealSize(query);
    const keysMax = Math.min(PAGES_MAX * PAGE_KEYS * effort, PART_KEYS_MAX);
    if (isNarrow && (await this.#readByKey(query, pass, keysMax))) return { to: END, readAgain: readRest };
    const read = await this.#readPart(query, effort, pass);
    return { to: read.to, readAgain: async (next) => void (await this.#readSlots(query, read, next)) };
  }

  async cursorOf(handle: number): Promise<string | null> {
    return (await this.#parts.scanHandles.fetch(handle)) ?? null;
  }

  maySee(name: string): boolean {
    return this.#parts.access.maySee(latin1Bytes(name));
  }

  positionOf(name: string): number {
    return this.#positionOf(latin1Bytes(name));
  }

  async #readRest(query: ListingQuery, pass: Pass): Promise<void> {
    if (await this.#readByKey(query, pass, END)) return;
    await this.#readSlots(query, { to: END, limit: PAGE_KEYS }, pass);
  }

  /** As with a listing outside a transaction, it needs the key index, and access to the whole range. */
  async #readRange(query: ListingQuery, pass: Pass): Promise<void> {
    const { access, authorize, clusterReads } = this.#parts;
    const range = query.range!;
    for (let ranges = [range]; ranges.length > 0;) {
      authorize(query);
      if (!mayReadRange(access, range)) throw access.denyRange(sharedPrefix(range).slice(1));
      const page = await clusterReads.listRecords(ranges);
      const matches = page.records.map(({ key, record }) => ({ name: latin1(key), position: 0, record }));
      if (!(await pass.add({ ...page, matches })) || page.boundary === undefined) return;
      ranges = rangesPast(ranges, page.boundary, false);
    }
  }

  /** @returns false if the prefix has more keys than this, or cannot be read in key order. The pass has then restarted. */
  async #readByKey(query: ListingQuery, pass: Pass, keysMax: number): Promise<boolean> {
    const { clusterReads, executor, log, authorize } = this.#parts;
    if (!mayUseKeyOrder(executor.coordinator.placement, AT_LEAST_MAJORITY)) return false;
    let left = Math.min(keysMax, orderedKeysMax(clusterReads));
    for (let ranges = [rangeOf(query)]; left > 0;) {
      authorize(query);
      const page = await clusterReads.listRecords(ranges).catch((error: unknown) => {
        log.debug('a transaction lists in slot order', { code: requireKvError(error).code });
        return undefined;
      });
      if (page === undefined) break;
      const wantsMore = await pass.add({ ...page, matches: await this.#matches(page, query) });
      ranges = page.boundary === undefined ? [] : rangesPast(ranges, page.boundary, false);
      if (!wantsMore || ranges.length === 0) return true;
      left -= page.records.filter((each) => mayHaveValue(each)).length;
    }
    pass.restart();
    return false;
  }

  async #readPart(query: ListingQuery, effort: number, pass: Pass): Promise<SlotRead> {
    const { from, count } = query;
    let left = Math.min(count * effort, PART_KEYS_MAX);
    const share =
      Math.max(left, PAGE_KEYS * effort) / this.#parts.clusterReads.divisibleRecordsIn(slotAt(from));
    if (share < 1) {
      const part = partAt(from, share);
      return this.#readSlots(query, { to: positionAfter(part) || END, limit: PAGE_KEYS, part }, pass);
    }
    let pagesLeft = PAGES_MAX * effort;
    const limit = Math.max(PAGE_KEYS_MIN, Math.min(left, PAGE_KEYS));
    return this.#readSlots(query, { to: END, limit }, pass, (matches) => {
      left -= matches.filter((match) => mayHaveValue(match, query.type)).length;
      return --pagesLeft <= 0 || left <= 0;
    });
  }

  /** @param isEnough sees each page, and may end the read with the slots that are complete. @returns what it has read. */
  async #readSlots(
    query: ListingQuery,
    read: SlotRead,
    pass: Pass,
    isEnough = (_matches: readonly Match[]) => false,
  ): Promise<SlotRead> {
    const { clusterReads, authorize } = this.#parts;
    const { limit, part } = read;
    const hidesPrefix = query.kind === 'part' && !this.#mayRevealSize(query);
    const prefix = storedKey(query.database, latin1Bytes(hidesPrefix ? '' : query.prefix));
    const isWanted = this.#filterOf(query);
    const isHidden = (key: Uint8Array) => !isWanted(key);
    let inLastSlot: Match[] = [];
    for (let cursor: Uint8Array | undefined = slotCursor(slotAt(query.from)); ;) {
      authorize(query);
      const request = { cursor, prefix, limit, part, finishesSlot: true, isHidden };
      const page = await clusterReads.scanRecords(request);
      cursor = page.cursor;
      const found = await this.#matches(page, query);
      const reached = Math.min(read.to, slotPosition(cursor === undefined ? END : slotOfEngineKey(cursor)));
      const isLast = (isEnough(found) && reached > query.from) || reached === read.to;
      const matches = inLastSlot.concat(found);
      inLastSlot = matches.filter(({ position }) => position >= reached);
      const wantsMore = await pass.add({
        ...page,
        matches: matches.filter(({ position }) => position < reached),
      });
      if (isLast || !wantsMore) return { ...read, to: reached };
    }
  }

  /** The end of a part tells the caller about how many keys have its prefix. */
  #mayRevealSize(query: ListingQuery): boolean {
    return mayReadRange(this.#parts.access, rangeOf(query));
  }

  async #matches({ records }: RecordPage, query: ListingQuery): Promise<Match[]> {
    const isWanted = this.#filterOf(query);
    const matches: Match[] = [];
    await this.#parts.executor.coordinator.work.forEach(records, ({ key, record }) => {
      spend(KEY_STEPS);
      const position = this.#positionOf(key);
      if (position >= query.from && isWanted(key)) matches.push({ name: latin1(key), position, record });
    });
    return matches;
  }

  /** As outside a transaction, a count includes the keys that the caller may not see. */
  #filterOf({ kind, database, pattern, prefix }: ListingQuery): (key: Uint8Array) => boolean {
    const glob = new Glob(latin1Bytes(pattern));
    const storedPrefix = storedKey(database, latin1Bytes(prefix));
    return (key) =>
      isUnderPrefix(key, storedPrefix) &&
      !isSystemKey(key) &&
      glob.matches(userKey(key)) &&
      (kind === 'size' || this.#parts.access.maySee(key));
  }

  #positionOf(key: Uint8Array): number {
    const { hashHi, hashLo } = this.#parts.executor.keyRef(key);
    return keyPosition(hashHi >>> 0, hashLo);
  }
}

function rangeOf({ database, prefix }: ListingQuery): KeyRange {
  return prefixRange(String.fromCharCode(database) + prefix);
}

function mayHaveValue({ record }: Pick<Match, 'record'>, type?: string): boolean {
  return typeof record === 'string' || (record.type !== undefined && record.type === (type ?? record.type));
}
