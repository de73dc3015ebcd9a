/** What a run may ask about the keys of a database, and the answers. Both are plain data (`ports/worker.ts`). */

/** Texts are Latin-1. */
export interface KeyFilter {
  readonly database: number;
  /** A glob on user keys. */
  readonly pattern: string;
  /** Every match starts with it. */
  readonly prefix: string;
  readonly type?: string | undefined;
}

/** For `all` matching keys, for a `part` of them, only for the `size` of the database, or for the `cursor` behind another node's scan handle. */
export interface ListingQuery extends KeyFilter {
  readonly kind: 'all' | 'part' | 'size' | 'cursor';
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
  /** Stored keys in Latin-1, ordered by position. */
  readonly names: readonly string[];
  readonly positions: readonly number[];
  /** Only for a query of the size. */
  readonly size?: number;
  /** Only for a query of a cursor; null if no member knows the handle. */
  readonly cursor?: string | null;
}

/** Reads the keys that one caller may see. */
export interface Lister {
  /**
   * @param effort how many times more than usual it may read for a part.
   * @param onPage receives the keys that each page adds, and may throw a KvError.
   */
  list(query: ListingQuery, effort: number, onPage: (names: readonly string[]) => void): Promise<Listing>;
  /** Undefined if the caller may not see the stored key. */
  positionOf(name: string): number | undefined;
}

/** What a run needs from its transaction. */
export interface ListingSource {
  /** Undefined if no such listing has been loaded. */
  find(query: ListingQuery): Listing | undefined;
  /** The transaction's own keys. */
  keys(): Iterable<string>;
  /** See {@link Lister.positionOf}. */
  positionsOf(names: readonly string[]): readonly (number | undefined)[];
  /** The same in all runs. */
  randomPosition(): number;
}

/** Equal for the queries that can share their listings. */
export function subjectOf({ kind, database, type, pattern }: ListingQuery): string {
  return `${kind} ${database} ${type?.length} ${type} ${pattern}`;
}

export function covering<S extends Span>(spans: readonly S[] | undefined, position: number): S | undefined {
  return spans?.find(({ from, to }) => from <= position && position < to);
}
