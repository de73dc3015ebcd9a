/** The pages of a listing that the user has seen, and the search that fills the current one. */
import { useEffect, useMemo } from 'preact/hooks';
import { equalBytes, hasPrefix } from '../../../../src/base/bytes.js';
import { Store } from '../../store.js';
import { type Entry, listKeys } from './key-requests.js';
import { emptyPage, type KeyPage, search } from './key-search.js';

interface ListingState {
  readonly pages: readonly KeyPage[];
  readonly index: number;
  readonly isSearching: boolean;
  readonly error: unknown;
}

const START: ListingState = { pages: [emptyPage()], index: 0, isSearching: true, error: undefined };

export class Listing {
  readonly state = new Store(START);
  readonly prefix: Uint8Array;
  #search: AbortController | undefined;

  constructor(prefix: Uint8Array) {
    this.prefix = prefix;
  }

  get page(): KeyPage {
    return this.state.value.pages[this.state.value.index]!;
  }

  hasSeen(index: number): boolean {
    return index < this.state.value.pages.length;
  }

  restart(): void {
    this.state.set(START);
    void this.fill();
  }

  /** Shows a page that has been seen, or the one after those. */
  turnTo(index: number): void {
    this.stop();
    const { pages } = this.state.value;
    if (index < pages.length) return this.#update({ index, error: undefined });
    this.#update({ index, pages: [...pages, emptyPage(this.page.cursor)] });
    void this.fill();
  }

  /** Runs one bounded search for the current page. */
  async fill(): Promise<void> {
    this.#search?.abort();
    this.#search = new AbortController();
    const { signal } = this.#search;
    this.#update({ isSearching: true, error: undefined });
    const list = (cursor: string | undefined, limit: number) =>
      listKeys(this.prefix, { cursor, limit }, signal);
    try {
      for await (const page of search(this.page, { list, nowMs: () => performance.now() })) {
        signal.throwIfAborted();
        this.#update({ pages: this.state.value.pages.with(this.state.value.index, page) });
      }
      this.#update({ isSearching: false });
    } catch (error) {
      if (!signal.aborted) this.#update({ isSearching: false, error });
    }
  }

  stop(): void {
    this.#search?.abort();
    this.#update({ isSearching: false });
  }

  /** Brings the pages up to date with a key that was read or deleted, which saves searching again. */
  note(key: Uint8Array, entry: Entry | null): void {
    const listed = entry === null ? [] : [{ key, type: entry.type, expiresAtMs: entry.expiresAtMs }];
    const pages = this.state.value.pages.map((page) => ({
      ...page,
      keys: page.keys.flatMap((each) => (equalBytes(each.key, key) ? listed : [each])),
    }));
    this.#update({ pages });
  }

  /** Shows a key that the user has created at the top of the current page. */
  add(key: Uint8Array): void {
    if (!hasPrefix(key, this.prefix)) return;
    this.note(key, null);
    const { pages, index } = this.state.value;
    const keys = [{ key, expiresAtMs: undefined }, ...this.page.keys];
    this.#update({ pages: pages.with(index, { ...this.page, keys }) });
  }

  #update(change: Partial<ListingState>): void {
    this.state.set({ ...this.state.value, ...change });
  }
}

/** @param prefix undefined while nothing is to be listed. */
export function useListing(db: number, prefix: Uint8Array | undefined): Listing | undefined {
  const listing = useMemo(() => prefix && new Listing(prefix), [db, prefix?.join()]);
  useEffect(() => {
    void listing?.fill();
    return () => listing?.stop();
  }, [listing]);
  return listing;
}
