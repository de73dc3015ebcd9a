/**
 * The voting gate. It decides whether this replica's replies count towards a quorum: reads, writes, promises, scans and recovery reports
 * all ask here. A replica starts without a vote. See `src/docs/repair.md`.
 *
 * A recovery, a catch-up and a resync each *withhold* some slots while they copy them, and the copy may store a record below a promise of
 * this replica. The proposal may exist only on a replica that is down, and would replace that record without having seen it. So whenever
 * the gate grants a slot, it withholds the keys with an outstanding promise, until an atomic operation has rewritten them.
 *
 * A start or a reopen of the storage does the same for all slots, unless the log has the *full-vote marker*. The gate deletes that marker
 * before a copy can begin, and stores it again only while it withholds nothing. `test/model/voting-gate.ts` checks these rules.
 */
import { FULL_VOTE_LEVEL } from '../../membership/config/feature-level.ts';
import { ALL_SLOTS, type Slot, slotOf } from '../../ring/slot.ts';
import type { CommitWriter } from '../../storage/commit/group-committer.ts';
import { FULL_VOTE_KEY } from '../../storage/keyspace.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import type { Storage } from '../../storage/storage.ts';
import type { AcceptedBound } from './accepted-bound.ts';
import type { KeyPromises } from './acceptor/key-promises.ts';
import { NonVotingSlots, type ReadonlySlots } from './non-voting-slots.ts';

/**
 * `granted`, or the first reason against it:
 *
 * - `failed`: the storage has failed.
 * - `unconfirmed`: the node has just started, and a peer may yet show that its data directory is an old copy.
 * - `behind`: the node was excused, and may hold values whose tombstones are gone.
 * - `incoming`: the replica is taking the slot over from its previous owners.
 * - `lost`: it is recovering the slot after a loss.
 * - `inherited`: the key has an outstanding promise from before the replica began voting, which only an atomic operation can resolve.
 */
export type Vote = 'granted' | 'failed' | 'unconfirmed' | 'behind' | 'incoming' | 'lost' | 'inherited';

/** The reasons for which whole slots are withheld. Each has one owner: `member-return.ts`, `slot-intake.ts` and `recovering-slots.ts`. */
export type Withheld = Extract<Vote, 'behind' | 'incoming' | 'lost'>;

export interface VotesOptions {
  readonly storage: Storage;
  readonly promises: KeyPromises;
  readonly accepted: Pick<AcceptedBound, 'time'>;
}

/** Not empty, because an unreadable entry reads as empty. */
const MARKER = Uint8Array.of(1);

export class Votes {
  readonly #withheld: Readonly<Record<Withheld, NonVotingSlots>> = {
    behind: new NonVotingSlots(),
    incoming: new NonVotingSlots(),
    lost: new NonVotingSlots(),
  };
  readonly behind: ReadonlySlots = this.#withheld.behind;
  readonly incoming: ReadonlySlots = this.#withheld.incoming;
  readonly unsynced: ReadonlySlots = this.#withheld.lost;
  /** The slots whose recovery or resync has met an unreadable record. */
  readonly #damaged = new Set<Slot>();
  #isConfirmed = false;
  /** The log has the full-vote marker, or will have it after the queued writes. */
  #hasMarker = false;
  readonly #options: VotesOptions;
  readonly #committer: CommitWriter;
  readonly #promises: KeyPromises;

  /** The stored promises must be loaded. */
  constructor(options: VotesOptions) {
    this.#options = options;
    this.#promises = options.promises;
    this.#committer = options.storage.mirror(this);
    this.resume();
  }

  resume(): void {
    this.#hasMarker = readMetadata(this.#options.storage.engine, FULL_VOTE_KEY)?.length === MARKER.length;
    if (!this.#hasMarker) this.#beginVoting(this.#promises.slotsWithOutstanding());
    else if (this.#withholdsSlots) this.#deleteMarker();
  }

  withhold(reason: Withheld, slots: readonly number[]): void {
    if (slots.length > 0 && this.#hasMarker) this.#deleteMarker();
    for (const slot of slots) this.#withheld[reason].add(slot);
  }

  /** Ends one reason against these slots. */
  grant(reason: Withheld, slots: readonly number[]): void {
    const withheld = this.#withheld[reason];
    const granted = new Set(slots.filter((slot) => withheld.has(slot)));
    this.#beginVoting(granted);
    for (const slot of granted) withheld.delete(slot);
  }

  /** Withholds these slots, and ends this reason against all others. */
  withholdOnly(reason: Withheld, slots: readonly number[]): void {
    const kept = new Set(slots);
    const others = this.#withheld[reason].slots().filter((slot) => !kept.has(slot));
    this.grant(reason, others);
    this.withhold(reason, slots);
  }

  /** Stores the full-vote marker if nothing is withheld. Call it regularly. */
  markFullVote(featureLevel: number): void {
    if (this.#hasMarker || featureLevel < FULL_VOTE_LEVEL) return;
    if (this.#withholdsSlots || this.#promises.hasNonVotingKeys) return;
    this.#hasMarker = this.#committer.put(FULL_VOTE_KEY, MARKER) !== 0;
  }

  #beginVoting(slots: ReadonlySet<number>): void {
    if (slots.size > 0) this.#promises.onVotingStarted(slots, this.#options.accepted.time);
  }

  /** The delete precedes every copied record in the log, so it needs no fsync of its own. */
  #deleteMarker(): void {
    this.#hasMarker = false;
    this.#committer.delete(FULL_VOTE_KEY);
  }

  get #withholdsSlots(): boolean {
    return this.unsynced.count + this.incoming.count + this.behind.count > 0;
  }

  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** The stored grants are loaded, and every reachable witness has been heard. */
  confirm(): void {
    this.#isConfirmed = true;
  }

  onSlot(slot: number): Vote {
    if (this.#options.storage.isFailed) return 'failed';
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
    if (!this.#withholdsSlots && inherited.size === 0 && this.onSlot(0) === 'granted') return [];
    return ALL_SLOTS.filter((slot) => this.onSlot(slot) !== 'granted' || inherited.has(slot));
  }
}
