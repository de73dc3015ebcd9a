/**
 * The latest known state of each key of one feed, as a compacted log. Each change gets the next sequence number and
 * replaces the key's previous one. A watcher is only a position in this log, so a slow one holds no memory.
 */
import { RecencyMap } from '../../../base/recency-map.ts';
import type { Value } from '../../../collections/collection.ts';
import { NO_VERSION } from '../../../version/version.ts';
import { ENTRY_BYTES } from './limits.ts';

export class Entry {
  /** One character per byte. */
  readonly key: string;
  /** The sequence number of the latest change; 0 once the entry is removed. */
  seq = 0;
  /** The version to report. */
  version = NO_VERSION;
  /** The highest version that was read. It differs from {@link version} if the key's tombstone was collected. */
  highest = NO_VERSION;
  expiryMs = 0;
  /** An empty value of the key's type; undefined if the key is absent. */
  outline: Value | undefined;
  /** Set while the value is cached. */
  value: Value | undefined;
  valueBytes = 0;
  /** The position in `Expiries`, or −1. */
  heapIndex = -1;

  constructor(key: string) {
    this.key = key;
  }
}

export interface Position {
  readonly seq: number;
  readonly entry: Entry;
}

/** Entries in ascending order of a sequence number. Obsolete positions are skipped, and removed in bulk. */
export class Order {
  #positions: Position[] = [];
  readonly #isCurrent: (position: Position) => boolean;

  constructor(isCurrent: (position: Position) => boolean) {
    this.#isCurrent = isCurrent;
  }

  append(entry: Entry): void {
    this.#positions.push({ seq: entry.seq, entry });
  }

  /** @param entries how many positions are current. */
  compact(entries: number): void {
    if (this.#positions.length > 2 * entries + 8) this.#positions = this.#positions.filter(this.#isCurrent);
  }

  /** The first current position above `seq`. */
  after(seq: number): Position | undefined {
    const positions = this.#positions;
    let [low, high] = [0, positions.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (positions[middle]!.seq <= seq) low = middle + 1;
      else high = middle;
    }
    while (low < positions.length && !this.#isCurrent(positions[low]!)) low++;
    return positions[low];
  }
}

export class StateLog {
  /** A change moves an entry to the end. */
  readonly byChange = new Order(({ seq, entry }) => entry.seq === seq);
  /** An entry keeps its position, so a listing in this order ends however often the keys change. */
  readonly byCreation = new Order(({ entry }) => entry.seq !== 0);
  lastSeq = 0;
  /** A watcher below this position cannot continue, and must be reset. */
  firstSeq = 0;
  /** The estimated memory of the entries, without their values. */
  bytes = 0;
  readonly #entries = new Map<string, Entry>();
  readonly #deleted = new RecencyMap<string, Entry>();

  get(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  entries(): Iterable<Entry> {
    return this.#entries.values();
  }

  /** Publishes the state of a new or changed entry. */
  append(entry: Entry): void {
    const isNew = entry.seq === 0;
    entry.seq = ++this.lastSeq;
    if (isNew) {
      this.#entries.set(entry.key, entry);
      this.bytes += entry.key.length + ENTRY_BYTES;
      this.byCreation.append(entry);
    }
    this.byChange.append(entry);
    if (entry.outline === undefined) this.#deleted.set(entry.key, entry);
    else this.#deleted.delete(entry.key);
    this.byChange.compact(this.#entries.size);
  }

  /** Resets every watcher. */
  invalidate(): void {
    this.firstSeq = ++this.lastSeq;
  }

  /** Removes the deleted keys up to a position that all watchers have reached, and the oldest beyond `countMax`. */
  trim(reachedSeq: number, countMax: number): void {
    for (let oldest = this.#deleted.oldest; oldest !== undefined; oldest = oldest.newer) {
      const entry = oldest.value;
      if (entry.seq > reachedSeq && this.#deleted.size <= countMax) break;
      this.firstSeq = Math.max(this.firstSeq, entry.seq);
      entry.seq = 0;
      this.#deleted.delete(entry.key);
      this.#entries.delete(entry.key);
      this.bytes -= entry.key.length + ENTRY_BYTES;
    }
    this.byChange.compact(this.#entries.size);
    this.byCreation.compact(this.#entries.size);
  }
}
