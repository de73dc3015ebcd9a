/**
 * A replica's in-memory index of its keys, sorted within each slot, which exists while any prefix is watched (`src/docs/watch.md`). It is a
 * cache: dropping a slot is always safe, and only makes the next listing scan that slot.
 */
import { latin1Bytes } from '../../base/bytes.js';
import type { Clock } from '../../ports/clock.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import { slotOfEngineKey } from '../../storage/keyspace.js';
import type { KeyObserver, RecordStore } from '../../storage/record-store.js';
import { indexKey, indexPrefix } from './index-key.js';
import type { Notifier } from './notifier.js';
import { COVERED, PrefixSet } from './prefix-set.js';
import { packedBytes, SortedKeys } from './sorted-keys.js';

/** The limit on the keys' memory. Each slot has an equal share, which must be well within the capacity of {@link SortedKeys}. */
const BYTES_MAX = 128 * 1024 * 1024;
/** A build fills at most this much of a slot's share, so that only substantial growth causes another build. */
const BUILD_FILL = 0.75;
/** The most snapshots of the watched prefixes that slots may refer to. */
const SNAPSHOTS_MAX = 16;
/** The index outlives the last subscription to a prefix by this long, so that it survives reconnects. */
const IDLE_MS_MAX = 60_000;

/** The keys that match a watched prefix for at least `depth` characters. */
interface Scope {
  readonly watched: PrefixSet;
  readonly depth: number;
}

interface SlotIndex {
  /** Every key in the scope that has a record, and possibly some that have none. */
  readonly keys: SortedKeys;
  /** Undefined for all keys. */
  readonly scope: Scope | undefined;
}

export interface IndexBuild {
  /** @param keys those of all records in the slot that were queued before the build began, and still exist. */
  addSlot(slot: Slot, keys: readonly string[]): void;
  close(): void;
}

export interface PrefixIndexOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly store: Pick<RecordStore, 'keyObserver'>;
  readonly notifier: Pick<Notifier, 'hasPrefixes' | 'prefixes'>;
  /** Lowers the limit on the keys' memory. */
  readonly bytesMax?: number | undefined;
}

export class PrefixIndex implements KeyObserver {
  readonly #options: PrefixIndexOptions;
  readonly #slotBytesMax: number;
  readonly #slots = new Map<number, SlotIndex>();
  /** For each open build, the keys that have been put since it began, by slot. */
  readonly #journals = new Set<Map<number, string[]>>();
  #snapshot: PrefixSet | undefined;
  #usedAtMs = 0;

  constructor(options: PrefixIndexOptions) {
    this.#options = options;
    this.#slotBytesMax = Math.min(options.bytesMax ?? BYTES_MAX, BYTES_MAX) / SLOT_COUNT;
  }

  /** The slot's indexed keys, if they include all under the listed prefixes. */
  keysFor(slot: number, listed: PrefixSet): SortedKeys | undefined {
    const index = this.#slots.get(slot);
    const scope = index?.scope;
    return scope === undefined || scope.watched.shortestMatch(listed) >= scope.depth
      ? index?.keys
      : undefined;
  }

  /** Keeps the index for another minute. */
  touch(): void {
    this.#usedAtMs = this.#options.clock.monotonicMs();
  }

  beginBuild(listed: PrefixSet): IndexBuild {
    const journal = new Map<number, string[]>();
    let watched: PrefixSet | undefined;
    const snapshot = () => (watched ??= this.#snapshotWith(listed));
    this.#journals.add(journal);
    this.#options.store.keyObserver = this;
    return {
      addSlot: (slot, keys) => {
        if (!this.#journals.has(journal)) return;
        const all = journal.has(slot) ? [...new Set([...keys, ...journal.get(slot)!])] : keys;
        const index = widestIndex(all, this.#slotBytesMax * BUILD_FILL, snapshot);
        if (index !== undefined) this.#slots.set(slot, index);
        // The prefix that does not fit may be gone by the next build.
        else this.#snapshot = undefined;
      },
      close: () => void this.#journals.delete(journal),
    };
  }

  onPut(engineKey: Uint8Array): void {
    const key = indexKey(engineKey);
    if (key === undefined) return;
    const slot = slotOfEngineKey(engineKey);
    for (const journal of this.#journals) {
      if (journal.has(slot)) journal.get(slot)!.push(key);
      else journal.set(slot, [key]);
    }
    const index = this.#slots.get(slot);
    if (index === undefined) return;
    const { keys, scope } = index;
    if (scope === undefined || scope.watched.matchLength(key) >= scope.depth) keys.add(key);
    if (keys.bytes > this.#slotBytesMax) this.#slots.delete(slot);
  }

  onRemove(engineKey: Uint8Array): void {
    const key = indexKey(engineKey);
    if (key !== undefined) this.#slots.get(slotOfEngineKey(engineKey))?.keys.delete(key);
  }

  onStorageFailed(): void {
    this.#drop();
  }

  onTick(nowMs: number): void {
    const { store, notifier } = this.#options;
    if (store.keyObserver !== this) return;
    if (notifier.hasPrefixes) this.#usedAtMs = nowMs;
    else if (nowMs - this.#usedAtMs > IDLE_MS_MAX) this.#drop();
  }

  /** Also voids the open builds. */
  #drop(): void {
    this.#slots.clear();
    this.#journals.clear();
    this.#snapshot = undefined;
    this.#options.store.keyObserver = undefined;
  }

  /** The prefixes of all members, so that one scan also serves the listings that are still waiting. */
  #snapshotWith(listed: PrefixSet): PrefixSet {
    if (this.#snapshot?.shortestMatch(listed) === COVERED) return this.#snapshot;
    this.#limitSnapshots();
    const subscribed = this.#options.notifier.prefixes().map((text) => indexPrefix(latin1Bytes(text)));
    this.#snapshot = new PrefixSet([...listed.texts, ...subscribed]);
    return this.#snapshot;
  }

  /** Makes room for another snapshot, by dropping the slots of the least used ones. */
  #limitSnapshots(): void {
    const users = new Map<PrefixSet, number[]>();
    for (const [slot, { scope }] of this.#slots) {
      if (scope === undefined) continue;
      if (!users.has(scope.watched)) users.set(scope.watched, []);
      users.get(scope.watched)!.push(slot);
    }
    const byUse = [...users.values()].sort((a, b) => b.length - a.length);
    for (const slot of byUse.slice(SNAPSHOTS_MAX - 1).flat()) this.#slots.delete(slot);
  }
}

/** Indexes all keys if they fit, and otherwise those nearest to the watched prefixes. Undefined if the watched keys alone do not fit. */
function widestIndex(
  keys: readonly string[],
  bytesMax: number,
  snapshot: () => PrefixSet,
): SlotIndex | undefined {
  let bytes = keys.reduce((sum, key) => sum + packedBytes(key), 0);
  if (bytes <= bytesMax) return { keys: new SortedKeys(keys), scope: undefined };
  const watched = snapshot();
  const matches = keys.map((key) => watched.matchLength(key));
  const bytesByMatch = new Map<number, number>();
  for (const [i, match] of matches.entries())
    if (match !== COVERED) bytesByMatch.set(match, (bytesByMatch.get(match) ?? 0) + packedBytes(keys[i]!));
  for (const [match, omittedBytes] of [...bytesByMatch].sort(([a], [b]) => a - b)) {
    bytes -= omittedBytes;
    if (bytes > bytesMax) continue;
    const depth = match + 1;
    return { keys: new SortedKeys(keys.filter((_, i) => matches[i]! >= depth)), scope: { watched, depth } };
  }
  return undefined;
}
