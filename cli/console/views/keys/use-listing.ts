/** The pages of a listing that the user has seen, and the search that fills the current one. */
import { useEffect, useMemo } from 'preact/hooks';
import { equalBytes, hasPrefix } from '../../../../src/base/bytes.ts';
import { hasCode } from '../../api/api-error.ts';
import { poll } from '../../api/poll.ts';
import { useIdentity } from '../../session/session.ts';
import { Store } from '../../store.ts';
import { parseEscaped } from './escapes.ts';
import type { Entry, KeyQuery } from './key-requests.ts';
import { emptyPage, type KeyPage, type ListedKey, search } from './key-search.ts';
import { listKeys } from './list-request.ts';
import type { Place } from './place.ts';

interface ListingState {
  readonly pages: readonly KeyPage[];
  readonly index: number;
  /** False for a scan, which has no order and no folders. */
  readonly isSorted: boolean;
  readonly isSearching: boolean;
  readonly error: unknown;
}

const START = { pages: [emptyPage()], index: 0, isSearching: true, error: undefined };

/** A scan may still work: the user may read only a part of the range, or indexes are being built. */
const SORTING_REFUSALS = ['PERMISSION_DENIED', 'BAD_REQUEST', 'QUORUM_UNAVAILABLE'];
const SORTING_CHECK_MS = 3000;

export class Listing {
  readonly state: Store<ListingState>;
  readonly query: KeyQuery;
  readonly #maySort: boolean;
  #search: AbortController | undefined;
  #sortingCheck: AbortController | undefined;

  constructor(query: KeyQuery, readsAllKeys: boolean) {
    this.query = query;
    // A request that is certain to be refused would only add to the node's log of denials.
    this.#maySort = readsAllKeys || query.prefix.length > 0;
    this.state = new Store<ListingState>({ ...START, isSorted: this.#maySort });
  }

  get page(): KeyPage {
    return this.state.value.pages[this.state.value.index]!;
  }

  hasSeen(index: number): boolean {
    return index < this.state.value.pages.length;
  }

  restart(isSorted = this.#maySort): void {
    this.#sortingCheck?.abort();
    this.state.set({ ...START, isSorted });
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
    const { isSorted } = this.state.value;
    const list = (cursor: string | undefined, limit: number) =>
      listKeys(this.query, { isSorted, cursor, limit }, signal);
    try {
      for await (const page of search(this.page, { list, isSorted, nowMs: () => performance.now() })) {
        signal.throwIfAborted();
        this.#update({ pages: this.state.value.pages.with(this.state.value.index, page) });
      }
      this.#update({ isSearching: false });
    } catch (error) {
      if (signal.aborted) return;
      if (!isSorted || !hasCode(error, ...SORTING_REFUSALS))
        return this.#update({ isSearching: false, error });
      this.restart(false);
      if (error.code === 'QUORUM_UNAVAILABLE') this.#sortOncePossible();
    }
  }

  /** An outage ends, and so does the building of an index. A user who has turned the page is not taken back to the first. */
  #sortOncePossible(): void {
    this.#sortingCheck = new AbortController();
    const { signal } = this.#sortingCheck;
    // `poll` makes its first call at once, when the refusal is still fresh.
    let isDue = false;
    const check = async (): Promise<void> => {
      const canSort = isDue && this.state.value.index === 0 && (await this.#canSort(signal));
      isDue = true;
      if (canSort && !signal.aborted && this.state.value.index === 0) this.restart();
    };
    poll(check, SORTING_CHECK_MS, signal);
  }

  #canSort(signal: AbortSignal): Promise<boolean> {
    return listKeys(this.query, { isSorted: true, cursor: undefined, limit: 1 }, signal).then(
      () => true,
      () => false,
    );
  }

  /** The list is no longer shown. */
  close(): void {
    this.#sortingCheck?.abort();
    this.stop();
  }

  stop(): void {
    this.#search?.abort();
    this.#update({ isSearching: false });
  }

  /** Brings the pages up to date with a key that was read or deleted, which saves searching again. */
  note(key: Uint8Array, entry: Entry | null): void {
    const updated = (listed: ListedKey): ListedKey[] => {
      if (entry === null) return [];
      // The entry of a collection holds only one page.
      const valueBytes = entry.type === 'string' ? entry.value.length : listed.valueBytes;
      return [{ key, type: entry.type, valueBytes, expiresAtMs: entry.expiresAtMs }];
    };
    const pages = this.state.value.pages.map((page) => ({
      ...page,
      keys: page.keys.flatMap((each) =>
        !each.isFolder && equalBytes(each.key, key) ? updated(each) : [each],
      ),
    }));
    this.#update({ pages });
  }

  /** Shows a key that the user has created. A sorted page is read again; a scan's page gets the key at its top. */
  add(key: Uint8Array): void {
    if (!hasPrefix(key, this.query.prefix)) return;
    this.note(key, null);
    const { pages, index, isSorted } = this.state.value;
    if (isSorted) {
      this.#update({ pages: [...pages.slice(0, index), emptyPage(pages[index - 1]?.cursor)] });
      return void this.fill();
    }
    const keys = [{ key, expiresAtMs: undefined }, ...this.page.keys];
    this.#update({ pages: pages.with(index, { ...this.page, keys }) });
  }

  #update(change: Partial<ListingState>): void {
    this.state.set({ ...this.state.value, ...change });
  }
}

/** Undefined unless the list is shown, and its prefix and start key are valid. */
export function useListing(place: Place, isShown: boolean): Listing | undefined {
  const { db, isReverse } = place;
  const readsAllKeys = useIdentity().allKeys.read;
  const listing = useMemo(() => {
    const [prefix, after] = [parseEscaped(place.prefix).value, parseEscaped(place.after).value];
    return isShown && prefix && after ? new Listing({ prefix, after, isReverse }, readsAllKeys) : undefined;
  }, [isShown, db, place.prefix, place.after, isReverse, readsAllKeys]);
  useEffect(() => {
    void listing?.fill();
    return () => listing?.close();
  }, [listing]);
  return listing;
}
