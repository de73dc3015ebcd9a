/**
 * The owner of a node's storage: its engine, its group committer, and the agreement between its memory and its log.
 *
 *     starting → open → failed ⇄ reopening → open …, and from any state → closed, or closed after failure
 *
 * **A reopen loads and resumes the mirrors with the code of a start.** When a write fails, the queued batches are lost, and the log may lose its tail too. Whatever
 * memory has derived from them may then be wrong. So there are only three ways to write, and each says what a failure does to the writer:
 *
 * | The writer | Gets its right to write from | After a failed write |
 * |---|---|---|
 * | A *mirror*: a copy or summary of the log | {@link Storage.mirror} | The log is right. The mirror forgets its memory, and loads it again. |
 * | *Kept state*, all of which is listed in `kept-state.ts` | {@link Storage.keep} | Memory is right. It is stored again. |
 * | A task | {@link Storage.generation} (`generation.ts`) | Its generation has ended, so it can neither write nor report success. |
 *
 * The rest of the node is not rebuilt. It keeps coordinating requests, and its clients and peers keep their connections and watches.
 * The node opens the engine first and closes it last, because the engine holds the lock of the data directory.
 */
import { equalBytes } from '../base/bytes.ts';
import { assert, messageOf } from '../base/errors.ts';
import type { Log } from '../ports/log.ts';
import type { EngineReader } from '../ports/storage-engine.ts';
import { EngineReopener } from './commit/engine-reopener.ts';
import {
  type Commits,
  type CommitWriter,
  GroupCommitter,
  type GroupCommitterOptions,
  type LostCommits,
  type RecordWriter,
} from './commit/group-committer.ts';
import { Generation } from './generation.ts';
import { KEPT_STATE, type KeptName } from './kept-state.ts';
import { LOSS_KEY, SYNC_KEY } from './keyspace.ts';
import { type Obstacle, OTHER_STORE, obstacleOf } from './reopen-obstacle.ts';

export type StorageState = 'starting' | 'open' | 'failed' | 'reopening' | 'closed' | 'closed after failure';

/** What a start or a reopen has found. */
export interface Opening {
  /** The log may lack writes that were committed, and not only those of a failed batch. */
  readonly hasLoss: boolean;
}

interface MirrorSteps {
  /** Drops what came from the log or from queued writes. Called when a write fails, before its waiters, and before each `load`. */
  forgetMemory(): void;
  /** Reads from the engine that has just been opened. It must not write. */
  load(opening: Opening): Promise<void>;
  /** The storage accepts writes. */
  resume(opening: Opening): void;
}

/** It has at least one of the steps. A mirror that fills itself on demand needs only `forgetMemory`. */
export type Mirror = Partial<MirrorSteps> &
  { [Step in keyof MirrorSteps]: Pick<MirrorSteps, Step> }[keyof MirrorSteps];

export interface StorageOptions extends Omit<GroupCommitterOptions, 'owner' | 'onFailed'> {
  readonly log: Log;
  /** The longest pause between two attempts to reopen. */
  readonly reopenDelayMsMax?: number | undefined;
  /** Stores the evidence of a loss in the reopened engine, before anything is loaded. */
  readonly storeLosses?: (lost: LostCommits | undefined) => Promise<void>;
  /** Stores as a loss what the mirrors could not read from it. A start does that in its `prove`. */
  readonly storeDamage?: () => Promise<void>;
}

export class Storage {
  readonly engine: EngineReader;
  /** Whether other nodes can supply all that this one stores. Only then does it reopen without some of its data files. */
  hasSources: () => Promise<boolean> = async () => false;
  readonly #options: StorageOptions;
  readonly #committer: GroupCommitter;
  readonly #reopener: EngineReopener;
  readonly #mirrors: Mirror[] = [];
  readonly #kept = new Map<KeptName, (opening: Opening) => void>();
  #state: StorageState = 'starting';
  #generation: Generation;
  #hasRecordStore = false;
  /** What the last load has found. */
  #opening: Opening = { hasLoss: false };
  #marker: { readonly key: Uint8Array; readonly value: Uint8Array } | undefined;
  #obstacle: Obstacle | undefined;
  #isWatching = false;
  #closing: Promise<void> | undefined;

