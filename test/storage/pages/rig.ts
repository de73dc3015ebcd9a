/** A page store with its background tasks on a virtual clock, and hashes with tiny pages to store in it. */

import { latin1Bytes, wholeOf } from '../../../src/base/bytes.ts';
import { Collection } from '../../../src/collections/collection.ts';
import { HashEditor } from '../../../src/collections/editors.ts';
import type { NamedPage, PageName, PageRef, PageSource } from '../../../src/collections/tree/page-source.ts';
import { childRefs, pageName, rootRefs } from '../../../src/collections/tree/refs.ts';
import type { StorageEngine } from '../../../src/ports/storage-engine.ts';
import { loadKeyHasher } from '../../../src/ring/hash.ts';
import { KeyRef } from '../../../src/ring/key-ref.ts';
import { slotOf } from '../../../src/ring/slot.ts';
import { Scheduler } from '../../../src/scheduling/scheduler.ts';
import type { GroupCommitter } from '../../../src/storage/commit/group-committer.ts';
import { pageKey, pageRange, parsePageKey } from '../../../src/storage/keyspace.ts';
import { PageListing } from '../../../src/storage/pages/page-listing.ts';
import { PageStore } from '../../../src/storage/pages/page-store.ts';
import { PageSweeper } from '../../../src/storage/pages/page-sweeper.ts';
import { RecordCache } from '../../../src/storage/records/record-cache.ts';
import { RecordStore } from '../../../src/storage/records/record-store.ts';
import type { Storage } from '../../../src/storage/storage.ts';
import { encodeRecord, flagAsCollection, sealRecord } from '../../../src/version/record.ts';
import { type LogDisk, steadyDisk } from '../../support/log-disk.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { RecordedLog } from '../fixtures/recorded-log.ts';
import { noVersions, testStorage } from '../fixtures/test-storage.ts';

const hasher = await loadKeyHasher();
const TICK_MS = 250;

export function keyOf(id: string): KeyRef {
  const [key, bytes] = [new KeyRef(), latin1Bytes(id)];
  hasher.hash(bytes);
  key.set(bytes, 0, bytes.length, hasher.hi, hasher.lo);
  return key;
}

/** Keeps every page of every version of one key. */
class Source implements PageSource {
  readonly pageBytes = 64;
  readonly keyId: string;
  readonly key: KeyRef;
  readonly #pages = new Map<PageName, Uint8Array>();

  constructor(keyId: string) {
    this.keyId = keyId;
    this.key = keyOf(keyId);
  }

  get({ name }: PageRef): Uint8Array {
    return this.#pages.get(name)!;
  }

  nameOf(bytes: Uint8Array): PageName {
    const name = pageName(1, this.#pages.size, bytes, this.key.hashLo);
    this.#pages.set(name, bytes);
    return name;
  }
}

/** One version of a hash. */
export class Tree {
  readonly #source: Source;
  readonly key: KeyRef;
  readonly root: Uint8Array;
  /** Parents first. */
  readonly pages: (PageRef & NamedPage)[] = [];

  static of(keyId: string, size = 60): Tree {
    return new Tree(new Source(keyId), undefined, [...Array(size).keys()]);
  }

  private constructor(source: Source, from: Collection | undefined, fields: readonly number[]) {
    const editor = new HashEditor(from);
    for (const field of fields) editor.set(`f${field}`, `${Number(editor.get(`f${field}`) ?? 1e15) + 1}`);
    this.#source = source;
    this.key = source.key;
    this.root = editor.seal()!.store(source).recordValue();
    const refs = rootRefs(this.root);
    for (const ref of refs) {
      this.pages.push({ name: ref.name, length: ref.length, height: ref.height, bytes: source.get(ref) });
      if (ref.height > 0) refs.push(...childRefs(source.get(ref)));
    }
  }

  changed(...fields: number[]): Tree {
    return new Tree(this.#source, Collection.decode(this.root).bind(this.#source), fields);
  }

  engineKeyOf({ name }: PageRef): Uint8Array {
    return pageKey(slotOf(this.key.hashHi), this.key.key(), name);
  }
}

export class Rig {
  readonly clock: VirtualClock;
  readonly engine: StorageEngine;
  readonly cache: RecordCache;
  readonly storage: Storage;
  readonly committer: GroupCommitter;
  readonly store: RecordStore;
  readonly pages: PageStore;
  readonly sweeper: PageSweeper;
  readonly space: { shortage: 'disk' | undefined } = { shortage: undefined };
  readonly damaged: PageName[] = [];
  /** Makes the scheduler see a flood of requests. */
  isBusy = false;
  readonly #listing: PageListing;

