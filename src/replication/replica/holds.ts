/**
 * The keys that groups hold on this replica, and the requests that wait for them (`src/docs/groups.md`). A hold is *exclusive* if the group
 * may write the key, and otherwise *shared*. Reads wait for an exclusive hold; writes, repairs and prepare requests wait for both kinds.
 *
 * A request has no effect while it waits, so to the protocols of a single key this is a delay in the network. Holds go by the key's hash,
 * because a collision costs only time.
 */
import { assert } from '../../base/errors.ts';
import { FLOAT_ZERO } from '../../base/float-zero.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { KeyEntry, RecentKeys } from '../recent-keys.ts';

const WAITING_BYTES_MAX = 32 * 1024 * 1024;
/** About the memory of a waiting request, without its key and record. */
const REQUEST_BYTES = 512;

export class Hold extends KeyEntry {
  groups = 0;
  isExclusive = false;
  /** The key had an unexpired value when the hold was granted. */
  hadValue = false;
  /** See {@link Holds.letPass}. */
  letsNextPass = false;
  /** The highest number of a group that has taken it. */
  youngest = FLOAT_ZERO;
  /** One for each group that waits for it. */
  wakers: (() => void)[] | undefined;
  /** Oldest first. While there are any, the key gets no further hold, so that they cannot starve. */
  waiting: { readonly bytes: number; readonly deliver: () => void }[] | undefined;
}

export class Holds {
  /** The keys that are held. While there are none, a request need not look its key up. */
  size = 0;
  readonly #holds = new RecentKeys(() => new Hold());
  #waitingBytes = 0;
  /** The groups that are staged, and neither committed nor dropped. */
  readonly #open = new Map<object, PromiseWithResolvers<void> | undefined>();
  /** While set, the replica takes no new group. */
  isPaused = false;
  /** No committed group has a record in a later batch of the log. */
  storedSeq = 0;

  /** @returns undefined if the key is not free. */
  tryTake({ hashHi, hashLo }: KeyRef, isExclusive: boolean, group: number): Hold | undefined {
    const known = this.#holds.get(hashHi, hashLo);
    if (known !== undefined && (isExclusive || known.isExclusive || known.waiting !== undefined))
      return undefined;
    const hold = known ?? this.#holds.add(hashHi, hashLo);
    hold.youngest = known === undefined ? group : Math.max(hold.youngest, group);
    hold.groups++;
    hold.isExclusive = isExclusive;
    this.size = this.#holds.size;
    return hold;
  }

  /**
   * Lets a group wait for a key, if only older groups hold it. A reader does not overtake a waiting writer.
   * @param wake called when the key is free. It must not use the replica.
   * @returns false if the group need not wait, or may not.
   */
  tryWait({ hashHi, hashLo }: KeyRef, isExclusive: boolean, group: number, wake: () => void): boolean {
    const hold = this.#holds.get(hashHi, hashLo);
    if (hold === undefined || hold.youngest >= group) return false;
    if (!isExclusive && !hold.isExclusive && hold.waiting === undefined && hold.wakers === undefined)
      return false;
    hold.wakers ??= [];
    hold.wakers.push(wake);
    return true;
  }

  release(hold: Hold): void {
    assert(hold.groups > 0, 'a hold is released once');
    if (--hold.groups > 0) return;
    hold.isExclusive = false;
    // A reply to the local coordinator can lead to another request, which joins the list.
    if (hold.waiting !== undefined)
      for (const { bytes, deliver } of hold.waiting) {
        this.#waitingBytes -= bytes;
        deliver();
      }
    if (hold.wakers !== undefined) for (const wake of hold.wakers) wake();
    hold.waiting = hold.wakers = undefined;
    hold.letsNextPass = false;
    this.#holds.delete(hold);
    this.size = this.#holds.size;
  }

  isExclusive(hashHi: number, hashLo: number): boolean {
    return this.#holds.get(hashHi, hashLo)?.isExclusive === true;
  }

  /** Whether a group may write the key, and found its value unexpired. No other record is stored meanwhile. */
  hasFoundValue({ hashHi, hashLo }: KeyRef): boolean {
    const hold = this.#holds.get(hashHi, hashLo);
    return hold?.isExclusive === true && hold.hadValue;
  }

  /** Whether a request must {@link wait}. None overtakes an earlier one. */
  delays({ hashHi, hashLo }: KeyRef, kind: 'read' | 'change'): boolean {
    const hold = this.#holds.get(hashHi, hashLo);
    if (hold?.letsNextPass === true) {
      hold.letsNextPass = false;
      return false;
    }
    return hold !== undefined && (kind === 'change' || hold.isExclusive || hold.waiting !== undefined);
  }

  /** Calls `deliver` when the key's holds have ended. @returns false if too much is waiting. */
  wait({ hashHi, hashLo, length }: KeyRef, recordBytes: number, deliver: () => void): boolean {
    if (this.#waitingBytes >= WAITING_BYTES_MAX) return false;
    const hold = this.#holds.get(hashHi, hashLo)!;
    const bytes = REQUEST_BYTES + length + recordBytes;
    this.#waitingBytes += bytes;
    hold.waiting ??= [];
    hold.waiting.push({ bytes, deliver });
    return true;
  }

  /** For a request whose wait has ended, just before it runs again. It then passes {@link delays}, ahead of the others that have waited. */
  letPass({ hashHi, hashLo }: KeyRef): void {
    const hold = this.#holds.get(hashHi, hashLo);
    assert(hold?.groups === 0, 'a request passes only a hold that has ended');
    hold.letsNextPass = true;
  }

  onOpened(group: object): void {
    this.#open.set(group, undefined);
  }

  onSettled(group: object): void {
    this.#open.get(group)?.resolve();
    this.#open.delete(group);
  }

  /**
   * For a reader of many keys. Resolves when each group that is open now has been dropped, or its records are queued. It never waits for
   * the disk, so a reader of the engine must then wait for {@link storedSeq}.
   * @returns undefined if there is none.
   */
  whenSettled(): Promise<unknown> | undefined {
    if (this.#open.size === 0) return undefined;
    return Promise.all(
      Array.from(this.#open, ([group, known]) => {
        const settled = known ?? Promise.withResolvers<void>();
        this.#open.set(group, settled);
        return settled.promise;
      }),
    );
  }
}