  /** @param options its engine must be open. */
  constructor(options: StorageOptions) {
    const { engine, clock, log } = options;
    this.engine = engine;
    this.#options = options;
    this.#committer = new GroupCommitter({
      ...options,
      owner: this,
      onFailed: (error) => this.#onFailed(error),
    });
    this.#generation = this.#newGeneration();
    this.#reopener = new EngineReopener({
      engine,
      clock,
      log,
      delayMsMax: options.reopenDelayMsMax,
      onAttempt: () => this.#enter('reopening', ['failed']),
      checkFiles: () => this.#checkFiles(),
      load: () => this.#reload(),
      onAttemptFailed: () => this.#enter('failed', ['reopening']),
      onReopen: () => this.#onReopen(),
    });
  }

  get state(): StorageState {
    return this.#state;
  }

  /** True from a failed write until the reopen has succeeded. Meanwhile writes are refused, and reads of the engine cannot be trusted. */
  get isFailed(): boolean {
    const state = this.#state;
    return state === 'failed' || state === 'reopening' || state === 'closed after failure';
  }

  /** What keeps a failed storage from reopening, if its files do. */
  get obstacle(): Obstacle | undefined {
    return this.#obstacle;
  }

  /** The progress of the queued writes. It cannot write. */
  get committer(): Commits {
    return this.#committer;
  }

  /** Take it when a task begins. While the storage has failed, it is the one that has ended. */
  get generation(): Generation {
    return this.#generation;
  }

  /** Registers a mirror. One that is built after the start reads its first state itself, and so cannot have a `load`. */
  mirror(mirror: Mirror): CommitWriter {
    assert(mirror.load === undefined || this.#state === 'starting', 'a mirror is loaded by the start too');
    this.#mirrors.push(mirror);
    return this.#committer;
  }

  /** Registers the record store, which is the only writer of records. */
  mirrorRecords(store: Mirror): RecordWriter {
    assert(!this.#hasRecordStore, 'a storage has one record store');
    this.#hasRecordStore = true;
    this.mirror(store);
    return this.#committer;
  }

  /** The simplest mirror: a value that is built anew after each failure, such as the progress of a task. */
  derive<Value>(build: () => Value): { readonly value: Value } {
    const derived = { value: build() };
    this.mirror({
      forgetMemory() {
        derived.value = build();
      },
    });
    return derived;
  }

  /** Registers kept state. @param storeAgain called after each reopen, before the node serves from the storage. */
  keep(name: KeptName, storeAgain: (opening: Opening) => void = () => {}): CommitWriter {
    assert(!this.#kept.has(name), `${name} has one owner`);
    this.#kept.set(name, storeAgain);
    return this.#committer;
  }

  /** Loads the mirrors. @param prove makes a durable write, as the probe of a reopen does. */
  async start<Result>(prove: () => Promise<Result>): Promise<Result> {
    const { generation } = this;
    await generation.guard(this.#load(undefined));
    const result = await generation.guard(prove());
    this.#enter('open', ['starting']);
    // With the run marker, the start stores the losses that it has found since the load.
    this.#inspect(undefined);
    this.#resume();
    return result;
  }

  /** Sets the durable entry that identifies this store. A reopen succeeds only if the engine has it. */
  identifyBy(key: Uint8Array, value: Uint8Array): void {
    this.#marker = { key, value };
  }

  /** Fails the storage if someone has deleted, renamed or replaced one of its files. */
  async watchFiles(): Promise<void> {
    if (this.#isWatching || this.#state !== 'open') return;
    this.#isWatching = true;
    const hasFiles = await this.#options.engine.hasItsFiles();
    this.#isWatching = false;
    // The engine now fails every write, but an idle node would make none.
    if (!hasFiles) this.#committer.put(SYNC_KEY, new Uint8Array(0));
  }

  /** See {@link GroupCommitter.stampBatches}. */
  stampBatches(report: (seq: number) => void): void {
    this.#committer.stampBatches(report);
  }

  /**
   * Commits the queued batches, and refuses further writes.
   * @param putLast called synchronously to queue the final writes, unless the storage has failed.
   */
  close(putLast?: (generation: Generation) => void): Promise<void> {
    if (this.#closing !== undefined) return this.#closing;
    if (!this.isFailed) putLast?.(this.#generation);
    this.#state = this.isFailed ? 'closed after failure' : 'closed';
    this.#closing = Promise.all([this.#reopener.stop(), this.#committer.close()]).then(() => {});
    return this.#closing;
  }

  #enter(state: StorageState, from: readonly StorageState[]): void {
    if (this.#state === 'closed' || this.#state === 'closed after failure') return;
    assert(from.includes(this.#state), `the storage cannot go from ${this.#state} to ${state}`);
    this.#state = state;
  }

  #newGeneration(): Generation {
    const isCurrent = (): boolean => generation === this.#generation && !this.isFailed;
    const generation: Generation = new Generation(this.engine, this.#committer, isCurrent);
    return generation;
  }

  #onFailed(error: Error): void {
    // The batches that a close still commits can fail too.
    if (this.#state === 'closed') this.#state = 'closed after failure';
    else this.#enter('failed', ['starting', 'open']);
    this.#options.log.error('storage failed: writes are refused until it has been reopened', {
      event: 'storage',
      error: messageOf(error),
    });
    this.#forget();
    this.#reopener.start();
  }

  #forget(): void {
    for (const mirror of this.#mirrors) mirror.forgetMemory?.();
  }

  /** It forgets first, because reads of a failed engine can return writes that the reopened one lacks. */
  async #load(lost: LostCommits | undefined): Promise<void> {
    this.#forget();
    this.#inspect(lost);
    for (const mirror of this.#mirrors) await mirror.load?.(this.#opening);
  }

  #resume(): void {
    for (const mirror of this.#mirrors) mirror.resume?.(this.#opening);
  }

  #inspect(lost: LostCommits | undefined): void {
    const { engine } = this;
    const isReported = lost !== undefined || engine.hasDroppedWrites;
    this.#opening = { hasLoss: isReported || engine.getSync(LOSS_KEY) !== undefined };
  }

  async #checkFiles(): Promise<void> {
    const found = await this.#options.engine.findFiles();
    const obstacle = await obstacleOf(found, this.hasSources);
    if (obstacle !== undefined) this.#stayFailed(obstacle);
    // Only the opened store can show whether it has this run's marker.
    if (this.#obstacle !== OTHER_STORE) this.#obstacle = undefined;
    if (found === 'incomplete') this.#options.engine.giveUpFiles();
  }

  #stayFailed(obstacle: Obstacle): never {
    const message = `${obstacle.cause}: ${obstacle.remedy}`;
    if (obstacle !== this.#obstacle) this.#options.log.error(message, { event: 'storage' });
    this.#obstacle = obstacle;
    throw new Error(message);
  }

  async #reload(): Promise<void> {
    if (!this.#isSameStore()) this.#stayFailed(OTHER_STORE);
    this.#obstacle = undefined;
    const lost = this.#committer.lostCommits();
    await this.#options.storeLosses?.(lost);
    await this.#load(lost);
    await this.#options.storeDamage?.();
    this.#inspect(lost);
  }

  /**
   * The mirrors write before the kept state does. One of them may discard what a loss has made wrong, and that must reach the log
   * before the non-voting slots replace the loss marker.
   */
  #onReopen(): void {
    assert(this.#committer.queuedOperations === 0, 'no batch outlives a failure');
    this.#enter('open', ['reopening']);
    this.#generation = this.#newGeneration();
    this.#options.log.info('storage reopened', { event: 'storage' });
    this.#resume();
    for (const name of KEPT_STATE) this.#kept.get(name)?.(this.#opening);
    if (this.#marker !== undefined && this.engine.hasDroppedWrites)
      this.#committer.putDurable(this.#marker.key, this.#marker.value, () => {});
  }

  #isSameStore(): boolean {
    const marker = this.#marker;
    const found = marker === undefined ? undefined : this.engine.getSync(marker.key);
    if (marker === undefined || (found !== undefined && equalBytes(found, marker.value))) return true;
    // The marker may have been in the dropped part of the log. An empty replacement store reports no dropped writes.
    return this.engine.hasDroppedWrites;
  }
}
