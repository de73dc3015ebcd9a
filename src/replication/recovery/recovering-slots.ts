/**
 * The state of replica recovery: the slots that lost data, the peers' reports on them, and which slots may vote again.
 * `replica-recovery.ts` does the RPCs. The remaining slots are stored, so that recovery resumes after a restart.
 *
 * The stored state is also the replica's *grant*: it votes only on the slots that this state leaves out, and on none without it. The
 * first one is stored before the node's first configuration.
 *
 * A slot votes again only after the disk records it as recovered. Operators and peers act on that vote, for example by
 * removing a node; a replica that lost the record in a crash would wait forever to copy the slot from that node again.
 */

import { assert, definite } from '../../base/errors.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { memberNamed } from '../../membership/config/cluster-config.ts';
import { hasPart, partOf } from '../../membership/config/move.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { CommitWriter } from '../../storage/commit/group-committer.ts';
import { LOSS_KEY, UNSYNCED_KEY } from '../../storage/keyspace.ts';
import { epochMismatch } from '../../wire/epoch.ts';
import type { ReplyOf } from '../../wire/peer-rpc.ts';
import { OLD_RECORDS } from '../../wire/previous-release.ts';
import { LOST_SLOT, type SlotReport, type SourceReports } from '../anti-entropy/vouching.ts';
import type { Coordinator } from '../coordinator.ts';
import { isBehind, isReplicaOf, type Placement, type ReplicaPeer, replicaSets } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { NonVotingSlots, type ReadonlySlots } from '../replica/non-voting-slots.ts';
import {
  type Loss,
  type RecoveryDecision,
  RecoveryQuorum,
  type RecoverySituation,
  resetsCollected,
} from './recovery-quorum.ts';
import type { BARRIER } from './recovery-reports.ts';
import type { Skips } from './skippable-members.ts';

/** The flags in the first byte of the stored state. Two bitmaps follow: the non-voting slots and the weak slots. */
const LOST_TAIL = 1;
const MAY_LACK_CONFIGS = 2;

/** The stored state of a replica that has lost nothing. */
export const FULL_GRANT = new Uint8Array(1 + (2 * SLOT_COUNT) / 8);

/** Decisions that take effect once they are on disk. */
type Recovered = ReadonlyMap<Slot, Exclude<RecoveryDecision, 'wait'>>;

type OwnReport = Omit<ReplyOf<typeof BARRIER>, 'promising'> & { readonly promising: readonly Slot[] };

export interface RecoveringSlotsOptions
  extends Parts<'gcWatermarks' | 'promises' | 'storage' | 'unsynced' | 'votes'> {
  readonly committer: CommitWriter;
  readonly state: ClusterState;
  readonly coordinator: Coordinator;
}

/** A replica list without this node. */
interface Others {
  readonly peers: readonly ReplicaPeer[];
  readonly names: readonly string[];
}

export class RecoveringSlots {
  readonly #options: RecoveringSlotsOptions;
  /** The peers' reports, by slot. */
  readonly #quorums = new Map<Slot, RecoveryQuorum>();
  /** The placement under which the reports were last checked. */
  #placement: Placement | undefined;
  /**
   * Slots that vote under the power-outage rule (`recovery-quorum.ts`, rule 3), and still need reports from the
   * remaining peers.
   */
  readonly #weak = new NonVotingSlots();
  readonly #others = new WeakMap<readonly ReplicaPeer[], Others>();
  /** The excused members that this recovery need not wait for; undefined until that is proved. */
  #skips: Skips | undefined;
  /** The recovery that is being written to disk. A new loss cancels it. */
  #storing: Recovered | undefined;
  /** The last write of the state has failed. */
  #isUnstored = false;
  /** The worst loss among the recovering slots. */
  loss: Loss = 'everything';
  /** The loss may include configurations under which this node has voted. Stored with the slots. */
  mayLackConfigs = false;
  /** By the epoch of a configuration that is still being stored, the lost slots that it gives this node. */
  readonly #expected = new Map<number, readonly Slot[]>();

  constructor(options: RecoveringSlotsOptions) {
    this.#options = options;
  }

  /** The number of slots whose recovery has not ended. */
  get left(): number {
    return this.#options.unsynced.count + this.#weak.count;
  }

