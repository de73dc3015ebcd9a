/**
 * A replica's in-memory indexes of the keys under watched prefixes (`src/docs/watch.md`). They are a cache: dropping one
 * is always safe, and only makes the next listing scan the store.
 */
import { latin1 } from '../../base/bytes.js';
import type { Clock } from '../../ports/clock.js';
import { SLOT_COUNT } from '../../ring/slot.js';
import { SLOT_BYTES, slotOfEngineKey } from '../../storage/keyspace.js';
import type { KeyObserver, RecordStore } from '../../storage/record-store.js';
import { type Target, TargetIndex } from './target-index.js';

/** The default limit on the memory of all indexes. */
const BYTES_MAX = 64 * 1024 * 1024;
/** Estimated memory, without the bytes of the prefix and the keys. */
const INDEX_BYTES = SLOT_COUNT + 1024;
const SET_BYTES = 200;
const KEY_BYTES = 64;
/** An index outlives its last subscription by this long, so that it survives reconnects. */
const IDLE_MS_MAX = 60_000;

export class PrefixIndex {
  readonly target: Target;
  /** Engine keys by slot, one character per byte. Some may have no record. */
  readonly keys = new Map<number, Set<string>>();
  /** 1 for each slot of which {@link keys} has every key under the prefix. */
  readonly complete = new Uint8Array(SLOT_COUNT);
  bytes: number;
  usedAtMs = 0;

  constructor(text: string) {
    this.target = { text, isPrefix: true };
    this.bytes = INDEX_BYTES + text.length;
  }

  add(engineKey: Uint8Array): void {
    const [slot, id] = [slotOfEngineKey(engineKey), latin1(engineKey)];
    const keys = this.keys.get(slot) ?? new Set();
    if (keys.has(id)) return;
    this.bytes += KEY_BYTES + id.length + (keys.size === 0 ? SET_BYTES : 0);
    this.keys.set(slot, keys.add(id));
  }

  delete(engineKey: Uint8Array): void {
    const [slot, id] = [slotOfEngineKey(engineKey), latin1(engineKey)];
    const keys = this.keys.get(slot);
    if (keys?.delete(id) !== true) return;
    this.bytes -= KEY_BYTES + id.length + (keys.size === 0 ? SET_BYTES : 0);
    if (keys.size === 0) this.keys.delete(slot);
  }
}

export interface PrefixIndexesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly store: Pick<RecordStore, 'keyObserver'>;
  readonly isWatched: (prefix: string) => boolean;
  readonly bytesMax?: number;
}

export class PrefixIndexes implements KeyObserver {
  readonly #options: PrefixIndexesOptions;
  readonly #byPrefix = new Map<string, PrefixIndex>();
  readonly #targets = new TargetIndex<PrefixIndex>();

  constructor(options: PrefixIndexesOptions) {
    this.#options = options;
  }

  /** Finds or creates the index of a prefix. A new one follows the store's changes, but has no complete slot. */
  use(prefix: string): PrefixIndex {
    let index = this.#byPrefix.get(prefix);
    if (index === undefined) {
      index = new PrefixIndex(prefix);
      this.#byPrefix.set(prefix, index);
      this.#targets.add(index.target, index);
      this.#options.store.keyObserver = this;
    }
    index.usedAtMs = this.#options.clock.monotonicMs();
    return index;
  }

  onPut(engineKey: Uint8Array): void {
    for (const index of covering(this.#targets, engineKey)) index.add(engineKey);
  }

  onRemove(engineKey: Uint8Array): void {
    for (const index of covering(this.#targets, engineKey)) index.delete(engineKey);
  }

  onStorageFailed(): void {
    for (const index of this.#byPrefix.values()) this.#drop(index);
  }

  /** Drops the idle indexes, and then the largest ones, which save the least, until the rest fit the limit. */
  onTick(nowMs: number): void {
    const { isWatched, bytesMax = BYTES_MAX } = this.#options;
    let bytes = 0;
    for (const index of this.#byPrefix.values()) {
      if (isWatched(index.target.text)) index.usedAtMs = nowMs;
      if (nowMs - index.usedAtMs > IDLE_MS_MAX) this.#drop(index);
      else bytes += index.bytes;
    }
    if (bytes <= bytesMax) return;
    for (const index of [...this.#byPrefix.values()].sort((a, b) => b.bytes - a.bytes)) {
      this.#drop(index);
      bytes -= index.bytes;
      if (bytes <= bytesMax) return;
    }
  }

  /** Leaves the index's content alone, because a run that has already begun may still read it. */
  #drop(index: PrefixIndex): void {
    this.#byPrefix.delete(index.target.text);
    this.#targets.delete(index.target, index);
    if (this.#byPrefix.size === 0) this.#options.store.keyObserver = undefined;
  }
}

/** The indexes to which a record belongs. Valid until the next call. */
export function covering(targets: TargetIndex<PrefixIndex>, engineKey: Uint8Array): readonly PrefixIndex[] {
  return targets.covering(engineKey, SLOT_BYTES, engineKey.length - SLOT_BYTES);
}
