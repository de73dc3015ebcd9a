/** Follows the size of one prefix on this node, as `kvcli du` counts it. It lists the keys once, and then sees every change of a record. */
import { type ByteSlice, hasPrefix } from '../../../base/bytes.ts';
import { type KeyRange, prefixRange, storedKeyAt, storedKeysAt } from '../../../base/key-range.ts';
import { messageOrCrash } from '../../../ports/fatal-assertion.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { hashedKey, type KeyRef } from '../../../ring/key-ref.ts';
import { slotOf } from '../../../ring/slot.ts';
import { engineKey, SLOT_BYTES } from '../../../storage/keyspace.ts';
import type { StoredIndex } from '../../../storage/ordered/stored-index.ts';
import { holdsRoot, isTombstone } from '../../../version/record.ts';
import { sizeOf, usageOf, wholeHead } from '../../listing/space/key-sizes.ts';
import { type FootprintParts, indexedBytesOf, readSizes } from './footprints.ts';
import { idOf, SizeSketch } from './size-sketch.ts';

const LISTING = { isReverse: false, tombstones: false, limit: 2048 };
/** For the scheduler, this many listed keys count as one record read. */
const LISTED_PER_READ = 8;

export type MeterParts = FootprintParts & Parts<'orderedKeys' | 'hasher' | 'committer' | 'scheduler' | 'log'>;

export class SizeMeter {
  readonly sketch = new SizeSketch();
  /** Whether the first listing has ended. Before that, the sketch's size is too low. */
  isComplete = false;
  readonly #parts: MeterParts;
  readonly #database: number;
  readonly #prefix: Uint8Array;
  readonly #index: StoredIndex | undefined;
  /** The keys that the listing is reading. A write removes its key, because the read may be older. */
  #reading = new Set<number>();
  #isStopped = false;

  /** @param from the position of the prefix. */
  constructor(parts: MeterParts, from: string) {
    this.#parts = parts;
    this.#database = from.charCodeAt(0);
    this.#prefix = storedKeyAt(from);
    this.#index = parts.orderedKeys.index;
    this.#list(prefixRange(from)).catch((error) => {
      parts.log.debug('measuring a cache failed', { error: messageOrCrash(parts.clock, error) });
      this.stop();
    });
  }

  /** Whenever storage may have lost writes, the node replaces its ordered index. */
  get isValid(): boolean {
    return !this.#isStopped && this.#index === this.#parts.orderedKeys.index;
  }

  stop(): void {
    this.#isStopped = true;
  }

  onChange(key: KeyRef, record: ByteSlice | undefined): void {
    if (key.database !== this.#database || !hasPrefix(key.bytes, this.#prefix, key.start, key.length)) return;
    if (this.#reading.size > 0) this.#reading.delete(idOf(key));
    this.sketch.delete(key);
    if (record === undefined) return;
    const { bytes, start, length } = record;
    if (isTombstone(bytes, start)) return;
    if (!holdsRoot(bytes, start) && !this.sketch.takes(key, SLOT_BYTES + key.length + length)) return;
    const head = wholeHead(engineKey(slotOf(key.hashHi), key.key()), bytes.subarray(start, start + length));
    const size = sizeOf(head, this.#parts.clock.wallMs());
    if (size !== undefined) this.sketch.set(key, usageOf(size), size.expiryMs);
  }

  async #list({ from, to }: KeyRange): Promise<void> {
    const parts = this.#parts;
    await parts.committer.whenCommitted();
    while (from < to) {
      if (parts.store.isCold) await parts.orderedKeys.preload([{ from, to }], LISTING);
      const page = this.isValid ? parts.orderedKeys.read([{ from, to }], LISTING) : undefined;
      if (page === undefined) return this.stop();
      const keys = storedKeysAt(page.positions)
        .map((key) => hashedKey(parts.hasher, key))
        .filter((key) => this.sketch.takes(key, indexedBytesOf(parts, key) ?? Infinity));
      this.#reading = new Set(keys.map(idOf));
      await parts.committer.whenCommitted();
      for (const [key, { bytes, expiryMs }] of await readSizes(parts, keys))
        if (this.#reading.has(idOf(key))) this.sketch.set(key, bytes, expiryMs);
      this.#reading.clear();
      from = page.boundary ?? to;
      await parts.scheduler.turn('eviction', { read: keys.length + page.positions.length / LISTED_PER_READ });
    }
    this.isComplete = true;
  }
}
