/** How a paged collection reaches its pages (`src/docs/collections.md`). */

/** A `u64` serial and a `u32` CRC of the page, seeded with the low half of the key's hash, as a Latin-1 string. */
export type PageName = string;
export const PAGE_NAME_BYTES = 12;
export const PAGE_BYTES_DEFAULT = 2048;

/** A parent's reference to a page. */
export interface PageRef {
  readonly name: PageName;
  /** The size of this page alone, so that a reader can reserve memory before it loads the page. */
  readonly length: number;
  /** 0 for a leaf. */
  readonly height: number;
}

/** The bytes never change, so anyone may keep them. */
export interface NamedPage {
  readonly name: PageName;
  readonly bytes: Uint8Array;
}

/** The pages of one key, as one node sees them. */
export interface PageSource {
  /** The stored key, in Latin-1. A page belongs to one key. */
  readonly keyId: string;
  /** The size at which pages split. A collection stays flat up to four times as much. */
  readonly pageBytes: number;
  /** Whether {@link get} would have to wait for this page. Only a *blocking* source has this method; it never lacks a page. */
  wouldBlock?(ref: PageRef): boolean;
  /**
   * The verified page, or undefined if it must be loaded first.
   * @param plan lets a blocking source load the command's next pages together with this one.
   */
  get(ref: PageRef, plan?: UpcomingPages): Uint8Array | undefined;
  /** Names a new page. */
  nameOf(bytes: Uint8Array): PageName;
}

export interface UpcomingPages {
  /** The pages that the command expects to read after this one, up to `bytesMax` in all. They may repeat. */
  after(ref: PageRef, bytesMax: number): readonly PageRef[];
}

/** For a read at one end of a section: the pages that this many pops of its length would need. */
export type ReadAhead = (pops: number) => PageRef[];

const MERGED_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Voids an evaluation that needs pages which are not in memory. Its caller loads them and evaluates again. This is no
 * `KvError`, so it is never stored in a receipt or sent to a client.
 */
export class PagesMissing {
  readonly source: PageSource;
  readonly refs: readonly PageRef[];
  readonly #readAhead: ReadAhead | undefined;

  constructor(source: PageSource, refs: readonly PageRef[], readAhead?: ReadAhead) {
    this.source = source;
    this.refs = refs;
    this.#readAhead = readAhead;
  }

  /** The pages of the first evaluation, and those of the others on its key while the total stays moderate. */
  static merge(all: readonly PagesMissing[]): PagesMissing {
    const { source } = all[0]!;
    const refs = new Map<PageName, PageRef>();
    let bytes = 0;
    for (const missing of all) {
      if (missing.source !== source) continue;
      for (const { name, length } of missing.refs) if (!refs.has(name)) bytes += length;
      if (refs.size > 0 && bytes > MERGED_BYTES_MAX) break;
      for (const ref of missing.refs) refs.set(ref.name, ref);
    }
    for (const ref of all[0]!.#pagesOfPops(all)) refs.set(ref.name, ref);
    return new PagesMissing(source, [...refs.values()]);
  }

  /** A void pop removes nothing, so all later ones lack the same page instead of their own. */
  #pagesOfPops(all: readonly PagesMissing[]): PageRef[] {
    const pops = all.filter(
      (each) => each.#readAhead !== undefined && each.refs[0]!.name === this.refs[0]!.name,
    );
    return pops.length > 1 ? (this.#readAhead?.(pops.length) ?? []) : [];
  }
}

/** Runs several prefetches on one collection. @throws PagesMissing once for all of them, so that they share a round of loading. */
export function prefetchTogether<T>(items: readonly T[], prefetch: (item: T) => void): void {
  const missing: PagesMissing[] = [];
  for (const item of items) {
    try {
      prefetch(item);
    } catch (error) {
      if (!(error instanceof PagesMissing)) throw error;
      missing.push(error);
    }
  }
  if (missing.length > 0) throw PagesMissing.merge(missing);
}
