/**
 * Stores this node's hints: the keys that it must still send to replicas that were down when the keys were written. A
 * hint names a target and a key but no value. Many writes to one key thus share a hint, and replay sends this node's
 * newest record.
 *
 * Hints are persisted in their own key range (`keyspace.ts`). Memory holds one hash per hint, so hinting a key again
 * costs only a lookup. Of two keys with the same 64-bit hash, only one is hinted. A target is the *identity* of a data
 * directory, not a node name: a node that returns without its data is a different target.
 *
 * At the limit, or during a shortage, a new hint is dropped and counted, and its (target, slot) is persistently marked as
 * unsynced. An anti-entropy exchange of the whole slot then finds the difference.
 *
 * States: created → loaded (stored hints have been read) → unloaded (storage has failed) → loaded …
 */
import { assert } from '../../base/errors.ts';
import { planMemory } from '../../base/memory-plan.ts';
import type { EngineIterator } from '../../ports/storage-engine.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { type Slot, slotOf } from '../../ring/slot.ts';
import type { Work } from '../../scheduling/scheduler.ts';
import type { CommitWriter } from '../commit/group-committer.ts';
import { hintKey, hintPrefix, hintRange, parseHintKey } from '../keyspace.ts';
import type { Space } from '../space/space.ts';
import type { Storage } from '../storage.ts';
import { HintHashes } from './hint-hashes.ts';

/** Limit across all targets. */
export const HINTS_MAX_DEFAULT = 1_000_000;
/** About what a hint takes in `hint-hashes.ts` and in the engine's key index. */
export const HINT_MEMORY_BYTES = 45;
const EMPTY = new Uint8Array(0);

/** Waits between two steps, given the size of the first. */
type Pace = (work: Work) => Promise<void>;

/** A key, with its hash. */
export interface HintedKey {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
  readonly hashHi: number;
  readonly hashLo: number;
}

/** The hints for one target. Only the store modifies them. */
export class HintTarget {
  readonly identity: string;
  /** The engine key prefix of these hints. */
  readonly prefix: Uint8Array;
  readonly hashes = new HintHashes();
  readonly unsynced = new Set<Slot>();
  /** Hints being replayed. The value is true if the key has been written again since the replay began. */
  readonly sending = new Map<string, boolean>();
  /** Counters since the node started. */
  dropped: number;
  replayed: number;

  constructor(identity: string, dropped = 0, replayed = 0) {
    this.identity = identity;
    this.prefix = hintPrefix(identity);
    this.dropped = dropped;
    this.replayed = replayed;
  }

  get hints(): number {
    return this.hashes.count;
  }
}

export interface HintStoreOptions {
  readonly storage: Storage;
  readonly hasher: KeyHasher;
  /** Limit across all targets. Default: {@link HINTS_MAX_DEFAULT}. */
  readonly hintsMax?: number | undefined;
  /** The node's limit, which can lower `hintsMax`. 0 or absent: none. */
  readonly memoryLimitBytes?: number | undefined;
  readonly space?: Pick<Space, 'refusesCopies'>;
}

export class HintStore {
  readonly #storage: Storage;
  readonly #committer: CommitWriter;
  readonly #hasher: KeyHasher;
  readonly #hintsMax: number;
  readonly #space: HintStoreOptions['space'];
  readonly #targets = new Map<string, HintTarget>();
  #count = 0;
  #isLoaded = false;

  constructor(options: HintStoreOptions) {
    this.#storage = options.storage;
    this.#committer = options.storage.mirror({ forgetMemory: () => this.forgetMemory() });
    this.#hasher = options.hasher;
    this.#space = options.space;
    const fitting = Math.floor(planMemory(options.memoryLimitBytes).hintBytes / HINT_MEMORY_BYTES);
    this.#hintsMax = Math.min(options.hintsMax ?? HINTS_MAX_DEFAULT, fitting);
  }

