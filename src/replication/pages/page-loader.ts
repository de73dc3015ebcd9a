/** Supplies the requests of a node with pages: from its cache, its disk, or the key's replicas. It also names new pages. */

import { PLAIN_STRING_PAGES_MAX } from '../../collections/paged-string.ts';
import type { NamedPage, PageName, PageRef } from '../../collections/tree/page-source.ts';
import { PAGE_BYTES_DEFAULT } from '../../collections/tree/page-source.ts';
import { pageName } from '../../collections/tree/refs.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { hashedKey, type KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { MemoryBudget } from '../../scheduling/memory/budget.ts';
import type { PageStore } from '../../storage/pages/page-store.ts';
import { hasSelf, isReplicaOf, type Placement } from '../peer.ts';
import { BATCH_PAGES_MAX } from './batches.ts';
import type { PageFetcher } from './fetcher.ts';
import { type PageReader, PageScope, type PageSupply } from './page-scope.ts';
import { RemoteTrees } from './remote-trees.ts';
import { ScopeMemory } from './scope-memory.ts';

export interface PageLoaderOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly hasher: KeyHasher;
  readonly memory: MemoryBudget;
  readonly store: Pick<PageStore, 'get' | 'load' | 'remember'>;
  readonly fetcher: Pick<PageFetcher, 'fetch'>;
  readonly placement: () => Placement;
  readonly pageBytes: number | undefined;
  readonly plainStringBytesMax?: number | undefined;
}

interface MergedLoad {
  readonly refs: Map<PageName, PageRef>;
  readonly pages: Promise<ReadonlyMap<PageName, Uint8Array>>;
}

export class PageLoader implements PageSupply {
  readonly pageBytes: number;
  /** A longer string becomes a tree when it is edited. */
  readonly plainStringBytesMax: number;
  readonly memory: ScopeMemory;
  readonly remoteTrees = new RemoteTrees();
  readonly #options: PageLoaderOptions;
  /** The loads that start in the next microtask, by key. Requests that arrive together share one. */
  readonly #starting = new Map<string, MergedLoad>();
  #serial: { hi: number; lo: number } | undefined;

  constructor(options: PageLoaderOptions) {
    this.pageBytes = options.pageBytes ?? PAGE_BYTES_DEFAULT;
    this.plainStringBytesMax = options.plainStringBytesMax ?? PLAIN_STRING_PAGES_MAX * this.pageBytes;
    this.memory = new ScopeMemory(options.clock, options.memory);
    this.#options = options;
  }

  /** Other requests may wait for the scope's memory, so close it before waiting for a client or for a reservation. */
  open(reader?: PageReader): PageScope {
    return new PageScope(this, reader);
  }

  async using<T>(use: (scope: PageScope) => Promise<T>, reader?: PageReader): Promise<T> {
    const scope = this.open(reader);
    try {
      return await use(scope);
    } finally {
      scope.close();
    }
  }

  /** Caches a verified page. */
  remember(key: KeyRef, page: NamedPage): void {
    this.#options.store.remember(key, page);
  }

  keyRef(key: Uint8Array): KeyRef {
    return hashedKey(this.#options.hasher, key);
  }

  get(key: KeyRef, ref: PageRef): Uint8Array | undefined {
    return this.#options.store.get(key, ref);
  }

  load(key: KeyRef, refs: readonly PageRef[]): MergedLoad['pages'] {
    const id = key.id();
    let load = this.#starting.get(id);
    if (load === undefined || load.refs.size + refs.length > BATCH_PAGES_MAX) {
      const merged = new Map<PageName, PageRef>();
      const pages = Promise.resolve().then(() => {
        this.#starting.delete(id);
        return this.#load(key, [...merged.values()]);
      });
      load = { refs: merged, pages };
      this.#starting.set(id, load);
    }
    for (const ref of refs) load.refs.set(ref.name, ref);
    return load.pages;
  }

  /** Serials count from a random start, so that no two processes issue the same. */
  nameOf({ hashLo }: KeyRef, bytes: Uint8Array): PageName {
    const { random } = this.#options;
    this.#serial ??= { hi: random.u32(), lo: random.u32() };
    const serial = this.#serial;
    serial.lo = (serial.lo + 1) >>> 0;
    if (serial.lo === 0) serial.hi = (serial.hi + 1) >>> 0;
    return pageName(serial.hi, serial.lo, bytes, hashLo);
  }

  async #load(key: KeyRef, refs: readonly PageRef[]): Promise<ReadonlyMap<PageName, Uint8Array>> {
    const { store, fetcher, placement } = this.#options;
    const slot = slotOf(key.hashHi);
    const pages = new Map<PageName, Uint8Array>();
    const local = isReplicaOf(placement(), slot)
      ? await store.load(key, refs)
      : refs.map((ref) => store.get(key, ref));
    for (const [i, bytes] of local.entries()) if (bytes !== undefined) pages.set(refs[i]!.name, bytes);
    const absent = refs.filter(({ name }) => !pages.has(name));
    if (absent.length === 0) return pages;
    if (!hasSelf(placement().owners(slot))) this.remoteTrees.onFetched(key);
    for (const [i, bytes] of (await fetcher.fetch(key, absent)).entries()) {
      if (bytes === undefined) continue;
      const { name } = absent[i]!;
      pages.set(name, bytes);
      store.remember(key, { name, bytes });
    }
    return pages;
  }
}
