/**
 * Keeps a source that has lost its keys from emptying the target, whose copies may be all that is left. Such a loss shows only as a
 * gap in the source's feed, so the guard hears the feed before each delete, and after each gap counts the copies that would be deleted.
 */
import { formatCount } from '../../../../src/base/quantity.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import { type ChangeFeed, type Changes, idOf, type Store, type StoreKey } from '../store.ts';
import type { Ledger } from './ledger.ts';
import { RunStopped } from './run-stopped.ts';

export interface GuardParts {
  readonly source: Store;
  readonly feed: ChangeFeed;
  readonly ledger: Ledger;
  readonly clock: Clock;
}

/** An application can replace fewer keys than this during any gap. */
const COPIES_MIN = 100;

/** Every method throws RunStopped if the source has lost over half of the copied keys. */
export class LossGuard {
  readonly #parts: GuardParts;
  /** The changes that have been heard, but not yet taken. */
  readonly #keys = new Map<string, StoreKey>();
  #gap: string | undefined;
  #mayOmitGroups = false;
  /** After a failure it stays rejected, so that no later delete passes. */
  #lastBarrier = Promise.resolve();
  #isBarrierQueued = false;

  constructor(parts: GuardParts) {
    this.#parts = parts;
  }

  /** See {@link ChangeFeed.next}. */
  async next(): Promise<Changes> {
    await this.hear();
    const changes = { keys: [...this.#keys.values()], gap: this.#gap, mayOmitGroups: this.#mayOmitGroups };
    this.#keys.clear();
    [this.#gap, this.#mayOmitGroups] = [undefined, false];
    return changes;
  }

  /** Once this resolves, a key that was absent before the call may be deleted. Concurrent calls share a barrier. */
  hear(): Promise<void> {
    if (this.#isBarrierQueued) return this.#lastBarrier;
    this.#isBarrierQueued = true;
    this.#lastBarrier = this.#lastBarrier.then(async () => {
      this.#isBarrierQueued = false;
      const { keys, gap, mayOmitGroups } = await this.#parts.feed.next();
      for (const key of keys) this.#keys.set(idOf(key), key);
      this.#gap ??= gap;
      this.#mayOmitGroups ||= mayOmitGroups;
      if (gap !== undefined) await this.requireKeysKept();
    });
    return this.#lastBarrier;
  }

  async requireKeysKept(): Promise<void> {
    const { source, ledger, clock } = this.#parts;
    const copies = ledger.countCopies(clock.monotonicMs());
    if (copies < COPIES_MIN) return;
    // SWAPDB loses nothing, so a name counts in any database.
    const databases = [...ledger.databases];
    const isCopied = ({ name }: StoreKey) =>
      databases.some((database) => ledger.get({ database, name })?.isOwn);
    let kept = 0;
    for await (const page of source.pages()) {
      kept += page.filter(isCopied).length;
      if (kept >= copies / 2) return;
    }
    // Some may have expired during the scan.
    if (kept >= ledger.countCopies(clock.monotonicMs()) / 2) return;
    throw new RunStopped(
      `${source.name} has lost ${formatCount(copies - kept)} of ${formatCount(copies)} copied keys`,
      {
        advice:
          'the copies were kept; restore the source or use them, or delete them and start again if the loss was intended',
      },
    );
  }
}
