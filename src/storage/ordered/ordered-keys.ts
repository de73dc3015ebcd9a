/**
 * A node's keys in order (`src/docs/listing.md`). This class decides whether the stored index can be trusted, and reports
 * the changes of records to it. `index-task.ts` does the background work.
 *
 * States: off (until the node is a member) → building → complete, and back to building after a loss.
 */
import { assert, messageOf } from '../../base/errors.ts';
import type { KeyRange } from '../../base/key-range.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import type { Log } from '../../ports/log.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { ORDERED_HEAD_KEY, ORDERED_RANGE, slotRange } from '../keyspace.ts';
import type { Opening, Storage } from '../storage.ts';
import type { KeyState } from './changes.ts';
import { leafAt } from './fences.ts';
import { IndexBuild } from './index-build.ts';
import { type IndexPage, RangeRead, type ReadOptions } from './range-read.ts';
import { StoredIndex } from './stored-index.ts';
import { type IndexStorage, isRangeEmpty, UnreadableIndex } from './stored-values.ts';

export interface OrderedKeysOptions extends Omit<IndexStorage, 'committer'> {
  readonly storage: Storage;
  readonly log: Log;
}

export class OrderedKeys {
  /** The index that follows the records. Undefined until a build has deleted the previous one. */
  index: StoredIndex | undefined;
  build: IndexBuild | undefined;
  /** Called when a build or a rewrite pass is due. */
  onWork: () => void = () => {};
  readonly #options: OrderedKeysOptions & IndexStorage;
  #isEnabled = false;
  /** The store has neither keys nor the remains of an index, so it needs no build. */
  #isBlank = false;
  /** The engine may still have the head of a discarded index, because its deletion can fail. */
  #isDiscarded = false;
  /** Entries to delete with the index. A build finds the others with an iterator, which skips those whose key is corrupt. */
  #unreadable: readonly Uint8Array[] = [];
  #builds = 0;

  constructor(options: OrderedKeysOptions) {
    this.#options = { ...options, committer: options.storage.mirror(this) };
  }

  /** False while it is off, during a build, and while storage has failed. */
  isComplete(): boolean {
    return this.isReadable() && this.build === undefined;
  }

  /** Whether the index has all keys, except in {@link incompleteSlots}. */
  isReadable(): boolean {
    return this.index !== undefined && this.build?.hasReadAll !== false && !this.#options.storage.isFailed;
  }

  /** The slots of which {@link read} may omit keys. No peer may be left to repair them, so the others do not wait. */
  incompleteSlots(): Slot[] {
    return [...(this.build?.incompleteSlots ?? [])];
  }

  /**
   * Lists positions in the direction of the read, including queued changes. Its work is bounded, so a short or empty page
   * need not be the last.
   * @param ranges ascending and disjoint.
   * @returns undefined unless {@link isReadable}, or if the index was just found corrupt.
   */
  read(ranges: readonly KeyRange[], options: ReadOptions): IndexPage | undefined {
    if (!this.isReadable()) return undefined;
    try {
      return new RangeRead(this.index!.leaves, ranges, options).run();
    } catch (error) {
      this.onError(error);
      return undefined;
    }
  }

  /** Keeps the same {@link read} from waiting for the disk. @returns undefined if it would not. */
  preload(ranges: readonly KeyRange[], options: ReadOptions): Promise<void> | undefined {
    if (!this.#options.engine.isCold || !this.isReadable()) return undefined;
    const { leaves } = this.index!;
    return leaves.preload(new RangeRead(leaves, ranges, options).predictLeaves());
  }

  /**
   * Divides the ranges at the leaves' fences, and picks one part without reading it.
   * @param place from 0 for the first part, to below 1.
   * @returns the part, and the number of all parts; undefined unless {@link isReadable}.
   */
  leafAt(ranges: readonly KeyRange[], place: number): { range: KeyRange; leaves: number } | undefined {
    return this.isReadable() ? leafAt(this.index!.leaves.all, ranges, place) : undefined;
  }

  /** The state of a key has changed. Its record or removal must be the last operation that was queued. */
  onChange(key: KeyRef, state: KeyState): void {
    if (isSystemKey(key.bytes, key.start, key.length)) return;
    this.#isBlank = false;
    const { index } = this;
    if (index === undefined) return;
    this.build?.onChange(key);
    try {
      index.record(key, state);
      if (index.isPassDue()) this.onWork();
    } catch (error) {
      this.onError(error);
    }
  }

  /** A loss may include records or parts of the index. It is noted at once, because the next attempt to reopen may not report it again. */
  async load({ hasLoss }: Opening): Promise<void> {
    const { engine, log } = this.#options;
    assert(this.index === undefined, 'an index is loaded in place of none');
    this.#isDiscarded ||= hasLoss;
    if (this.#isDiscarded) return;
    try {
      this.index = await StoredIndex.load(this.#options);
      this.#isBlank =
        this.index === undefined &&
        (await isRangeEmpty(engine, { from: slotRange().from, to: ORDERED_RANGE.to }));
    } catch (error) {
      log.warn(UNREADABLE, { error: messageOf(error) });
      if (error instanceof UnreadableIndex) this.#unreadable = error.keys;
      this.#isDiscarded = true;
    }
  }

  resume({ hasLoss }: Opening): void {
    if (this.#isDiscarded || hasLoss) this.#discard();
    else this.#ensureIndex();
  }

  forgetMemory(): void {
    this.index = undefined;
    this.build = undefined;
    this.#isBlank = false;
  }

  /** Call it only once the feature level guard is durable, because an older release would write past the index. */
  enable(): void {
    this.#isEnabled = true;
    this.#ensureIndex();
  }

  /** Call it before the feature level guard is removed. */
  disable(): void {
    this.#isEnabled = false;
    this.#discard();
  }

  /** Discards an unreadable index, and rethrows any other error. */
  onError(error: unknown): void {
    if (!(error instanceof UnreadableIndex)) throw error;
    this.#options.log.warn(UNREADABLE, { error: error.message });
    this.#unreadable = error.keys;
    this.#discard();
  }

  /** Starts an empty index. The engine must hold nothing of an earlier one. */
  beginIndex(): StoredIndex {
    assert(this.index === undefined, 'a node has one ordered index');
    this.#isDiscarded = false;
    this.index = StoredIndex.create(this.#options);
    return this.index;
  }

  /** Every key is in a leaf or in the journal. */
  completeIndex(): void {
    this.index!.markComplete();
    this.build = undefined;
  }

  status(): NodeStatus['storage']['orderedKeys'] {
    const { index, build } = this;
    return {
      state: this.isComplete() ? 'complete' : this.#isEnabled ? 'building' : 'off',
      percent: build === undefined ? null : Math.floor((100 * build.slotsRead) / SLOT_COUNT),
      builds: this.#builds,
      memoryBytes: index?.leaves.memoryBytes() ?? 0,
    };
  }

  #discard(): void {
    this.#isDiscarded = true;
    for (const key of [ORDERED_HEAD_KEY, ...this.#unreadable]) this.#options.committer.delete(key);
    this.#unreadable = [];
    this.index = undefined;
    this.build = undefined;
    this.#ensureIndex();
  }

  #ensureIndex(): void {
    if (!this.#isEnabled || this.#options.storage.isFailed) return;
    if (this.index !== undefined || this.build !== undefined) return;
    if (this.#isBlank) return this.beginIndex().markComplete();
    this.build = new IndexBuild();
    this.#builds++;
    this.onWork();
  }
}

const UNREADABLE = 'the ordered index is unreadable; rebuilding it from the records';
