/** One group on one replica, from its GROUP_STAGE until it is dropped or its records are in the log (`src/docs/groups.md`). */
import type { ByteSlice } from '../../base/bytes.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import { slotOf } from '../../ring/slot.ts';
import type { CommitWriter } from '../../storage/commit/group-committer.ts';
import { type CommitStatus, isInOutcome, type StageReader, VOTES } from '../../wire/group-messages.ts';
import type { Hints } from '../hints/hints.ts';
import { isBehind, isReplicaOf, type Placement } from '../peer.ts';
import type { Hold } from '../replica/holds.ts';
import type { Parts } from '../replica/local-parts.ts';
import { ReplicaClient } from '../replica/replica-client.ts';
import type { Reply } from '../reply.ts';
import type { Staging } from './staging.ts';

/** The coordinator of a group, as its replicas see it. */
export interface GroupSender {
  readonly name: string;
  readonly isSelf: boolean;
  /** False once the connection on which the group arrived has closed. */
  readonly isConnected: boolean;
  /** @param answers none if the whole group is refused. Valid only during the call. */
  onStaged(id: number, answers: ByteSlice): void;
  onCommitted(id: number, status: CommitStatus): void;
}

export interface HeldGroupParts extends Parts<'replica' | 'holds'> {
  readonly writer: CommitWriter;
  readonly hints: Pick<Hints, 'keep'>;
  readonly placement: () => Placement;
  readonly onReleased: () => void;
  /** The records are in the log, or have failed. */
  readonly onLogged: (group: HeldGroup, isConfirmed: boolean) => void;
}

/** No quorum counts the reply for a key on which the replica has no hold or no vote. */
class UncountedReplies extends ReplicaClient {
  override onReply(): void {}
}

const UNCOUNTED = new UncountedReplies();

export class HeldGroup extends ReplicaClient {
  /** Unique among the groups of all coordinators. */
  readonly name: string;
  /** A time from its coordinator's hybrid clock, so a higher one is younger. */
  readonly number: number;
  readonly sender: GroupSender;
  readonly stage: StageReader<KeyRef>;
  /** It has answered an inquiry, or has begun one. From then on, only another participant can tell it to store records. */
  isFenced = false;
  /** It has been neither committed nor dropped. */
  isUndecided = true;
  /** Set once it is committed. */
  outcome: Uint8Array | undefined;
  /** The id of the GROUP_COMMIT that awaits a reply, or 0. */
  commitId = 0;
  /** How long it has waited for its outcome. */
  waitedMs = 0;
  readonly #parts: HeldGroupParts;
  readonly #placement: Placement;
  /** By the position of the key. Empty until the keys are staged. */
  #holds: (Hold | undefined)[] = [];
  readonly #answers: number[] = [];
  #readSeq = 0;
  #repliesLeft = 0;
  #isConfirmed = true;

  constructor(parts: HeldGroupParts, name: string, sender: GroupSender, stage: StageReader<KeyRef>) {
    super();
    this.#parts = parts;
    this.name = name;
    this.number = stage.group;
    this.sender = sender;
    this.stage = stage;
    this.#placement = parts.placement();
  }

  /** Takes the holds, and leaves the answers in `staging`. */
  hold(staging: Staging): void {
    const { stage } = this;
    staging.begin();
    if (this.#placement !== this.#parts.placement()) return;
    for (stage.rewind(); stage.nextKey();) {
      this.#holds.push(staging.answer(stage, this.number));
      this.#answers.push(staging.flags);
    }
    this.#readSeq = staging.readSeq;
  }

  /** Stores the outcome's records in one batch, so that a crash keeps all of them or none, and releases the holds. */
  commit(outcome: Uint8Array): void {
    const { writer, holds } = this.#parts;
    this.outcome = outcome;
    this.isUndecided = false;
    this.#repliesLeft = 1;
    if (this.#isConfirmed) {
      if (outcome.length > 0) {
        writer.together(() => this.#storeAll(outcome));
        holds.storedSeq = writer.newestSeq;
      }
      if (this.#readSeq > writer.committedSeq) {
        this.#repliesLeft++;
        writer.wait(this.#readSeq, this, 0, 0);
      }
    }
    this.release();
    this.#onResult(true);
  }

  #storeAll(outcome: Uint8Array): void {
    const { stage } = this;
    stage.rewind();
    for (let i = 0; stage.nextKey(); i++) {
      let isChosen = false;
      while (!isChosen && stage.nextRecord()) isChosen = isInOutcome(outcome, stage.recordIndex);
      if (isChosen) this.#store(this.#holds[i] !== undefined, ((this.#answers[i] ?? 0) & VOTES) !== 0);
    }
  }

  /**
   * A held key is stored even if its slot has new owners by now. No request of theirs has passed the hold, and their catch-up waits for
   * this group, so to them the record was accepted before the cutover.
   */
  #store(isHeld: boolean, isCounted: boolean): void {
    const { replica, hints } = this.#parts;
    const { key, record, missed } = this.stage;
    const [slot, before, now] = [slotOf(key.hashHi), this.#placement, this.#parts.placement()];
    if (now !== before && !(isHeld ? isReplicaOf(now, slot) : now.since(slot) === before.since(slot))) {
      if (isCounted) this.#isConfirmed = false;
      return;
    }
    if (now !== before && this.#hasExcusedParticipant(slot, now)) this.#isConfirmed = false;
    if (missed !== 0) hints.keep(key, before.owners(slot), missed);
    if (!isHeld) return replica.inbox.apply(key, record, false, UNCOUNTED, 0);
    if (isCounted) this.#repliesLeft++;
    replica.applyStaged(key, record, isCounted ? this : UNCOUNTED, 0);
  }

  /** Its confirmation and one from after the fence must not form a majority (`src/docs/outages.md`). */
  #hasExcusedParticipant(slot: number, now: Placement): boolean {
    const before = this.#placement;
    const excused = before
      .owners(slot)
      .filter((peer) => isBehind(now, peer, slot) && !isBehind(before, peer, slot));
    return excused.some(({ name }) => name === this.sender.name || this.stage.participants().includes(name));
  }

  /** Records that the answers have reported may be lost, so the replica neither stores nor confirms anything. */
  onStorageFailed(): void {
    this.#isConfirmed = false;
  }

  release(): void {
    const { holds } = this.#parts;
    const held = this.#holds;
    this.#holds = [];
    for (const hold of held) if (hold !== undefined) holds.release(hold);
    holds.onSettled(this);
    this.#parts.onReleased();
  }

  override onReply(_id: number, { kind }: Reply): void {
    this.#onResult(kind === 'applied');
  }

  override onCommit(_id: number, _existed: number, ok: boolean): void {
    this.#onResult(ok);
  }

  #onResult(isLogged: boolean): void {
    if (!isLogged) this.#isConfirmed = false;
    if (--this.#repliesLeft === 0) this.#parts.onLogged(this, this.#isConfirmed);
  }
}
