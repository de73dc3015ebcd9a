/** What a run may ask about the keys of a database, and the answers. Both are plain data (`ports/worker.ts`). */
import { type KeyRange, sharedPrefix } from '../../base/key-range.ts';
import type { Version } from '../../version/version.ts';
import { prefixFilter } from '../contention/patterns.ts';
import type { PageRecord, RecordPage } from './record-page.ts';

/** Texts are Latin-1. */
export interface KeyFilter {
  readonly database: number;
  /** A glob on user keys. */
  readonly pattern: string;
  /** Every match starts with it. */
  readonly prefix: string;
  readonly type?: string | undefined;
}

/**
 * For `all` matching keys, for a `part` of them, for the versions in a `range`, only for the `size` of the database, or for the `cursor` behind
 * another node's scan handle.
 */
export interface ListingQuery extends KeyFilter {
  readonly kind: 'all' | 'part' | 'range' | 'size' | 'cursor';
  /** Only for a query of a range. Its pattern covers the range, and serves only for claims. */
  readonly range?: KeyRange;
  /** A position of `ring/scan-position.ts`, which the listing must cover, or the handle. */
  readonly from: number;
  /** About how many keys a part should have. */
  readonly count: number;
}

/** The positions `[from, to)`. At the end of the keyspace, `to` is infinite. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Listing extends Span {
  /** Stored keys in Latin-1. Those of a part are ordered by position. */
  readonly names: readonly string[];
  readonly positions: readonly number[];
  /** Only for a query of a range, whose names are in key order. As a read shows them. */
  readonly versions?: readonly Version[];
  /** Only for a query of the size. It omits the transaction's own keys. */
  readonly size?: number;
  /** Only for a query of a cursor; null if no member knows the handle. */
  readonly cursor?: string | null;
}

export interface Match extends Pick<PageRecord, 'record'> {
  /** A stored key in Latin-1. */
  readonly name: string;
  readonly position: number;
}

export interface MatchPage extends Omit<RecordPage, 'records'> {
  /** Of any type, and including tombstones. */
  readonly matches: readonly Match[];
}

/** Receives the pages of one pass over a range. */
export interface Pass {
  /** @returns whether it wants the next page. @throws KvError */
  add(page: MatchPage): Promise<boolean>;
  /** The pages so far do not count, and the range will be read in another order. */
  restart(): void;
}

/** The range that a first pass has covered, from the position of its query. */
export interface Source extends Pick<Span, 'to'> {
  readAgain(pass: Pass): Promise<void>;
}

/** Reads keys for one caller. */
export interface Lister {
  /** @param effort how many times more than usual it may read for a part. @throws KvError */
  list(query: ListingQuery, effort: number, pass: Pass): Promise<Source>;
  /** Null if no member knows the scan handle. */
  cursorOf(handle: number): Promise<string | null>;
  /** These two take a stored key. */
  maySee(name: string): boolean;
  positionOf(name: string): number;
}

/** What a run needs from its transaction. */
export interface ListingSource {
  /** Undefined if no such listing has been loaded. */
  find(query: ListingQuery): Listing | undefined;
  /** The transaction's own keys. */
  keys(): Iterable<string>;
  /** Undefined for a key that the caller may not see. */
  positionsOf(names: readonly string[]): readonly (number | undefined)[];
  /** The same in all runs. */
  randomPosition(): number;
}

/** @param range not empty. */
export function rangeQuery(range: KeyRange): ListingQuery {
  return { ...prefixFilter(sharedPrefix(range)), kind: 'range', range, from: 0, count: 0 };
}

/** Equal for the queries that can share their listings. */
export function subjectOf({ kind, database, type, pattern, range }: ListingQuery): string {
  if (range !== undefined) return `${kind} ${range.from.length} ${range.from} ${range.to}`;
  return `${kind} ${database} ${type?.length} ${type} ${pattern}`;
}

export function covering<S extends Span>(spans: readonly S[] | undefined, position: number): S | undefined {
  return spans?.find(({ from, to }) => from <= position && position < to);
}
