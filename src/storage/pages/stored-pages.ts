/** Reads and writes pages through the cache, the commit queue and the engine. It verifies every page that the engine returns. */
import { wholeOf } from '../../base/bytes.ts';
import type { NamedPage, PageName } from '../../collections/tree/page-source.ts';
import { checkPage } from '../../collections/tree/refs.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { CommitWriter } from '../commit/group-committer.ts';
import { pageKey, setPageName } from '../keyspace.ts';
import type { Storage } from '../storage.ts';
import { copyPage, type PageCache } from './page-cache.ts';
import { QueuedPages } from './queued-pages.ts';

export type PageRead = Uint8Array | 'absent' | 'damaged';

export class StoredPages {
  readonly #storage: Storage;
  readonly #committer: CommitWriter;
  readonly #cache: PageCache;
  readonly #queued: QueuedPages;
  // The last key, its id, and an engine key of one of its pages. Calls come in runs for the same key.
  readonly #key = new KeyRef();
  #id = '';
  #engineKey: Uint8Array = new Uint8Array(0);
  /** Pages since the start. */
  written = 0;
  freed = 0;

  constructor(storage: Storage, committer: CommitWriter, cache: PageCache) {
    this.#storage = storage;
    this.#committer = committer;
    this.#cache = cache;
    this.#queued = new QueuedPages(committer);
  }

  /** Returns the batch, or 0 if storage has failed. */
  put(key: KeyRef, { name, bytes }: NamedPage): number {
    const where = this.#select(key, name);
    const page = wholeOf(bytes);
    const seq = this.#committer.putWithin(where, page);
    if (seq === 0) return 0;
    const isCached = this.#cache.put(where, page, seq);
    this.#queued.add(this.#id, name, isCached ? 'cached' : copyPage(bytes, 0, bytes.length), seq);
    this.written++;
    return seq;
  }

  /** The cache keeps the page, because a slow reader may still want it. */
  delete(key: KeyRef, name: PageName): void {
    const seq = this.#committer.delete(this.#select(key, name));
    if (seq === 0) return;
    this.#queued.add(this.#id, name, 'deleted', seq);
    this.freed++;
  }

  has(key: KeyRef, name: PageName): boolean {
    if (this.#storage.isFailed) return false;
    const where = this.#select(key, name);
    const change = this.#queued.find(this.#id, name);
    if (change !== undefined) return change !== 'deleted';
    return this.#storage.engine.diskBytesOf(where) > 0;
  }

  remember(key: KeyRef, name: PageName, bytes: Uint8Array): void {
    this.#cache.put(this.#select(key, name), wholeOf(bytes));
  }

  /** From the cache or the queue. Undefined if only the engine knows. */
  findInMemory(key: KeyRef, name: PageName): PageRead | undefined {
    return this.#cache.get(this.#select(key, name)) ?? this.findQueued(key, name);
  }

  findQueued(key: KeyRef, name: PageName): PageRead | undefined {
    const where = this.#select(key, name);
    const change = this.#queued.find(this.#id, name);
    if (change === 'cached') return this.#cache.get(where);
    return change === 'deleted' ? 'absent' : change;
  }

  /** Reads from the engine, and may block. */
  read(key: KeyRef, name: PageName): PageRead {
    try {
      return verified(key, name, this.#storage.engine.getSync(this.#select(key, name)));
    } catch {
      return 'damaged';
    }
  }

  /** Like {@link read}, but returns undefined if the engine might block. */
  tryRead(key: KeyRef, name: PageName): PageRead | undefined {
    try {
      const page = this.#storage.engine.borrow(this.#select(key, name), false);
      if (page === 'declined') return undefined;
      return verified(key, name, page && copyPage(page.bytes, page.start, page.length));
    } catch {
      return 'damaged';
    }
  }

  /** Like {@link read}, off the main thread. The key must not change meanwhile. */
  async readMany(key: KeyRef, names: readonly PageName[]): Promise<PageRead[]> {
    try {
      const pages = await this.#storage.engine.getMany(names.map((name) => this.#select(key, name).slice()));
      return pages.map((page, i) => verified(key, names[i]!, page));
    } catch {
      return names.map(() => 'damaged');
    }
  }

  releaseMemory(): void {
    this.#queued.dropCommitted();
    this.#cache.fit();
  }

  forgetMemory(): void {
    this.#queued.clear();
    this.#cache.clear();
  }

  /** Returns the page's engine key, which is valid until the next call. */
  #select(key: KeyRef, name: PageName): Uint8Array {
    if (key.length > 0 && this.#key.equals(key)) setPageName(this.#engineKey, name);
    else {
      this.#key.copyFrom(key);
      this.#id = key.id();
      this.#engineKey = pageKey(slotOf(key.hashHi), key.key(), name);
    }
    return this.#engineKey;
  }
}

function verified(key: KeyRef, name: PageName, page: Uint8Array | undefined): PageRead {
  if (page === undefined) return 'absent';
  return checkPage(name, page, key.hashLo) ? page : 'damaged';
}
