/**
 * Decides whether this replica's replies count towards a quorum. Reads, writes, promises, scans and recovery reports all ask here.
 * A replica starts without a vote. See `src/docs/repair.md`.
 */
import { ALL_SLOTS, type Slot, slotOf } from '../../ring/slot.js';
import type { Commits } from '../../storage/commit/group-committer.js';
import type { KeyPromises } from './acceptor/key-promises.js';
import { NonVotingSlots } from './non-voting-slots.js';

/**
 * `granted`, or the first reason against it:
 *
 * - `failed`: the storage has failed.
 * - `unconfirmed`: the node has just started, and a peer may yet show that its data directory is an old copy.
 * - `behind`: the node was excused, and may hold values whose tombstones are gone.
 * - `incoming`: the replica is taking the slot over from its previous owners.
 * - `lost`: it is recovering the slot after a loss.
 * - `inherited`: it has taken over an outstanding promise for the key, which only an atomic operation can resolve.
 */
export type Vote = 'granted' | 'failed' | 'unconfirmed' | 'behind' | 'incoming' | 'lost' | 'inherited';

export class Votes {
  /** Maintained by `recovery/recovering-slots.ts`. */
  readonly unsynced = new NonVotingSlots();
  /** Maintained by `moving/slot-intake.ts`. */
  readonly incoming = new NonVotingSlots();
  /** Maintained by `absence/member-return.ts`. */
  readonly behind = new NonVotingSlots();
  /** The slots whose recovery or resync has met an unreadable record. */
  readonly #damaged = new Set<Slot>();
  #isConfirmed = false;
  readonly #committer: Pick<Commits, 'isFailed'>;
  readonly #promises: KeyPromises;

  constructor(committer: Pick<Commits, 'isFailed'>, promises: KeyPromises) {
    this.#committer = committer;
    this.#promises = promises;
  }

  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** The stored grants are loaded, and every reachable witness has been heard. */
  confirm(): void {
    this.#isConfirmed = true;
  }

  onSlot(slot: number): Vote {
    if (this.#committer.isFailed) return 'failed';
    if (!this.#isConfirmed) return 'unconfirmed';
    if (this.behind.has(slot)) return 'behind';
    if (this.incoming.has(slot)) return 'incoming';
    return this.unsynced.has(slot) ? 'lost' : 'granted';
  }

  onKey(hashHi: number, hashLo: number): Vote {
    const vote = this.onSlot(slotOf(hashHi));
    return vote === 'granted' && this.#promises.isNonVotingKey(hashHi, hashLo) ? 'inherited' : vote;
  }

  /** Whether the replica still has all that it has accepted in the slot. It need not vote there yet. */
  isIntact(slot: number): boolean {
    return this.#isConfirmed && !this.unsynced.has(slot);
  }

  /** Whether the slot is lost or behind. */
  isSyncing(slot: number): boolean {
    return this.unsynced.has(slot) || this.behind.has(slot);
  }

  get syncingCount(): number {
    return this.unsynced.count + this.behind.slots().filter((slot) => !this.unsynced.has(slot)).length;
  }

  /** Whether a slot is lost or behind that no unreadable record holds up. A damaged one may wait for an operator. */
  get isSyncingUndamagedSlots(): boolean {
    return [this.unsynced, this.behind].some(
      (slots) => slots.count > 0 && slots.slots().some((slot) => !this.#damaged.has(slot)),
    );
  }

  /** A recovery or resync has tried to copy slots, and has found unreadable records in these. */
  onCopied(unreadable: Readonly<Record<'here' | 'onPeer', Iterable<Slot>>>): void {
    for (const slot of this.#damaged) if (!this.isSyncing(slot)) this.#damaged.delete(slot);
    for (const slot of [...unreadable.here, ...unreadable.onPeer]) this.#damaged.add(slot);
  }

  /** The slots with any key on which the replica cannot vote now. */
  nonVotingSlots(): Slot[] {
    const inherited = this.#promises.slotsWithNonVotingKeys;
    const isWhole = this.unsynced.count + this.incoming.count + this.behind.count + inherited.size === 0;
    if (isWhole && this.onSlot(0) === 'granted') return [];
    return ALL_SLOTS.filter((slot) => this.onSlot(slot) !== 'granted' || inherited.has(slot));
  }
}
