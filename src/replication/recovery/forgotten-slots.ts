/**
 * Of which slots this replica has forgotten something, what the others have said of them since, and so on which it may vote
 * again. It asks nobody itself: `replica-recovery.ts` does. Which slots are left is stored, so that a restart goes on where it was.
 *
 * A slot votes again only after the disk records it as recovered. Operators and peers act on that vote, for example by removing a
 * node; a replica that lost the record in a crash would wait forever to copy the slot from that node again.
 */
import { assert } from '../../base/errors.js';
import { memberNamed } from '../../membership/cluster-config.js';
import type { ClusterState } from '../../membership/cluster-state.js';
import { SLOT_COUNT, type Slot } from '../../ring/slot.js';
import type { GroupCommitter } from '../../storage/group-committer.js';
import { LOSS_KEY, UNSYNCED_KEY } from '../../storage/keyspace.js';
import type { SlotFloors } from '../../storage/slot-floors.js';
import { otherEpoch } from '../../wire/body.js';
import type { Coordinator } from '../coordinator.js';
import { isReplicaOf, type ReplicaPeer } from '../peer.js';
import type { KeyPromises } from '../replica/acceptor/key-promises.js';
import { VotelessSlots } from '../replica/voteless-slots.js';
import { type Loss, type RecoveryDecision, RecoveryQuorum, type RecoveryReport } from './recovery-quorum.js';

/** First byte of what is stored, before one bit per slot that has no vote, and one per slot that still asks. */
const LOST_THE_END = 1;

/** Slots that may vote again, or stop asking, once that is on disk. */
type Recovered = ReadonlyMap<Slot, Exclude<RecoveryDecision, 'wait'>>;

type OwnWord = 'slots' | 'weak' | 'collected' | 'watermarks' | 'promising' | 'promisingBefore';

export interface ForgottenSlotsOptions {
  readonly state: ClusterState;
  readonly coordinator: Coordinator;
  readonly committer: GroupCommitter;
  readonly floors: SlotFloors;
  readonly promises: KeyPromises;
  readonly unsynced: VotelessSlots;
  /** Slots that this node takes over: it has no word on them yet. */
  readonly incoming: VotelessSlots;
}

/** The replicas in a list but for this node. */
interface Others {
  readonly peers: readonly ReplicaPeer[];
  readonly names: readonly string[];
}

export class ForgottenSlots {
  readonly #options: ForgottenSlotsOptions;
  /** What the others have said, by slot. */
  readonly #words = new Map<Slot, RecoveryQuorum>();
  /** Slots that this node votes on though not all who should have spoken of them have. It goes on asking those. */
  readonly #weak = new VotelessSlots();
  readonly #others = new WeakMap<readonly ReplicaPeer[], Others>();
  /** The recovery that is being written to disk. A new loss cancels it. */
  #storing: Recovered | undefined;
  /** The most that was lost of any of them. */
  loss: Loss = 'everything';

  constructor(options: ForgottenSlotsOptions) {
    this.#options = options;
  }

  /** Slots that somebody has still to be asked about. */
  get left(): number {
    return this.#options.unsynced.count + this.#weak.count;
  }

