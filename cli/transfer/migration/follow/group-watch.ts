/** Finds the streams whose consumer groups have changed although the feed of one side has not reported them. */
import type { Clock } from '../../../../src/ports/clock.ts';
import type { Copier } from '../copier.ts';
import type { KeyTasks } from '../key-tasks.ts';
import type { ChangeFeed, Changes, StoreKey } from '../store.ts';

/** The streams that have been copied, by key. */
export type Streams = Map<string, { readonly key: StoreKey; readonly groupsDigest: bigint }>;

export interface GroupWatchParts {
  readonly streams: Streams;
  readonly copier: Copier;
  readonly tasks: KeyTasks;
  readonly clock: Clock;
}

const INTERVAL_MS_MIN = 2000;
/** Before the cut-over, the checks take at most this share of the time. */
const TIME_SHARE = 1 / 10;

export class GroupWatch {
  readonly #parts: GroupWatchParts;
  #isSuspect = false;
  #hasCheckedAtCutOver = false;
  #dueMs = 0;

  constructor(parts: GroupWatchParts) {
    this.#parts = parts;
  }

  /** At the cut-over, it checks every stream once, and again whenever a command may have changed one. */
  async changedStreams(feed: ChangeFeed, changes: Changes, isFinal: boolean): Promise<StoreKey[]> {
    const { streams, copier, tasks, clock } = this.#parts;
    const [{ readGroups }, startedMs] = [feed, clock.monotonicMs()];
    this.#isSuspect ||= changes.mayOmitGroups || (isFinal && !this.#hasCheckedAtCutOver);
    if (readGroups === undefined || !this.#isSuspect || (!isFinal && startedMs < this.#dueMs)) return [];
    const changed: StoreKey[] = [];
    for (const { key, groupsDigest } of streams.values())
      await tasks.start(key, async () => {
        const value = await readGroups(key);
        if (value === undefined || (await copier.groupsDigestOf(value)) !== groupsDigest) changed.push(key);
      });
    await tasks.finish();
    [this.#isSuspect, this.#hasCheckedAtCutOver] = [false, isFinal];
    this.#dueMs = startedMs + Math.max(INTERVAL_MS_MIN, (clock.monotonicMs() - startedMs) / TIME_SHARE);
    return changed;
  }
}