  static async open(disk: Pick<LogDisk, 'engine'> = steadyDisk(), cacheBytes = 0): Promise<Rig> {
    const clock = new VirtualClock();
    const engine = disk.engine(clock);
    await drive(clock, engine.open());
    return new Rig(clock, engine, cacheBytes);
  }

  /** @param engine open. */
  constructor(clock: VirtualClock, engine: StorageEngine, cacheBytes = 0) {
    const log = new RecordedLog();
    this.clock = clock;
    this.engine = engine;
    this.cache = new RecordCache({ bytes: cacheBytes });
    const { storage, committer } = testStorage({ engine, clock, log });
    this.storage = storage;
    this.committer = committer;
    const parts = {
      storage,
      clock,
      engine,
      log,
      hasher,
      cache: this.cache,
      committer: this.committer,
      space: this.space,
    };
    this.store = new RecordStore({ ...parts, versions: noVersions() });
    this.pages = new PageStore({ ...parts, store: this.store });
    this.pages.onDamaged = (_, { name }) => this.damaged.push(name);
    const scheduler = new Scheduler(clock, () => (this.isBusy ? 100 * clock.monotonicMs() : 0));
    this.sweeper = new PageSweeper({ ...parts, scheduler, store: this.store, pages: this.pages });
    this.#listing = new PageListing({ ...parts, scheduler, pages: this.pages });
  }

  /** Stores the missing pages and then the record, as a replica does. */
  write(tree: Tree): Tree {
    const { key, root } = tree;
    for (const page of tree.pages) if (!this.pages.has(key, page.name)) this.pages.put(key, page);
    const record = encodeRecord({ time: 1, node: 2, tombstone: false, expiryMs: 0, value: root }, key.hashLo);
    flagAsCollection(wholeOf(record), true);
    sealRecord(record, key.hashLo);
    this.store.put(key.hashHi, key.hashLo, key.bytes, 0, key.length, wholeOf(record));
    this.pages.onRecord(key, root);
    return tree;
  }

  remove({ key }: Tree): void {
    this.store.remove(key.hashHi, key.hashLo, key.bytes, 0, key.length);
    this.pages.onRecord(key, undefined);
  }

  finish<T>(promise: Promise<T>): Promise<T> {
    return drive(this.clock, promise);
  }

  commit(): Promise<boolean> {
    return this.finish(this.committer.whenCommitted());
  }

  /** The default is enough for two sweeps of a small tree. */
  async run(ms = 8000): Promise<void> {
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      for (const task of [this.#listing, this.sweeper]) task.onTick(this.clock.monotonicMs());
      await this.clock.advanceAsync(TICK_MS);
    }
  }

  /** Runs until no garbage is left. Nothing may be pinned or held. */
  async sweepAll(): Promise<void> {
    while (this.pages.ledgers.size + this.pages.slots.unlistedCount > 0) {
      await this.commit();
      await this.run(1000);
    }
  }

  /** Compares the pages in the engine with those of the trees. */
  async compare(...trees: Pick<Tree, 'pages'>[]): Promise<typeof EXACT> {
    await this.commit();
    const iterator = this.engine.iterate(pageRange());
    const entries = await this.finish(iterator.next(1e6));
    await iterator.close();
    const missing = new Set(trees.flatMap(({ pages }) => pages.map(({ name }) => name)));
    const leaked = entries.filter(([key]) => !missing.delete(parsePageKey(key)!.name));
    return { missing: missing.size, leaked: leaked.length };
  }
}

export const EXACT = { missing: 0, leaked: 0 };

/** Runs both the virtual clock and the real event loop, which LevelDB needs. */
async function drive<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  let isDone = false;
  void Promise.allSettled([promise]).then(() => (isDone = true));
  do {
    await clock.advanceAsync(1);
    await new Promise(setImmediate);
  } while (!isDone);
  return promise;
}
