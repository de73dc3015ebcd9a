/**
 * A node's pages (`src/docs/collections.md`). Storing a page is always harmless: `page-sweeper.ts` frees those that no
 * record, pin or hold needs. Every method copies the arguments that it keeps, and leaves the record store's last result valid.
 */
import type { NodeStatus } from '../../base/node-status.ts';
import type { NamedPage, PageName, PageRef } from '../../collections/tree/page-source.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { CommitWriter } from '../commit/group-committer.ts';
import type { RecordCache } from '../records/record-cache.ts';
import type { Storage } from '../storage.ts';
import { Ledgers, type LedgersOptions } from './ledgers.ts';
import { PageCache } from './page-cache.ts';
import { PageSlots } from './page-slots.ts';
import { SnapshotPins } from './snapshot-pins.ts';
import { type PageRead, StoredPages } from './stored-pages.ts';

/** The bytes that are read and verified per event-loop turn. */
const TURN_BYTES = 1024 * 1024;
/** The least that a read counts. */
const READ_BYTES = 2048;

export interface PageStoreOptions extends LedgersOptions {
  readonly storage: Storage;
  /** Determines the size of the page cache. */
  readonly cache: RecordCache;
}

export class PageStore {
  // The sweeper works on these three.
  readonly stored: StoredPages;
  readonly slots: PageSlots;
  readonly ledgers: Ledgers;
  readonly cache: PageCache;
  /** Called when a stored page is unreadable or fails its checksum, or a sweep misses a page of a record. Copy the key to keep it. */
  onDamaged: (key: KeyRef, ref: PageRef) => void = () => {};
  readonly #options: PageStoreOptions;
  readonly #storage: Storage;
  readonly #committer: CommitWriter;
  readonly #snapshots = new Set<SnapshotPins>();
  #damaged = 0;
  #turnBytes = 0;
  readonly #onTurnEnd = () => {
    this.#turnBytes = 0;
  };

  constructor(options: PageStoreOptions) {
    const { engine, storage, cache } = options;
    const committer = storage.mirror({ forgetMemory: () => this.forgetMemory() });
    this.#storage = storage;
    this.#committer = committer;
    this.#options = options;
    this.cache = new PageCache(cache, committer);
    this.stored = new StoredPages(storage, committer, this.cache);
    this.slots = new PageSlots(engine, committer);
    this.ledgers = new Ledgers(options, this.slots);
  }

  /**
   * Caches a page that the caller has verified, and queues it ahead of any later record. It replaces a damaged copy.
   * @returns the batch in which it will commit, or 0 if storage has failed.
   */
  put(key: KeyRef, page: NamedPage): number {
    if (this.#storage.isFailed) return 0;
    this.slots.add(slotOf(key.hashHi));
    const ledger = this.ledgers.tryChanging(key);
    if (ledger !== undefined) {
      ledger.onPage(page.name, page.bytes.length);
      ledger.storedBytes += page.bytes.length;
    }
    return this.stored.put(key, page);
  }

  /** Whether the page is stored or queued, with no deletion queued after it. The cache is no evidence. */
  has(key: KeyRef, name: PageName): boolean {
    return this.stored.has(key, name);
  }

  /** The page, if it is in memory or quick to read. Otherwise use {@link load}. */
  get(key: KeyRef, ref: PageRef): Uint8Array | undefined {
    const known = this.stored.findInMemory(key, ref.name);
    if (known !== undefined) return this.#bytesOf(key, ref, known);
    const { clock } = this.#options;
    const cost = Math.max(ref.length, READ_BYTES);
    if (this.#turnBytes + cost > TURN_BYTES) return undefined;
    if (this.#turnBytes === 0) clock.defer(this.#onTurnEnd);
    this.#turnBytes += cost;
    const read = this.stored.tryRead(key, ref.name);
    const bytes = this.#bytesOf(key, ref, read);
    if (bytes !== undefined) this.stored.remember(key, ref.name, bytes);
    return bytes;
  }

  /** The pages in the order of `refs`; undefined for those that are absent or damaged. */
  load(key: KeyRef, refs: readonly PageRef[]): Promise<(Uint8Array | undefined)[]> {
    return this.#readAll(key.copy(), refs, true);
  }

  /** Like {@link load}, but returns only pages that are stored or queued, and does not fill the cache. */
  verify(key: KeyRef, refs: readonly PageRef[]): Promise<(Uint8Array | undefined)[]> {
    return this.#readAll(key.copy(), refs, false);
  }

  /** Caches a verified page without storing it. */
  remember(key: KeyRef, page: NamedPage): void {
    this.stored.remember(key, page.name, page.bytes);
  }

  /** Keeps every page of the key until the returned function is called. */
  hold(key: KeyRef): () => void {
    return this.ledgers.keep(key, 'all');
  }

  /**
   * Keeps the pages that the root reaches through stored pages, now or later, until the returned function is called.
   * To fill in an incomplete tree, store each inner page before relying on its children.
   */
  pin(key: KeyRef, root: Uint8Array): () => void {
    return this.ledgers.keep(key, root);
  }

  /**
   * Keeps the trees of all records as of the newest batch, until the result is released. Call it together with
   * the committer's `hold`.
   */
  pinSnapshot(): Pick<SnapshotPins, 'bytes' | 'release'> {
    const snapshot = new SnapshotPins(this.ledgers, this.#committer);
    this.#snapshots.add(snapshot);
    return {
      get bytes() {
        return snapshot.bytes;
      },
      release: () => {
        if (this.#snapshots.delete(snapshot)) snapshot.release();
      },
    };
  }

  /** Call this in the step that queues a record or its removal, if the old or the new record may hold a root. */
  onRecord(key: KeyRef, root: Uint8Array | undefined): void {
    const slot = slotOf(key.hashHi);
    if (this.#storage.isFailed) return;
    if (root !== undefined) this.slots.add(slot);
    if (this.slots.has(slot)) this.ledgers.tryChanging(key)?.onRoot(root);
    for (const snapshot of this.#snapshots) snapshot.onRecord(key);
  }

  /** Whether a snapshot needs pages that it has not pinned. */
  get isAllHeld(): boolean {
    for (const snapshot of this.#snapshots) if (snapshot.holdsAll) return true;
    return false;
  }

  reportDamaged(key: KeyRef, ref: PageRef): void {
    // Every read fails while the engine is closed.
    if (this.#storage.isFailed) return;
    this.#damaged++;
    this.onDamaged(key, ref);
  }

  /** Pins and holds stay, because their owners release them. */
  forgetMemory(): void {
    this.stored.forgetMemory();
    this.ledgers.forgetChanges();
    this.slots.forgetMemory();
  }

  status(): NodeStatus['storage']['pages'] {
    return {
      written: this.stored.written,
      freed: this.stored.freed,
      damaged: this.#damaged,
      cacheBytes: this.cache.bytes,
      unsweptKeys: this.ledgers.size,
      unlistedSlots: this.slots.unlistedCount,
    };
  }

  async #readAll(key: KeyRef, refs: readonly PageRef[], usesCache: boolean) {
    const pages: (Uint8Array | undefined)[] = [];
    while (pages.length < refs.length) {
      if (pages.length > 0) await new Promise<void>((resolve) => this.#options.clock.defer(resolve));
      let end = pages.length;
      for (let bytes = 0; end < refs.length && bytes < TURN_BYTES; end++)
        bytes += Math.max(refs[end]!.length, READ_BYTES);
      pages.push(...(await this.#readChunk(key, refs.slice(pages.length, end), usesCache)));
    }
    return pages;
  }

  async #readChunk(key: KeyRef, refs: readonly PageRef[], usesCache: boolean) {
    const { stored } = this;
    if (!usesCache && this.#storage.isFailed) return refs.map(() => undefined);
    const known = refs.map(({ name }) =>
      usesCache ? stored.findInMemory(key, name) : stored.findQueued(key, name),
    );
    const cold = refs.filter((_, i) => known[i] === undefined).map(({ name }) => name);
    const read = cold.length === 0 ? [] : await stored.readMany(key, cold);
    let next = 0;
    return refs.map((ref, i) => {
      const bytes = this.#bytesOf(key, ref, known[i] ?? read[next++]);
      if (usesCache && known[i] === undefined && bytes !== undefined) stored.remember(key, ref.name, bytes);
      return bytes;
    });
  }

  #bytesOf(key: KeyRef, ref: PageRef, read: PageRead | undefined): Uint8Array | undefined {
    if (read === 'damaged') this.reportDamaged(key, ref);
    return typeof read === 'string' ? undefined : read;
  }
}