  /** Whether the recovery could skip excused members, and has yet to learn which. */
  get lacksSkips(): boolean {
    return this.#skips === undefined && this.loss === 'end' && this.#options.unsynced.count > 0;
  }

  /** Earlier reports are dropped, because their senders may not have fsynced the promises that they reported. */
  skip(skips: Skips): void {
    assert(this.lacksSkips && this.#storing === undefined, 'members are skipped once per lost tail');
    this.#skips = skips;
    this.#quorums.clear();
  }

  /** Whether the member is skipped in any part. */
  skips(member: string): boolean {
    return this.#skips?.has(member) === true;
  }

  /** Restores the stored state. Without one, the node must recover everything. */
  load(stored: Uint8Array | undefined, name: string): 'new here' | 'known' {
    this.#storing = undefined;
    const { state } = this.#options;
    // The stored state includes them.
    this.takeExpected(state.epoch);
    if (stored !== undefined && this.#restore(stored)) return 'known';
    const isReplacement = stored === undefined && memberNamed(state.config!, name)?.mustSync === true;
    this.markLost('everything');
    return isReplacement ? 'new here' : 'known';
  }

  askAgain(): void {
    for (const quorum of this.#quorums.values()) quorum.askAgain();
  }

  forgetReports(): void {
    this.#quorums.clear();
  }

  /** Call it before the reports are used. */
  #dropOutdatedReports(): void {
    const [before, { placement }] = [this.#placement, this.#options.coordinator];
    this.#placement = placement;
    if (before === undefined || before === placement) return;
    for (const slot of this.#quorums.keys())
      if (!hasSameReplicas(before, placement, slot)) this.#quorums.delete(slot);
  }

  /** Repeats a failed write. Call it before anything else is queued on the reopened storage. */
  storeAgain(): void {
    if (this.#isUnstored) void this.#store();
  }

  /** Stores slots as lost before the configuration that assigns them, so that a crash cannot keep only that. */
  expectLost(epoch: number, slots: readonly Slot[]): void {
    this.#expected.set(epoch, slots);
    void this.#store();
  }

  /** The slots that {@link expectLost} has announced up to this epoch. */
  takeExpected(epoch: number): Slot[] {
    const due = [...this.#expected].filter(([expected]) => expected <= epoch);
    for (const [expected] of due) this.#expected.delete(expected);
    return due.flatMap(([, slots]) => slots);
  }

  /** Makes these slots non-voting; all slots by default. */
  markLost(loss: Loss, lost: readonly number[] = ALL_SLOTS): void {
    const { unsynced, votes, coordinator, committer } = this.#options;
    // Losing the log tail during a full recovery does not reduce the loss to the tail.
    if (unsynced.count === 0 || loss === 'everything') this.loss = loss;
    this.#quorums.clear();
    this.#storing = this.#skips = undefined;
    for (const slot of lost) this.#weak.delete(slot);
    const owned = lost.filter((slot) => isReplicaOf(coordinator.placement, slot));
    votes.withhold('lost', owned);
    void this.#store();
    // Queued after the slots, so that any prefix of the log contains either the loss marker or the slots.
    committer.delete(LOSS_KEY);
  }

  /**
   * Ends recovery for slots that have no other replica to recover from. They vote without waiting for the disk, because
   * a restart reaches the same decision on its own.
   * @returns the number of such slots.
   */
  dropUnreplicated(): number {
    const { unsynced, votes, coordinator } = this.#options;
    const { placement } = coordinator;
    const isSource = (peer: ReplicaPeer): boolean => !peer.isSelf && !placement.lossAccepted.has(peer);
    const alone = unsynced
      .slots()
      .filter((slot) => !replicaSets(placement, slot).some((set) => set.some(isSource)));
    votes.grant('lost', alone);
    if (alone.length > 0) void this.#store();
    return alone.length;
  }

  /**
   * The recovering slots that need a report from this peer. Excludes slots that have moved away.
   * @param after the search starts after this slot and wraps around.
   * @param nearer slots that these peers have yet to report on are left out.
   */
  slotsToRequest(peer: ReplicaPeer, max: number, after = -1, nearer: readonly ReplicaPeer[] = []): Slot[] {
    const { unsynced, votes, coordinator } = this.#options;
    const found: Slot[] = [];
    this.#dropOutdatedReports();
    for (let i = 1; i <= SLOT_COUNT && found.length < max; i++) {
      const slot = ((after + i) % SLOT_COUNT) as Slot;
      // A resync comes first on either side: only it sets minority writes aside, and the peer would refuse.
      if (votes.behind.has(slot) || (peer.isLive && isBehind(coordinator.placement, peer, slot))) continue;
      const isNeeded = (unsynced.has(slot) || this.#weak.has(slot)) && this.#needsReportFrom(peer, slot);
      if (isNeeded && !nearer.some((other) => this.#needsReportFrom(other, slot))) found.push(slot);
    }
    return found;
  }

  #needsReportFrom(peer: ReplicaPeer, slot: Slot): boolean {
    if (this.#quorums.get(slot)?.needsReportFrom(peer.name) === false) return false;
    const { placement } = this.#options.coordinator;
    const isReplica =
      placement.owners(slot).includes(peer) || placement.previousOwners(slot)?.includes(peer) === true;
    return isReplica && isReplicaOf(placement, slot);
  }

  /**
   * Lowers the GC watermarks before a copy, so that lost records of any age are accepted again. This is safe because
   * requests from before the loss have timed out.
   */
  prepareToCopy(slots: readonly Slot[], reports: SourceReports): void {
    const { unsynced, gcWatermarks } = this.#options;
    this.#dropOutdatedReports();
    for (const slot of slots) {
      const best = this.#quorums.get(slot)?.best ?? 'lost';
      const own = best === 'lost' && this.loss === 'end' ? 'weak' : best;
      if (unsynced.has(slot) && resetsCollected(own, reports.claimsSure(slot))) gcWatermarks.reopen(slot);
    }
  }

  /**
   * Records a peer's report, and adopts its collected time. All its records of the slot must be in the local log.
   * @param hasPromises whether the peer or this node has an outstanding promise in the slot.
   * @returns whether the report adds anything.
   */
  addReport(slot: Slot, peer: string, { kind, collected }: SlotReport, hasPromises: boolean): boolean {
    this.#dropOutdatedReports();
    const quorum = this.#quorums.getOrInsertComputed(slot, () => new RecoveryQuorum());
    this.#options.gcWatermarks.collect(slot, collected);
    return quorum.addReport(peer, kind, hasPromises);
  }

  /**
   * Stores the slots that have enough reports as recovered, and then lets them vote. Calls must not overlap.
   * @returns how many were recovered although several replicas had lost data.
   * @throws if the write fails; the slots stay non-voting, and the next call tries again.
   */
  async commitRecovered(): Promise<number> {
    assert(this.#storing === undefined, 'one recovery is written at a time');
    const { votes, coordinator } = this.#options;
    const hasDropped = this.#dropMoved();
    // If a move leaves this node as the only owner, it has already caught up from the previous owners: the move waits
    // for that.
    if (coordinator.placement.epoch > 0) this.dropUnreplicated();
    const recovered = this.#recovered();
    if (recovered.size === 0 && !hasDropped) return 0;
    this.#storing = recovered;
    const error = await this.#store();
    if (this.#storing !== recovered) return 0;
    this.#storing = undefined;
    if (error !== undefined) throw error;
    votes.grant('lost', [...recovered.keys()]);
    markWeak(recovered, this.#weak);
    let doubtful = 0;
    for (const [slot, decision] of recovered) {
      if (decision !== 'sure') continue;
      const { placement } = coordinator;
      const situation = this.#situation(slot, placement.previousOwners(slot) ?? placement.owners(slot));
      if (situation !== undefined && this.#quorums.get(slot)?.mayHaveLostWrites(situation)) doubtful++;
      this.#quorums.delete(slot);
    }
    return doubtful;
  }

  #recovered(): Recovered {
    const recovered = new Map<Slot, 'weak' | 'sure'>();
    this.#dropOutdatedReports();
    for (const [slot, quorum] of this.#quorums) {
      const decision = this.#decide(slot, quorum);
      if (decision === 'sure' || (decision === 'weak' && !this.#weak.has(slot)))
        recovered.set(slot, decision);
    }
    return recovered;
  }

  /** Stops recovering slots that have moved away. If they return, they are copied like any other incoming slot. */
  #dropMoved(): boolean {
    const { unsynced, votes, coordinator } = this.#options;
    if (coordinator.placement.epoch === 0) return false;
    const foreign = [...unsynced.slots(), ...this.#weak.slots()].filter(
      (slot) => !isReplicaOf(coordinator.placement, slot),
    );
    votes.grant('lost', foreign);
    for (const slot of foreign) {
      this.#weak.delete(slot);
      this.#quorums.delete(slot);
    }
    return foreign.length > 0;
  }

  /** During a move, the slot needs enough reports from both the previous and the current owners. */
  #decide(slot: Slot, quorum: RecoveryQuorum): RecoveryDecision {
    const { placement } = this.#options.coordinator;
    const former = placement.previousOwners(slot);
    const now = this.#decideAmong(slot, placement.owners(slot), quorum);
    if (former === undefined || now === 'wait') return now;
    const before = this.#decideAmong(slot, former, quorum);
    return before === 'sure' ? now : before;
  }

  #decideAmong(slot: Slot, owners: readonly ReplicaPeer[], quorum: RecoveryQuorum): RecoveryDecision {
    const situation = this.#situation(slot, owners);
    if (situation === undefined) return 'sure';
    const { peers } = this.#othersAmong(owners);
    const { absences } = this.#options.coordinator.placement;
    // A full member may never finish its resync.
    const canReport = (peer: ReplicaPeer): boolean =>
      peer.isLive && (peer.shortage === undefined || !absences.has(peer.name));
    const hasPendingPeer = peers.some((peer) => canReport(peer) && !quorum.hasReportFrom(peer.name));
    return quorum.decide({ ...situation, hasPendingPeer });
  }

  /** Undefined if this node is not in that replica set, so that none of its commits relied on this node. */
  #situation(slot: Slot, owners: readonly ReplicaPeer[]): RecoverySituation | undefined {
    const others = this.#othersAmong(owners);
    if (others.peers.length === owners.length) return undefined;
    const { lossAccepted } = this.#options.coordinator.placement;
    const names = others.names.filter((_, i) => !lossAccepted.has(others.peers[i]!));
    const skipped = names.filter((name) => hasPart(this.#skips?.get(name) ?? 0, partOf(slot)));
    return { replicas: owners.length, others: names, loss: this.loss, hasPendingPeer: false, skipped };
  }

  /** Cached, because many slots share one owner list. */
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
   * This node's reply to BARRIER: the slots that it has not lost, those of them that may lack the log tail, their GC
   * watermarks, and the slots with outstanding promises.
   * @throws KvError `EPOCH_MISMATCH` if a slot has moved away and may have been purged; the requester's configuration
   *   is stale. `SYNCING` or `STORAGE_FAILED` while this node cannot know what it has lost.
   */
  ownReport(requested: readonly Slot[]): OwnReport {
    const { votes, gcWatermarks, promises, coordinator, state } = this.#options;
    if (!requested.every((slot) => isReplicaOf(coordinator.placement, slot)))
      throw epochMismatch(state.epoch);
    const [open, openBefore] = [promises.slotsWithOutstanding(), promises.slotsWithOutstanding(true)];
    const slots = requested.filter((slot) => {
      const vote = votes.onSlot(slot);
      if (vote === 'failed')
        throw definite('STORAGE_FAILED', `the storage of ${state.identity.name} has failed`);
      if (vote === 'unconfirmed') throw definite('SYNCING', `${state.identity.name} has just started`);
      if (vote === 'behind') throw definite('SYNCING', `${state.identity.name} is still resyncing`);
      return this.reportOn(slot).kind !== 'lost';
    });
    const weak = slots.filter((slot) => this.reportOn(slot).kind === 'weak');
    const collected = slots.map((slot) => gcWatermarks.collected(slot));
    const watermarks = slots.map((slot) => gcWatermarks.watermark(slot));
    const promising = requested.filter((slot) => open.has(slot));
    const promisingBefore = promising.filter((slot) => openBefore.has(slot));
    const exclusions = slots.flatMap((slot): [Slot, number, number][] => {
      const { epoch, horizon } = gcWatermarks.exclusion(slot);
      return epoch === 0 ? [] : [[slot, epoch, horizon]];
    });
    return {
      slots,
      weak,
      ...OLD_RECORDS,
      collected,
      watermarks,
      promising,
      promisingBefore,
      ...(exclusions.length > 0 && { exclusions }),
    };
  }

  /** How complete this node's copy of the slot is now. */
  reportOn(slot: Slot): SlotReport {
    const { votes, coordinator, gcWatermarks } = this.#options;
    const vote = votes.onSlot(slot);
    const hasOldRecords = vote === 'granted' || (vote === 'lost' && this.loss === 'end');
    if (!hasOldRecords || !isReplicaOf(coordinator.placement, slot)) return LOST_SLOT;
    const kind = vote === 'granted' && !this.#weak.has(slot) ? 'sure' : 'weak';
    return { kind, collected: gcWatermarks.collected(slot) };
  }

  /** Deletes the stored state, because the node is switching to another cluster. */
  leave(): Promise<void> {
    this.#storing = undefined;
    return new Promise((resolve, reject) => {
      this.#options.committer.deleteDurable(UNSYNCED_KEY, (error) =>
        error === undefined ? resolve() : reject(error),
      );
    });
  }

  /** Writes the slots as they will be after the pending recovery. Resolves when they are on disk, or with the error. */
  #store(): Promise<Error | undefined> {
    const [unsynced, weak] = [copyOf(this.#options.unsynced), copyOf(this.#weak)];
    for (const slot of this.#storing?.keys() ?? []) unsynced.delete(slot);
    if (this.#storing !== undefined) markWeak(this.#storing, weak);
    for (const slot of [...this.#expected.values()].flat()) unsynced.add(slot);
    const isTail = this.loss === 'end' && this.#expected.size === 0;
    const first = (isTail ? LOST_TAIL : 0) | (this.mayLackConfigs ? MAY_LACK_CONFIGS : 0);
    const value = Uint8Array.of(first, ...unsynced.encode(), ...weak.encode());
    this.#isUnstored = this.#options.storage.isFailed;
    return new Promise((resolve) =>
      this.#options.committer.putDurable(UNSYNCED_KEY, value, (error) => {
        if (error !== undefined) this.#isUnstored = true;
        resolve(error);
      }),
    );
  }

  #restore(stored: Uint8Array): boolean {
    const half = (stored.length - 1) / 2;
    const lost = new NonVotingSlots();
    if (!lost.restore(stored.subarray(1, 1 + half)) || !this.#weak.restore(stored.subarray(1 + half)))
      return false;
    this.#options.votes.withholdOnly('lost', lost.slots());
    this.loss = (stored[0]! & LOST_TAIL) !== 0 ? 'end' : 'everything';
    this.mayLackConfigs ||= (stored[0]! & MAY_LACK_CONFIGS) !== 0;
    return true;
  }
}

/**
 * A report counts only among the replicas under which it was given. A new owner reports a slot as lost until its catch-up. Once the move
 * is finalized, that report would stand for the previous owners, whose records it did not include.
 */
export function hasSameReplicas(before: Placement, after: Placement, slot: Slot): boolean {
  const isSettled = (placement: Placement): boolean => placement.previousOwners(slot) === undefined;
  return before.since(slot) === after.since(slot) && isSettled(before) === isSettled(after);
}

/** The loss from which a stored state is recovering; undefined if it lists no slot. */
export function lossInRecovery(stored: Uint8Array | undefined): Loss | undefined {
  if (stored === undefined || !stored.subarray(1).some((bits) => bits !== 0)) return undefined;
  return (stored[0]! & LOST_TAIL) !== 0 ? 'end' : 'everything';
}

function markWeak(recovered: Recovered, weak: NonVotingSlots): void {
  for (const [slot, decision] of recovered) {
    if (decision === 'weak') weak.add(slot);
    else weak.delete(slot);
  }
}

function copyOf(slots: ReadonlySlots): NonVotingSlots {
  const copy = new NonVotingSlots();
  copy.restore(slots.encode());
  return copy;
}

function othersOf(owners: readonly ReplicaPeer[]): readonly ReplicaPeer[] {
  return owners.filter(({ isSelf }) => !isSelf);
}
