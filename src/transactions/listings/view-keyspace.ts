/**
 * The keys of a database as one run sees them: a listing from before the attempt, corrected by the states of the transaction's own keys and
 * by the run's writes. The transaction validates the listing afterwards (`src/docs/transactions.md`).
 */
import { latin1, latin1Bytes } from '../../base/bytes.ts';
import { databaseOf, storedKey, userKey } from '../../base/databases.ts';
import { Glob } from '../../base/glob.ts';
import { type KeyRange, positionOf } from '../../base/key-range.ts';
import { lowerBound } from '../../base/lower-bound.ts';
import { spend, spendOnScan } from '../../base/work-meter.ts';
import { typeOf } from '../../collections/collection.ts';
import type { FoundKey, KeyState } from '../../ops/key-view.ts';
import type { ListedKey } from '../../wire/requests/range-condition.ts';
import {
  covering,
  type KeyFilter,
  type Listing,
  type ListingQuery,
  type ListingSource,
  rangeQuery,
  subjectOf,
} from './listing.ts';

const KEY_STEPS = 30;
/** For hashing a key, checking the caller's access, and sorting it in. */
const PLACING_STEPS = 200;
const WANTED_MAX = 1024;

type States = Pick<ReadonlyMap<string, FoundKey>, 'get'>;

export interface KeyspaceOptions {
  readonly source: ListingSource;
  readonly states: States;
  readonly written: ReadonlyMap<string, KeyState>;
  /** Called if a listing is missing. @returns false if made-up states may have led the run to its query. */
  onMiss(): boolean;
}

/** A listing together with the matching keys of the transaction. */
interface Candidates extends Listing {
  /** Those that are absent before the run, or have another type. */
  readonly excluded: ReadonlySet<string>;
}

export interface KeyPage {
  /** User keys in Latin-1. */
  readonly keys: readonly string[];
  /** The position of the next page; 0 after the last. */
  readonly next: number;
}

export class ViewKeyspace {
  /** The listings that the run has lacked, by subject. They read as empty. */
  readonly wanted = new Map<string, ListingQuery>();
  /** The keys in the listings that the run has used. */
  listedCount = 0;
  readonly #options: KeyspaceOptions;
  readonly #bySubject = new Map<string, Candidates[]>();
  #randomPosition: number | undefined;

  constructor(options: KeyspaceOptions) {
    this.#options = options;
  }

  all(filter: KeyFilter): readonly string[] {
    return this.#page({ ...filter, kind: 'all', from: 0, count: Number.POSITIVE_INFINITY }).keys;
  }

  /** A page may have fewer keys than `count`, or none. */
  page(filter: KeyFilter, from: number, count: number): KeyPage {
    return this.#page({ ...filter, kind: 'part', from, count });
  }

  /** Successive calls go around the ring from a random position, so that they share their listings. */
  randomKey(database: number): string | undefined {
    this.#randomPosition ??= this.#options.source.randomPosition();
    for (let ends = 0; ends < 2;) {
      const { keys, next } = this.page(everyKeyOf(database), this.#randomPosition, 1);
      this.#randomPosition = next;
      if (keys.length > 0) return keys[0];
      if (next === 0) ends++;
    }
    return undefined;
  }

  size(database: number): number {
    const { states, written } = this.#options;
    let size = this.#candidates({ ...everyKeyOf(database), kind: 'size', from: 0, count: 0 })?.size ?? 0;
    spend(written.size * KEY_STEPS);
    for (const [name, { value }] of written)
      if (databaseOf(latin1Bytes(name)) === database)
        size += Number(value !== undefined) - Number(states.get(name)?.value !== undefined);
    return Math.max(0, size);
  }

  /** The keys of a range before the run's writes, in order. Undefined in a run that has yet to find out. */
  versionsIn(range: KeyRange): ListedKey[] | undefined {
    const query = rangeQuery(range);
    const listing = this.#find(query, subjectOf(query));
    if (listing === undefined) return undefined;
    spend(listing.names.length * KEY_STEPS);
    const byName = new Map(listing.names.map((name, i) => [name, listing.versions![i]!]));
    for (const [name, { value, version }] of this.#ownMatches(query)) {
      const position = positionOf(latin1Bytes(name));
      if (value === undefined) byName.delete(name);
      else if (range.from <= position && position < range.to) byName.set(name, version);
    }
    const skipped = storedKey(query.database, new Uint8Array(0)).length;
    return [...byName.keys()].sort().map((name) => [name.slice(skipped), byName.get(name)!]);
  }

  /** Null if no member knows the scan handle, and undefined in a run that has yet to find out. */
  cursorOf(handle: number): string | null | undefined {
    return this.#candidates({ ...everyKeyOf(0), kind: 'cursor', from: handle, count: 0 })?.cursor;
  }

  #page(query: ListingQuery): KeyPage {
    const candidates = this.#candidates(query);
    if (candidates === undefined) return { keys: [], next: 0 };
    const { names, positions, excluded, to } = candidates;
    const start = lowerBound(positions, query.from);
    let end = Math.min(names.length, start + query.count);
    // A cursor cannot point between keys with the same position.
    while (end < names.length && positions[end] === positions[end - 1]) end++;
    spend((1 + end - start) * KEY_STEPS);
    const { written } = this.#options;
    const isShown = (name: string): boolean => {
      const state = written.get(name);
      return state === undefined ? !excluded.has(name) : hasType(state, query);
    };
    const listed = names.slice(start, end);
    const shown = written.size + excluded.size === 0 ? listed : listed.filter(isShown);
    const skipped = storedKey(query.database, new Uint8Array(0)).length;
    return {
      keys: skipped === 0 ? shown : shown.map((name) => name.slice(skipped)),
      next: positions[end] ?? (Number.isFinite(to) ? to : 0),
    };
  }

