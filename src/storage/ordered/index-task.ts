/**
 * The background work of the ordered index: rewrite passes, and builds. A build deletes the previous index, starts the journal,
 * adds the key of every record, and stores the head after a last pass. After a restart it begins again.
 */

import { definite } from '../../base/errors.ts';
import { isSystemKey } from '../../base/system-keys.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import type { EngineEntry, EngineRange } from '../../ports/storage-engine.ts';
import type { Slot } from '../../ring/slot.ts';
import type { Scheduler, Work } from '../../scheduling/scheduler.ts';
import { isTombstone } from '../../version/record.ts';
import type { ChunksRead } from '../chunks.ts';
import { keyOfEngineKey, ORDERED_RANGE } from '../keyspace.ts';
import type { Space } from '../space/space.ts';
import type { Storage } from '../storage.ts';
import { LIVE, TOMBSTONE } from './changes.ts';
import type { IndexBuild } from './index-build.ts';
import type { OrderedKeys } from './ordered-keys.ts';
import type { StoredIndex } from './stored-index.ts';
import { type IndexStorage, UnreadableIndex } from './stored-values.ts';

/** The delay before a build reads unreadable slots again. They may be repaired in the meantime. */
const RETRY_MS = 5000;
const PASS_STEPS_PER_TURN = 8;
const PASS_BYTES_PER_TURN = 256 * 1024;

export interface IndexTaskOptions extends Pick<IndexStorage, 'clock' | 'engine'> {
  readonly storage: Storage;
  readonly orderedKeys: OrderedKeys;
  readonly scheduler: Scheduler;
  readonly space: Pick<Space, 'shortage'>;
  readonly log: Log;
  /** Checks a record, and starts its repair if it is corrupt. */
  readonly isSound: (engineKey: Uint8Array, record: Uint8Array) => boolean;
}

export class IndexTask {
  readonly #options: IndexTaskOptions;
  #running: Promise<void> | undefined;
  /** What the running work belongs to. It ends when the node has dropped either. */
  #index: StoredIndex | undefined;
  #build: IndexBuild | undefined;
  #retryAtMs = -Infinity;
  #lastProblem: string | undefined;

  constructor(options: IndexTaskOptions) {
    this.#options = options;
    options.orderedKeys.onWork = () => this.onTick();
  }

  onClusterChange(): void {
    this.#options.orderedKeys.enable();
  }

  onTick(): void {
    if (this.#running !== undefined) return;
    const { orderedKeys, storage, scheduler } = this.#options;
    if (storage.generation.hasEnded || scheduler.isStopped) return;
    if (!this.#canBuild() && orderedKeys.index?.isPassDue() !== true) return;
    this.#index = orderedKeys.index;
    this.#build = orderedKeys.build;
    this.#running = this.#run()
      .catch((error) => this.#onError(error))
      .finally(() => {
        this.#running = undefined;
      });
  }

  /** The scheduler must have been stopped. */
  async stop(): Promise<void> {
    await this.#running;
  }

  #canBuild(): boolean {
    const { orderedKeys, space, clock } = this.#options;
    if (orderedKeys.build === undefined || clock.monotonicMs() < this.#retryAtMs) return false;
    // Deleting the previous index frees space.
    return orderedKeys.index === undefined || space.shortage !== 'disk';
  }

  async #run(): Promise<void> {
    await this.#turn({});
    if (this.#index?.isPassDue() === true) await this.#finishPass(this.#index.currentPass());
    while (this.#isCurrent() && this.#canBuild()) await this.#advanceBuild(this.#build!);
  }

  async #advanceBuild(build: IndexBuild): Promise<void> {
    const { orderedKeys, storage, log } = this.#options;
    const { generation } = storage;
    if (this.#index === undefined) {
      log.info('building the ordered index');
      const { nameless } = await this.#forEach(ORDERED_RANGE, ([key]) => generation.delete(key));
      // A journal entry that became readable again would be replayed into the new index.
      this.#requireCurrent();
      generation.removeNameless(nameless);
      this.#index = orderedKeys.beginIndex();
    } else if (!build.hasReadAll || build.incompleteSlots.size > 0) await this.#fillSlots(build, this.#index);
    else {
      await this.#finishPass(this.#index.beginPass());
      this.#requireCurrent();
      orderedKeys.completeIndex();
      log.info('the ordered index is complete');
    }
  }

  async #fillSlots(build: IndexBuild, index: StoredIndex): Promise<void> {
    let incomplete: Slot[] | undefined;
    try {
      const { corruptSlots } = await this.#forEach(build.beginSlots(), ([engineKey, record]) => {
        const key = keyOfEngineKey(engineKey);
        if (isSystemKey(key) || build.hasChanged(key)) return;
        // A corrupt record may have been live.
        index.fill(
          key,
          isTombstone(record, 0) && this.#options.isSound(engineKey, record) ? TOMBSTONE : LIVE,
        );
      });
      incomplete = [...corruptSlots] as Slot[];
    } finally {
      build.endSlots(incomplete);
    }
    if (incomplete.length > 0 && build.hasReadAll)
      throw definite('STORAGE_FAILED', 'a stored key is unreadable');
  }

  /** Reads a snapshot that includes all that is queued now. @returns what it has skipped, because the keys are unreadable. */
  #forEach(range: EngineRange, onEntry: (entry: EngineEntry) => void): Promise<ChunksRead> {
    return this.#options.storage.generation.scan({ ...range, isUnordered: true }, async (entries, work) => {
      this.#requireCurrent();
      for (const entry of entries) onEntry(entry);
      await this.#turn(work);
      if (this.#index?.isPassDue() === true) await this.#finishPass(this.#index.currentPass());
    });
  }

  async #finishPass(isRunning: () => boolean): Promise<void> {
    const index = this.#index!;
    const { leaves, journal } = index;
    while (isRunning()) {
      if (this.#options.engine.isCold) await index.preloadPass(PASS_STEPS_PER_TURN);
      this.#requireCurrent();
      const [startBytes, first] = [leaves.workBytes, journal.first];
      const hasRoom = () => leaves.workBytes - startBytes < PASS_BYTES_PER_TURN;
      for (let steps = 0; steps < PASS_STEPS_PER_TURN && hasRoom() && isRunning(); steps++) index.stepPass();
      // Deleting a journal entry costs about as much as reading a record.
      await this.#turn({ read: journal.first - first, bytes: leaves.workBytes - startBytes });
      // Rewritten leaves stay in memory until they commit.
      await this.#committed();
    }
  }

  #turn(work: Work): Promise<void> {
    return this.#options.scheduler.turn('index', work);
  }

  async #committed(): Promise<void> {
    await this.#options.storage.generation.committed();
    this.#requireCurrent();
  }

  #isCurrent(): boolean {
    const { index, build } = this.#options.orderedKeys;
    return index === this.#index && build === this.#build;
  }

  /** Must precede every write, with no `await` in between. */
  #requireCurrent(): void {
    if (!this.#isCurrent()) throw definite('CLOSED', 'the index has been discarded');
  }

  #onError(error: unknown): void {
    const { orderedKeys, scheduler, clock, log } = this.#options;
    if (!this.#isCurrent() || scheduler.isStopped) return;
    if (error instanceof UnreadableIndex) return orderedKeys.onError(error);
    const problem = messageOrCrash(clock, error);
    if (problem !== this.#lastProblem) log.warn('cannot build the ordered index yet; retrying', { problem });
    this.#lastProblem = problem;
    this.#retryAtMs = clock.monotonicMs() + RETRY_MS;
  }
}