  /** Hints across all targets. */
  get count(): number {
    return this.#count;
  }

  /** Whether the stored hints have been read. Replay waits for this. */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  targets(): IterableIterator<HintTarget> {
    return this.#targets.values();
  }

  find(identity: string): HintTarget | undefined {
    return this.#targets.get(identity);
  }

  /**
   * Records that a target has missed the newest record of a key. Call it before queueing the record, so that the hint
   * reaches the log no later than the record.
   * @returns false if no hint was stored, because storage has failed or there is no room.
   */
  add(identity: string, key: HintedKey): boolean {
    const target = this.#target(identity);
    const { hashHi, hashLo } = key;
    if (target.sending.size > 0) this.#markRewritten(target, hashHi, hashLo);
    if (target.hashes.has(hashHi, hashLo)) return true;
    const slot = slotOf(hashHi);
    if (this.#count >= this.#hintsMax || this.#space?.refusesCopies === true) return this.#drop(target, slot);
    const { bytes, start, length } = key;
    if (this.#committer.put(hintKey(target.prefix, slot, bytes, start, length), EMPTY) === 0) return false;
    this.#remember(target, hashHi, hashLo);
    return true;
  }

  /** Starts replaying a hint. @returns false if the hint no longer exists or is already being replayed. */
  begin(target: HintTarget, hashHi: number, hashLo: number): boolean {
    if (!this.#isCurrent(target) || !target.hashes.has(hashHi, hashLo)) return false;
    const id = hashId(hashHi, hashLo);
    if (target.sending.has(id)) return false;
    target.sending.set(id, false);
    return true;
  }

  /**
   * Finishes the replay that {@link begin} started.
   * @param isDone the target has this record or a newer one in its log, or there was nothing to send. The hint is then
   *   deleted, unless the key was written again in the meantime.
   */
  end(target: HintTarget, key: HintedKey, isDone: boolean): void {
    if (!this.#isCurrent(target)) return;
    const id = hashId(key.hashHi, key.hashLo);
    const wasWritten = target.sending.get(id);
    target.sending.delete(id);
    if (isDone && wasWritten === false) this.#delete(target, key);
  }

  /** Deletes the hints for a key that has expired. If a target holds an older value, anti-entropy replaces that. */
  onExpired(key: HintedKey): void {
    // A load in progress could bring the hash back without its stored hint.
    if (this.#count === 0 || !this.#isLoaded) return;
    for (const target of this.#targets.values()) this.#delete(target, key);
  }

  #delete(target: HintTarget, { hashHi, hashLo, bytes, start, length }: HintedKey): void {
    if (!target.hashes.has(hashHi, hashLo)) return;
    const slot = slotOf(hashHi);
    if (this.#committer.delete(hintKey(target.prefix, slot, bytes, start, length)) === 0) return;
    target.hashes.delete(hashHi, hashLo);
    this.#count--;
  }

  /** Abandons all replays to a target. Unacknowledged hints stay. */
  endSending(target: HintTarget): void {
    target.sending.clear();
  }

  /** Iterates over a target's stored hints in slot and key order. Decode them with {@link parse}. */
  iterate(target: HintTarget): EngineIterator {
    return this.#storage.engine.iterate(hintRange(target.prefix));
  }

  /** The key that a stored hint names, with its hash. Returns undefined for an unsynced-slot marker. */
  parse(engineKey: Uint8Array): HintedKey | undefined {
    const parsed = parseHintKey(engineKey);
    if (parsed === undefined || parsed.key.length === 0) return undefined;
    return this.#hashed(parsed.key);
  }

  /** Marks a slot as needing a full anti-entropy exchange with the target. */
  markUnsynced(target: HintTarget, slot: Slot): void {
    if (target.unsynced.has(slot) || !this.#isCurrent(target)) return;
    if (this.#committer.put(hintKey(target.prefix, slot, EMPTY, 0, 0), EMPTY) !== 0)
      target.unsynced.add(slot);
  }

  clearUnsynced(target: HintTarget, slot: Slot): void {
    if (!target.unsynced.has(slot)) return;
    if (this.#committer.delete(hintKey(target.prefix, slot, EMPTY, 0, 0)) !== 0) target.unsynced.delete(slot);
  }

  /**
   * Reads the stored hints. New hints can be added concurrently.
   * @param isStopped polled between chunks.
   */
  async load(isStopped: () => boolean, pace?: Pace): Promise<void> {
    const { generation } = this.#storage;
    if (generation.hasEnded) return;
    const { isComplete } = await generation.scan(hintRange(), (entries, work) => {
      if (isStopped()) return 'stop';
      for (const [engineKey] of entries) this.#onLoaded(engineKey);
      return entries.length > 0 && pace?.(work);
    });
    this.#isLoaded = isComplete;
  }

  /** Deletes all hints for a target. Its identity may become a new target meanwhile, whose hints stay. */
  async dropTarget(target: HintTarget, isStopped: () => boolean, pace?: Pace): Promise<void> {
    const { generation } = this.#storage;
    this.#count -= target.hints;
    assert(this.#count >= 0, 'the count includes the hints of every target');
    this.#targets.delete(target.identity);
    await generation.scan(hintRange(target.prefix), (entries, work) => {
      if (isStopped()) return 'stop';
      for (const [engineKey] of entries) if (!this.#isInUse(engineKey)) generation.delete(engineKey);
      return entries.length > 0 && pace?.(work);
    });
  }

  /** The hints are loaded again in the background. */
  forgetMemory(): void {
    this.#isLoaded = false;
    this.#count = 0;
    for (const { identity, dropped, replayed } of [...this.#targets.values()]) {
      this.#targets.set(identity, new HintTarget(identity, dropped, replayed));
    }
  }

  #target(identity: string): HintTarget {
    const known = this.#targets.get(identity);
    if (known !== undefined) return known;
    const target = new HintTarget(identity);
    this.#targets.set(identity, target);
    return target;
  }

  #isCurrent(target: HintTarget): boolean {
    return this.#targets.get(target.identity) === target;
  }

  /** Whether a current target has this stored hint or marker. */
  #isInUse(engineKey: Uint8Array): boolean {
    const parsed = parseHintKey(engineKey);
    const target = parsed && this.#targets.get(parsed.identity);
    if (parsed === undefined || target === undefined) return false;
    if (parsed.key.length === 0) return target.unsynced.has(parsed.slot);
    const { hashHi, hashLo } = this.#hashed(parsed.key);
    return target.hashes.has(hashHi, hashLo);
  }

  #remember(target: HintTarget, hashHi: number, hashLo: number): void {
    if (!target.hashes.add(hashHi, hashLo)) return;
    this.#count++;
  }

  #markRewritten(target: HintTarget, hashHi: number, hashLo: number): void {
    const id = hashId(hashHi, hashLo);
    if (target.sending.has(id)) target.sending.set(id, true);
  }

  #drop(target: HintTarget, slot: Slot): boolean {
    target.dropped++;
    this.markUnsynced(target, slot);
    return false;
  }

  #onLoaded(engineKey: Uint8Array): void {
    const parsed = parseHintKey(engineKey);
    if (parsed === undefined) return;
    const target = this.#target(parsed.identity);
    if (parsed.key.length === 0) {
      target.unsynced.add(parsed.slot);
      return;
    }
    const { hashHi, hashLo } = this.#hashed(parsed.key);
    this.#remember(target, hashHi, hashLo);
  }

  #hashed(bytes: Uint8Array): HintedKey {
    const hasher = this.#hasher;
    hasher.hash(bytes);
    return { bytes, start: 0, length: bytes.length, hashHi: hasher.hi, hashLo: hasher.lo };
  }
}

function hashId(hashHi: number, hashLo: number): string {
  return `${hashHi}:${hashLo}`;
}
