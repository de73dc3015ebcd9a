/**
 * Migrates a LevelDB store to the log engine by copying every entry.
 *
 * Progress is recorded in the new store after each batch, so an interrupted migration resumes at the slot that it had
 * reached. The old store is only read. Unreadable data is skipped and reported, so that the node recovers those slots
 * from the other replicas.
 */
import { definite } from '../../base/errors.ts';
import type { EngineEntry, EngineIterator, EngineRange, StorageEngine } from '../../ports/storage-engine.ts';
import { isSlot, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import {
  after,
  firstBytes,
  hintRange,
  PAGE_SLOTS_KEY,
  pageRange,
  slotOfPageKey,
  slotRange,
  TAKEOVER_KEY,
  TAKEOVER_SOURCE_KEY,
} from '../keyspace.ts';

/** Entries per read. A corrupt partition is read one entry at a time. */
const CHUNK = 1024;
const BATCH_BYTES = 1024 * 1024;

export type SourceIterator = Pick<EngineIterator, 'next' | 'close'>;

/** What a migration needs of the old store. */
export interface MigrationSource {
  getSync(key: Uint8Array): Uint8Array | undefined;
  iterate(range: EngineRange): SourceIterator;
}

/** Of what a migration would copy. */
export interface StoreSize {
  readonly entries: number;
  /** The entries that count against a node's capacity: records including tombstones, and pages. */
  readonly keys: number;
  /** Of all keys and values, uncompressed. */
  readonly bytes: number;
}

export interface MigrationOptions {
  readonly from: MigrationSource;
  readonly to: StorageEngine;
  /** Called after each batch, with the entries copied by this call and the fraction of partitions completed. */
  readonly onProgress?: (entries: number, share: number) => void;
  /** Records that a slot has unreadable data. The copy continues only after that record is durable. */
  readonly onUnreadable: (slot: Slot) => Promise<void>;
}

/** Reads the whole store. */
export async function sizeOf(from: MigrationSource): Promise<StoreSize> {
  const source = new Source(from, new Uint8Array(0), async () => {});
  const size = { entries: 0, keys: 0, bytes: 0 };
  for (let entries = await source.next(); entries.length > 0; entries = await source.next()) {
    size.entries += entries.length;
    for (const [key, value] of entries) {
      if (partOf(key) < HINTS) size.keys++;
      size.bytes += key.length + value.length;
    }
  }
  return size;
}

/** The fingerprint that was passed to {@link beginMigration}, or undefined if no migration has begun. */
export function sourceFingerprint(to: StorageEngine): string | undefined {
  const stored = to.getSync(TAKEOVER_SOURCE_KEY);
  return stored === undefined ? undefined : Buffer.from(stored).toString();
}

/** Durably records a fingerprint of the source. A migration resumes only if its source is unchanged. */
export function beginMigration(to: StorageEngine, fingerprint: string): Promise<void> {
  return write(to, [[TAKEOVER_SOURCE_KEY, Buffer.from(fingerprint)]], true);
}

/** Starts or resumes the copy. When it resolves, everything is durable. */
export async function migrateEngine(options: MigrationOptions): Promise<void> {
  const { from, to, onProgress = () => {} } = options;
  const source = new Source(from, to.getSync(TAKEOVER_KEY) ?? new Uint8Array(0), options.onUnreadable);
  const dataParts = hasPages(from) ? HINTS : PAGES;
  let copied = 0;
  for (;;) {
    const entries = await source.next();
    if (entries.length === 0) break;
    for (const chunk of toBatches(entries)) {
      const end = after(chunk.at(-1)![0]);
      // Fsync the data before recording progress. Otherwise a power loss could drop data and keep the progress key.
      await write(to, chunk, true);
      await write(to, [[TAKEOVER_KEY, end]], false);
      copied += chunk.length;
      onProgress(copied, Math.min(1, partOf(end) / dataParts));
    }
  }
  await write(to, [[TAKEOVER_KEY, hintRange().to]], true);
}

/**
 * Reads the old store one partition at a time: each slot's records, each slot's pages, the hints, and the metadata.
 * A LevelDB iterator continues past an unreadable block, returning older values where it has them, and reports the error only at the end
 * of its range. So each partition gets its own iterator, and an unfinished partition is read again from its start.
 */
class Source {
  readonly #engine: MigrationSource;
  readonly #onUnreadable: (slot: Slot) => Promise<void>;
  #part: number;
  /** The current partition has unreadable data. Reading one entry at a time salvages the entries before it. */
  #isCorrupt = false;
  #iterator: SourceIterator | undefined;

  constructor(engine: MigrationSource, position: Uint8Array, onUnreadable: (slot: Slot) => Promise<void>) {
    this.#engine = engine;
    this.#part = partOf(position);
    this.#onUnreadable = onUnreadable;
  }

  /** The next chunk of entries, which is empty at the end. */
  async next(): Promise<EngineEntry[]> {
    const entries: EngineEntry[] = [];
    while (entries.length < CHUNK && this.#part < PARTS) {
      for (const entry of await this.#read()) entries.push(entry);
    }
    return entries;
  }

  async #read(): Promise<EngineEntry[]> {
    const count = this.#isCorrupt ? 1 : CHUNK;
    try {
      this.#iterator ??= this.#engine.iterate(rangeOf(this.#part));
      const entries = await this.#iterator.next(count);
      if (entries.length < count) await this.#end();
      return entries;
    } catch (error) {
      if (this.#isCorrupt) await this.#end();
      else await this.#onCorruption(error);
      return [];
    }
  }

  async #end(): Promise<void> {
    await this.#closeIterator();
    this.#part++;
    this.#isCorrupt = false;
  }

  async #onCorruption(error: unknown): Promise<void> {
    await this.#closeIterator();
    if (this.#part === METADATA)
      throw definite('STORAGE_FAILED', "the node's metadata is unreadable: replace this node", error);
    // Lost hints need no report, because anti-entropy finds the same differences.
    if (this.#part < HINTS) await this.#onUnreadable((this.#part % SLOT_COUNT) as Slot);
    this.#isCorrupt = true;
  }

  async #closeIterator(): Promise<void> {
    await this.#iterator?.close().catch(() => {});
    this.#iterator = undefined;
  }
}

/** The partitions that follow the slots. */
const PAGES = SLOT_COUNT;
const HINTS = PAGES + SLOT_COUNT;
const METADATA = HINTS + 1;
const PARTS = METADATA + 1;

function hasPages(engine: MigrationSource): boolean {
  try {
    return engine.getSync(PAGE_SLOTS_KEY) !== undefined;
  } catch {
    // The copy reports unreadable metadata.
    return true;
  }
}

function rangeOf(part: number): EngineRange {
  if (isSlot(part)) return slotRange(part);
  if (part < HINTS) return pageRange((part - PAGES) as Slot);
  return part === HINTS ? hintRange() : { from: hintRange().to };
}

function partOf(key: Uint8Array): number {
  const first = firstBytes(key);
  if (isSlot(first)) return first;
  const pageSlot = slotOfPageKey(key);
  if (pageSlot !== undefined) return PAGES + pageSlot;
  return first < firstBytes(hintRange().to) ? HINTS : METADATA;
}

/** Splits entries into batches of about {@link BATCH_BYTES}. */
function* toBatches(entries: readonly EngineEntry[]): Generator<EngineEntry[]> {
  let chunk: EngineEntry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    chunk.push(entry);
    bytes += entry[0].length + entry[1].length;
    if (bytes < BATCH_BYTES) continue;
    yield chunk;
    chunk = [];
    bytes = 0;
  }
  if (chunk.length > 0) yield chunk;
}

function write(to: StorageEngine, entries: readonly EngineEntry[], sync: boolean): Promise<void> {
  const batch = to.batch();
  for (const [key, value] of entries) batch.put(key, value);
  return new Promise((resolve, reject) =>
    batch.write(sync, (error) => (error === undefined ? resolve() : reject(error))),
  );
}
