/**
 * The keys that have changed on this replica, for one follower (`src/docs/backup.md`).
 *
 * The replica is *in step* for a slot while every key of it that has no note is in the state that the follower saved as `moment`.
 * Losing notes is therefore always safe: the replica only falls out of step, until a cut has compared it with another.
 */
import { assert } from '../../../base/errors.ts';
import { SLOT_COUNT } from '../../../ring/slot.ts';

/** About what a note takes without its key. */
const NOTE_BYTES = 64;

/** Keys in Latin-1, by slot. */
export class NotedKeys {
  count = 0;
  bytes = 0;
  readonly #bySlot = new Map<number, Set<string>>();

  add(slot: number, id: string): void {
    const ids = this.#bySlot.getOrInsertComputed(slot, () => new Set());
    const { size } = ids;
    if (ids.add(id).size === size) return;
    this.count++;
    this.bytes += NOTE_BYTES + id.length;
  }

  addAll(other: NotedKeys): void {
    for (const [slot, ids] of other.#bySlot) for (const id of ids) this.add(slot, id);
  }

  in(slot: number): Iterable<string> {
    return this.#bySlot.get(slot) ?? [];
  }
}

/** A cut that has been neither saved nor abandoned. */
export interface NotedCut {
  /** The last batch in its view. */
  readonly seq: number;
  readonly notes: NotedKeys;
  /** Marks the slots for which the later notes are incomplete. */
  readonly isIncomplete: Uint8Array;
}

export class ChangeNotes {
  /** When the follower last sent a request, in monotonic ms. */
  heardAtMs = 0;
  #moment: string | undefined;
  readonly #isInStep = new Uint8Array(SLOT_COUNT);
  /** While a cut is open, these are only the changes after it. */
  #notes = new NotedKeys();
  #cut: NotedCut | undefined;

  get moment(): string | undefined {
    return this.#moment;
  }

  get hasNotes(): boolean {
    return this.#notes.count > 0 || (this.#cut?.notes.count ?? 0) > 0;
  }

  get bytes(): number {
    return this.#notes.bytes + (this.#cut?.notes.bytes ?? 0);
  }

  isInStep(slot: number, moment: string | undefined): boolean {
    return moment !== undefined && moment === this.#moment && this.#isInStep[slot] === 1;
  }

  /** Whether a note in this slot could be of use. */
  covers(slot: number): boolean {
    return this.#cut === undefined ? this.#isInStep[slot] === 1 : true;
  }

  /** @param seq the batch of the change. */
  add(slot: number, id: string, seq: number): void {
    (this.#cut !== undefined && seq <= this.#cut.seq ? this.#cut.notes : this.#notes).add(slot, id);
  }

  /** The slot has changed in a way that no note describes. */
  dropSlot(slot: number): void {
    this.#isInStep[slot] = 0;
    if (this.#cut !== undefined) this.#cut.isIncomplete[slot] = 1;
  }

  /** Frees the notes, except those of the open cut, which its initiator may be reading. */
  dropAll(): void {
    this.#notes = new NotedKeys();
    this.#isInStep.fill(0);
    this.#cut?.isIncomplete.fill(1);
  }

  /** The previous cut must have ended. @param seq the last batch in the view. */
  beginCut(seq: number): NotedCut {
    assert(this.#cut === undefined, 'a follower has one open cut');
    this.#cut = { seq, notes: this.#notes, isIncomplete: new Uint8Array(SLOT_COUNT) };
    this.#notes = new NotedKeys();
    return this.#cut;
  }

  /** @param wasRead whether the saved state accounts for this replica's view of a slot. */
  onSaved(moment: string, wasRead: (slot: number) => boolean): void {
    const { isIncomplete } = this.#cut!;
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      this.#isInStep[slot] = wasRead(slot) && isIncomplete[slot] === 0 ? 1 : 0;
    this.#moment = moment;
    this.#cut = undefined;
  }

  onAbandoned(): void {
    const { notes } = this.#cut!;
    notes.addAll(this.#notes);
    this.#notes = notes;
    this.#cut = undefined;
  }
}
