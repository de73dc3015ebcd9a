/** The continuous backups for which this replica notes its changes. It observes the record store only while it has any. */
import { equalBytes, latin1 } from '../../../base/bytes.ts';
import { FUNCTIONS_KEY, isSystemKey, SETTINGS_KEY, USERS_KEY } from '../../../base/system-keys.ts';
import type { Parts } from '../../../replication/replica/local-parts.ts';
import { SLOT_COUNT, type Slot, slotOf } from '../../../ring/slot.ts';
import {
  CORRUPT,
  MISSING,
  type RecordObserver,
  type StoredKey,
} from '../../../storage/records/record-store.ts';
import { isTombstone } from '../../../version/record.ts';
import { requireEpoch } from '../../../wire/epoch.ts';
import { handle, type ReplyOf, type RequestOf } from '../../../wire/peer-rpc.ts';
import { ChangeNotes } from './change-notes.ts';
import { BACKUP_POLL, IN_STEP, VOTES } from './rpcs.ts';

export interface FollowersOptions extends Parts<'clock' | 'holds' | 'storage' | 'store' | 'votes'> {
  readonly epoch: () => number;
  /** The memory for the notes of all followers. */
  readonly notesBytesMax: () => number;
}

/** A further follower replaces the one that has been silent the longest. */
const FOLLOWERS_MAX = 4;
const SILENCE_MS_MAX = 3_600_000;
/** From this share of the budget on, the next increment starts early. */
const FILLING_SHARE = 1 / 3;
const SAVED_SYSTEM_KEYS = [USERS_KEY, FUNCTIONS_KEY, SETTINGS_KEY];

/** Whether an increment includes the key. */
export function isFollowed(key: Uint8Array): boolean {
  return !isSystemKey(key) || SAVED_SYSTEM_KEYS.some((saved) => equalBytes(saved, key));
}

export class Followers implements RecordObserver {
  readonly handlers = [handle(BACKUP_POLL, (request) => this.onPoll(request))];
  readonly #options: FollowersOptions;
  readonly #notes = new Map<string, ChangeNotes>();
  /** For each follower. */
  #bytesMax = 0;

  constructor(options: FollowersOptions) {
    this.#options = options;
    options.storage.mirror(this);
  }

  /** A new follower's notes are out of step until its first cut is saved. */
  notesOf(follower: string): ChangeNotes {
    const { clock, store } = this.#options;
    if (!this.#notes.has(follower) && this.#notes.size >= FOLLOWERS_MAX) {
      const [oldest] = [...this.#notes].reduce((a, b) => (a[1].heardAtMs <= b[1].heardAtMs ? a : b));
      this.#drop(oldest);
    }
    const notes = this.#notes.getOrInsertComputed(follower, () => new ChangeNotes());
    notes.heardAtMs = clock.monotonicMs();
    store.observers.add(this);
    this.#shareBudget();
    return notes;
  }

  /** BACKUP_POLL: whether anything has changed since the follower's moment. It pauses no writes. */
  async onPoll(request: RequestOf<typeof BACKUP_POLL>): Promise<ReplyOf<typeof BACKUP_POLL>> {
    const { clock, holds, votes, epoch } = this.#options;
    // As for a read, a write that a group still holds must come first.
    await holds.whenSettled();
    requireEpoch(request, epoch());
    const notes = this.#notes.get(request.follower);
    if (notes !== undefined) notes.heardAtMs = clock.monotonicMs();
    const slots = new Uint8Array(SLOT_COUNT).map(
      (_, slot) => VOTES | (notes?.isInStep(slot, request.since) ? IN_STEP : 0),
    );
    for (const slot of votes.nonVotingSlots()) slots[slot] = 0;
    // No cut reads notes since another moment. A member that owns no keys any more has no view, so no cut would clear them either.
    if (notes?.moment !== request.since) return { slots, hasNotes: false, isFilling: false };
    return { slots, hasNotes: notes.hasNotes, isFilling: notes.bytes > this.#bytesMax * FILLING_SHARE };
  }

  beforeChange(key: StoredKey, seq: number, isRemoval: boolean): void {
    if (!isFollowed(key.key)) return;
    const slot = slotOf(key.hashHi);
    // Collecting a tombstone changes no state. Values are removed in bulk, as when a slot has moved, which would fill the notes.
    if (isRemoval) return this.#isAbsent(key) ? undefined : this.beforeNamelessRemoval(slot);
    for (const notes of this.#notes.values()) {
      if (!notes.covers(slot)) continue;
      notes.add(slot, latin1(key.key), seq);
      if (notes.bytes > this.#bytesMax) notes.dropAll();
    }
  }

  beforeNamelessRemoval(slot: Slot): void {
    for (const notes of this.#notes.values()) notes.dropSlot(slot);
  }

  onTick(nowMs: number): void {
    for (const [follower, { heardAtMs }] of this.#notes)
      if (nowMs - heardAtMs > SILENCE_MS_MAX) this.#drop(follower);
    this.#shareBudget();
  }

  /** A reopened engine may lack records, whose keys have no notes. */
  forgetMemory(): void {
    for (const follower of this.#notes.keys()) this.#drop(follower);
  }

  #isAbsent({ key, hashHi, hashLo }: StoredKey): boolean {
    const { store } = this.#options;
    const state = store.findVersion(hashHi, hashLo, key, 0, key.length);
    return state === MISSING || (state !== CORRUPT && isTombstone(store.bytes, store.start));
  }

  #shareBudget(): void {
    if (this.#notes.size > 0) this.#bytesMax = this.#options.notesBytesMax() / this.#notes.size;
  }

  #drop(follower: string): void {
    this.#notes.get(follower)!.dropAll();
    this.#notes.delete(follower);
    if (this.#notes.size === 0) this.#options.store.observers.delete(this);
  }
}