  #candidates(query: ListingQuery): Candidates | undefined {
    const subject = subjectOf(query);
    spendOnScan(subject.length);
    const earlier = this.#bySubject.get(subject) ?? [];
    const known = covering(earlier, query.from);
    if (known !== undefined) return known;
    const listing = this.#find(query, subject);
    if (listing === undefined) return undefined;
    const candidates = this.#merge(listing, query);
    this.#bySubject.set(subject, [...earlier, candidates]);
    this.listedCount += listing.names.length;
    return candidates;
  }

  #find(query: ListingQuery, subject: string): Listing | undefined {
    const listing = this.wanted.has(subject) ? undefined : this.#options.source.find(query);
    if (listing !== undefined) return listing;
    if (this.#options.onMiss() && this.wanted.size < WANTED_MAX && !this.wanted.has(subject))
      this.wanted.set(subject, query);
    return undefined;
  }

  /** A run that counts writes only the transaction's own keys, so this need not be repeated after a write. */
  #merge(listing: Listing, query: ListingQuery): Candidates {
    const own = new Set<string>();
    const excluded = new Set<string>();
    for (const [name, state] of query.kind === 'cursor' ? [] : this.#ownMatches(query)) {
      own.add(name);
      if (!hasType(state, query)) excluded.add(name);
    }
    if (own.size === 0) return { ...listing, excluded };
    if (query.kind === 'size')
      return { ...listing, size: listing.size! + own.size - excluded.size, excluded };
    spend(listing.names.length * KEY_STEPS);
    for (const name of listing.names) own.delete(name);
    return { ...(own.size === 0 ? listing : this.#withKeys(listing, [...own])), excluded };
  }

  *#ownMatches({ database, pattern, prefix }: KeyFilter): Iterable<[string, FoundKey]> {
    const { source, states } = this.#options;
    const glob = new Glob(latin1Bytes(pattern));
    const storedPrefix = latin1(storedKey(database, latin1Bytes(prefix)));
    for (const name of source.keys()) {
      spend(2);
      if (!name.startsWith(storedPrefix)) continue;
      spend(KEY_STEPS);
      const key = latin1Bytes(name);
      const state = databaseOf(key) === database && glob.matches(userKey(key)) ? states.get(name) : undefined;
      if (state !== undefined) yield [name, state];
    }
  }

  #withKeys({ from, to, names, positions }: Listing, added: readonly string[]): Listing {
    spend(added.length * PLACING_STEPS);
    const entries = names.map((name, i) => ({ name, position: positions[i]! }));
    for (const [i, position] of this.#options.source.positionsOf(added).entries())
      if (position !== undefined && position >= from && position < to)
        entries.push({ name: added[i]!, position });
    entries.sort((a, b) => a.position - b.position);
    return {
      from,
      to,
      names: entries.map(({ name }) => name),
      positions: entries.map(({ position }) => position),
    };
  }
}

function everyKeyOf(database: number): KeyFilter {
  return { database, pattern: '*', prefix: '' };
}

function hasType({ value }: KeyState, { type }: KeyFilter): boolean {
  return value !== undefined && (type === undefined || typeOf(value) === type);
}