  /** Takes over what an earlier run has stored; without that a member that must sync has lost everything. */
  load(stored: Uint8Array | undefined, name: string): 'new here' | 'known' {
    this.#storing = undefined;
    if (stored !== undefined && this.#restore(stored)) return 'known';
    const { state } = this.#options;
    if (memberNamed(state.config!, name)?.mustSync !== true) return 'known';
    this.forget('everything');
    return 'new here';
  }

  /** From now on there is no vote on these slots, or, without any, on all. */
  forget(loss: Loss, lost?: Iterable<number>): void {
    const { unsynced, coordinator, committer } = this.#options;
    // Whoever had not got everything back, and loses the end of its log now, still lacks the rest.
    if (unsynced.count === 0 || loss === 'everything') this.loss = loss;
    this.#words.clear();
    this.#storing = undefined;
    for (const slot of lost ?? Array(SLOT_COUNT).keys()) {
      this.#weak.delete(slot);
      if (isReplicaOf(coordinator.placement, slot)) unsynced.add(slot);
    }
    void this.#store();
    // After the slots: whatever becomes of the log now, one of the two is in it.
    committer.delete(LOSS_KEY);
  }

  /**
   * Gives up on the slots of which this is the only replica: nobody can say what was in them. They vote without waiting for the
   * disk, because a restart reaches the same decision with no peer's help.
   * @returns how many.
   */
  dropAlone(): number {
    const { unsynced, coordinator } = this.#options;
    const { placement } = coordinator;
    const alone = unsynced
      .slots()
      .filter((slot) => this.#othersAmong(placement.owners(slot)).peers.length === 0)
      .filter((slot) => othersOf(placement.former(slot) ?? []).length === 0);
    for (const slot of alone) unsynced.delete(slot);
    if (alone.length > 0) void this.#store();
    return alone.length;
  }

  /**
   * Slots that a peer replicates too and has not said everything of. Not what has gone to others: it would be copied for nothing.
   * @param max how many, at most.
   * @param after they begin behind this one, and go round.
   */
  toHearFrom(peer: ReplicaPeer, max: number, after = -1): Slot[] {
    const { unsynced } = this.#options;
    const found: Slot[] = [];
    for (let i = 1; i <= SLOT_COUNT && found.length < max; i++) {
      const slot = ((after + i) % SLOT_COUNT) as Slot;
      if ((unsynced.has(slot) || this.#weak.has(slot)) && this.#isToHearFrom(peer, slot)) found.push(slot);
    }
    return found;
  }

  #isToHearFrom(peer: ReplicaPeer, slot: Slot): boolean {
    if (this.#words.get(slot)?.isToHear(peer.name) === false) return false;
    const { placement } = this.#options.coordinator;
    const isReplica =
      placement.owners(slot).includes(peer) || placement.former(slot)?.includes(peer) === true;
    return isReplica && isReplicaOf(placement, slot);
  }

  /**
   * What a peer holds of these slots is about to be taken over. What was lost is wanted back, however old it is: requests
   * from before the loss are over by now. Once a replica that has lost nothing was heard its floor holds.
   */
  takeBack(slots: readonly Slot[]): void {
    const { unsynced, floors } = this.#options;
    for (const slot of slots)
      if (unsynced.has(slot) && this.#words.get(slot)?.hasHeardSure !== true) floors.reopen(slot);
  }

  /**
   * Everything that a peer holds of a slot is in the log here.
   * @param hasPromises whether the peer or this node has promised something there to an atomic operation that may be undecided.
   * @param deadUpTo up to which time what the peer has nothing for was deleted, which holds here, too, from now on.
   * @returns whether the peer had not said so much before.
   */
  hear(slot: Slot, peer: string, word: RecoveryReport, hasPromises: boolean, deadUpTo: number): boolean {
    const words = this.#words.get(slot) ?? new RecoveryQuorum();
    this.#words.set(slot, words);
    this.#options.floors.collect(slot, deadUpTo);
    return words.hear(peer, word, hasPromises);
  }

  /**
   * Records on disk every slot of which enough has been heard, and then gives it its vote back. Calls must not overlap.
   * @throws when the write fails; the slots stay non-voting, and the next call tries again.
   */
  async conclude(): Promise<void> {
    assert(this.#storing === undefined, 'one recovery is written at a time');
    const { unsynced, coordinator } = this.#options;
    const hasDropped = this.#dropForeign();
    // Whoever had a slot before has been heard when this node is left with it alone: a part of a move waits for that.
    if (coordinator.placement.epoch > 0) this.dropAlone();
    const recovered = this.#recovered();
    if (recovered.size === 0 && !hasDropped) return;
    this.#storing = recovered;
    const error = await this.#store();
    if (this.#storing !== recovered) return;
    this.#storing = undefined;
    if (error !== undefined) throw error;
    markRecovered(recovered, unsynced, this.#weak);
    for (const [slot, decision] of recovered) if (decision === 'sure') this.#words.delete(slot);
  }

  #recovered(): Recovered {
    const recovered = new Map<Slot, 'weak' | 'sure'>();
    for (const [slot, words] of this.#words) {
      const decision = this.#decide(slot, words);
      if (decision === 'sure' || (decision === 'weak' && !this.#weak.has(slot)))
        recovered.set(slot, decision);
    }
    return recovered;
  }

  /** Slots that have gone to others meanwhile. Should they come back, they are taken over like any other. */
  #dropForeign(): boolean {
    const { unsynced, coordinator } = this.#options;
    if (coordinator.placement.epoch === 0) return false;
    const foreign = [...unsynced.slots(), ...this.#weak.slots()].filter(
      (slot) => !isReplicaOf(coordinator.placement, slot),
    );
    for (const slot of foreign) {
      unsynced.delete(slot);
      this.#weak.delete(slot);
      this.#words.delete(slot);
    }
    return foreign.length > 0;
  }

  /** While its owners change, what those before have settled is to be known, and what those of now have. */
  #decide(slot: Slot, words: RecoveryQuorum): RecoveryDecision {
    const { placement } = this.#options.coordinator;
    const former = placement.former(slot);
    const now = this.#decideAmong(placement.owners(slot), words);
    if (former === undefined || now === 'wait') return now;
    const before = this.#decideAmong(former, words);
    return before === 'sure' ? now : before;
  }

  #decideAmong(owners: readonly ReplicaPeer[], words: RecoveryQuorum): RecoveryDecision {
    const others = this.#othersAmong(owners);
    // What they have settled this node never had to know.
    if (others.peers.length === owners.length) return 'sure';
    const hasUnheardPeer = others.peers.some((peer) => peer.isLive && !words.hasHeard(peer.name));
    return words.decide({
      replicas: owners.length,
      others: others.names,
      loss: this.loss,
      hasUnheardPeer,
    });
  }

  /** Most slots share their list of owners with others. */
  #othersAmong(owners: readonly ReplicaPeer[]): Others {
    let others = this.#others.get(owners);
    if (others === undefined) {
      const peers = othersOf(owners);
      others = { peers, names: peers.map(({ name }) => name) };
      this.#others.set(owners, others);
    }
    return others;
  }

  /**
   * What this node's own word is worth: the slots that it can speak of, those among them that may lack the end, up to which time
   * what it has nothing for was deleted, and where it has promised something to atomic operations.
   * @throws KvError `EPOCH_MISMATCH` when a slot has gone to others and may be deleted here: whoever asks has not heard of it.
   */
  ownWord(asked: readonly Slot[]): Readonly<Record<OwnWord, number[]>> {
    const { unsynced, incoming, floors, promises, coordinator, state } = this.#options;
    if (!asked.every((slot) => isReplicaOf(coordinator.placement, slot))) throw otherEpoch(state.epoch);
    const [open, openBefore] = [promises.openSlots(), promises.openSlots(true)];
    const slots = asked.filter((slot) => !incoming.has(slot) && (this.loss === 'end' || !unsynced.has(slot)));
    const weak = slots.filter((slot) => unsynced.has(slot) || this.#weak.has(slot));
    const collected = slots.map((slot) => floors.collected(slot));
    const watermarks = slots.map((slot) => floors.watermark(slot));
    const promising = asked.filter((slot) => open.has(slot));
    const promisingBefore = promising.filter((slot) => openBefore.has(slot));
    return { slots, weak, collected, watermarks, promising, promisingBefore };
  }

  /** The node goes to another cluster, where all this says nothing. */
  leave(): Promise<void> {
    this.#storing = undefined;
    return new Promise((resolve, reject) => {
      this.#options.committer.deleteDurable(UNSYNCED_KEY, (error) =>
        error === undefined ? resolve() : reject(error),
      );
    });
  }

  /** Writes the slots as they will be after the recovery in progress. Resolves when they are on disk, or to the error. */
  #store(): Promise<Error | undefined> {
    const [unsynced, weak] = [copyOf(this.#options.unsynced), copyOf(this.#weak)];
    if (this.#storing !== undefined) markRecovered(this.#storing, unsynced, weak);
    const first = this.loss === 'end' ? LOST_THE_END : 0;
    const value = Uint8Array.of(first, ...unsynced.encode(), ...weak.encode());
    return new Promise((resolve) => this.#options.committer.putDurable(UNSYNCED_KEY, value, resolve));
  }

  #restore(stored: Uint8Array): boolean {
    const half = (stored.length - 1) / 2;
    const isKnown =
      this.#options.unsynced.restore(stored.subarray(1, 1 + half)) &&
      this.#weak.restore(stored.subarray(1 + half));
    if (isKnown) this.loss = stored[0] === LOST_THE_END ? 'end' : 'everything';
    return isKnown;
  }
}

function markRecovered(recovered: Recovered, unsynced: VotelessSlots, weak: VotelessSlots): void {
  for (const [slot, decision] of recovered) {
    unsynced.delete(slot);
    if (decision === 'weak') weak.add(slot);
    else weak.delete(slot);
  }
}

function copyOf(slots: VotelessSlots): VotelessSlots {
  const copy = new VotelessSlots();
  copy.restore(slots.encode());
  return copy;
}

function othersOf(owners: readonly ReplicaPeer[]): readonly ReplicaPeer[] {
  return owners.filter(({ isSelf }) => !isSelf);
}
