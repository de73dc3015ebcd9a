/**
 * Replica recovery. A replica that lost its disk or its log tail copies each affected slot from the other replicas, and
 * is non-voting on the slot until then. `recovery-quorum.ts` decides which peers suffice. See `src/docs/repair.md`.
 *
 * 1. Fence earlier requests. A write in flight could count a lost acceptance together with one that a peer gives after
 *    the copy, and commit with only one real copy. After a lost disk the node rejoins under a new epoch, and peers that
 *    serve its requests reject older ones. After any other loss the epoch is unchanged, so it waits out the maximum
 *    request timeout.
 *    After a lost tail, it then finds the excused members that it need not wait for (`skippable-members.ts`).
 * 2. Send BARRIER to a peer, which reports how complete its own copy of each slot is.
 * 3. Pull the slots in an anti-entropy exchange. BARRIER does not flush the peer's write queue; the exchange's first
 *    response does. The report counts only if the responses vouch for it (`anti-entropy/vouching.ts`).
 * 4. Store the slots that have enough reports as recovered, and vote on them again.
 */

import { isFarther, nearestFirst } from '../../base/distance.ts';
import { formatDuration } from '../../base/duration.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import { type ClusterConfig, memberNamed } from '../../membership/config/cluster-config.ts';
import { isDead } from '../../membership/config/config-changes.ts';
import { SlotOwners } from '../../membership/config/slot-owners.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { ShortageBackoff } from '../../scheduling/shortage-backoff.ts';
import { UNSYNCED_KEY } from '../../storage/keyspace.ts';
import type { Space } from '../../storage/space/space.ts';
import { requireEpochReached } from '../../wire/epoch.ts';
import { handle, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import { causeOfFailure } from '../anti-entropy/exchange.ts';
import type { SlotReport } from '../anti-entropy/vouching.ts';
import { isReplicaOf, type RemotePeer } from '../peer.ts';
import { promisesToTransfer } from '../replica/acceptor/promise-transfer.ts';
import type { Parts } from '../replica/local-parts.ts';
import { ROLLBACK_MESSAGE } from './log-history.ts';
import { hasSameReplicas, RecoveringSlots, type RecoveringSlotsOptions } from './recovering-slots.ts';
import { ASK_AGAIN_MS, type Loss, type LostSlots } from './recovery-quorum.ts';
import { BARRIER, type PullSlots, requestReports } from './recovery-reports.ts';
import { SkippableMembers, type SkippableMembersOptions } from './skippable-members.ts';

/** Slots copied from one peer before moving on to the next. */
const SLOTS_PER_ROUND = 256;

const LOSSES: Readonly<Record<Loss, string>> = {
  everything: 'its data',
  end: 'the end of its log (after a power loss or a detached volume)',
};

export interface ReplicaRecoveryOptions
  extends Omit<RecoveringSlotsOptions, 'committer'>,
    Pick<SkippableMembersOptions, 'agreement'>,
    Parts<'clock' | 'storage' | 'engine' | 'hasher' | 'log' | 'holds'> {
  /** This node's name. */
  readonly name: string;
  readonly space: Pick<Space, 'refusesCopies'>;
  readonly peers: () => Iterable<RemotePeer & { readonly handshakeEpoch: number }>;
  readonly pull: PullSlots;
  /** The writes that an earlier run or a storage failure may have lost (`node/startup/loss-marker.ts`). */
  readonly storedLoss: () => LostSlots | undefined;
  /** This run has created the node's identity. */
  readonly isNew: boolean;
}

export class ReplicaRecovery {
  readonly handlers = [handle(BARRIER, (request) => this.onBarrier(request))];
  readonly #options: ReplicaRecoveryOptions;
  readonly #slots: RecoveringSlots;
  readonly #skippable: SkippableMembers;
  readonly #backoff: ShortageBackoff;
  /** By peer, the last slot requested from it. */
  readonly #lastRequested = new Map<string, Slot>();
  #notBeforeMs = 0;
  #askAgainAtMs = 0;
  /** The id of the cluster whose recovery state is loaded. */
  #loadedFor: string | undefined;
  /** Counts losses during this run, so that a round can detect one that happened while it ran. */
  #losses = 0;
  #isVoteLossUnstored = false;
  #isBusy = false;
  #isStopped = false;
  #round: Promise<void> = Promise.resolve();
  #total = 0;
  #startedMs = 0;
  #hasBegun = false;
  #lastProblem = '';

  constructor(options: ReplicaRecoveryOptions) {
    this.#options = options;
    const committer = options.storage.keep('non-voting slots', () => this.#storeAgain());
    this.#slots = new RecoveringSlots({ ...options, committer });
    this.#skippable = new SkippableMembers({ ...options, committer });
    // The failed writes may include the records and watermarks that came with a report.
    options.storage.mirror({ forgetMemory: () => this.#slots.forgetReports() });
    this.#backoff = new ShortageBackoff(options.clock, () => options.space.refusesCopies);
  }

  /** Loads the recovery state. Must run before the node votes on anything. */
  onClusterChange(): void {
    const { clusterId, epoch } = this.#options.state.config!;
    const { engine, name, storedLoss, isNew } = this.#options;
    // The cluster id changes when a bootstrap node that lost its data rejoins its original cluster.
    if (this.#loadedFor === clusterId) {
      const forgotten = this.#slots.takeExpected(epoch);
      if (forgotten.length > 0) this.#onLoss('everything', forgotten);
      return;
    }
    this.#loadedFor = clusterId;
    this.#skippable.load(clusterId);
    const lost = storedLoss();
    // Votes are fsynced, and damage that is confined to some slots has spared the node's metadata.
    if (!isNew && lost?.loss === 'everything' && lost.slots.length === SLOT_COUNT) this.#onVotesLost();
    this.#slots.mayLackConfigs = lost !== undefined;
    const isReplacement = this.#slots.load(engine.getSync(UNSYNCED_KEY), name) === 'new here';
    if (lost !== undefined && !isReplacement) this.#slots.markLost(lost.loss, lost.slots);
    // Only a replacement node is fenced by a new epoch. Otherwise, wait for earlier requests to time out.
    this.#begin(isReplacement && lost === undefined ? 0 : REQUEST_TIMEOUT_MS_MAX);
  }

  /**
   * Finds the slots that this node has forgotten it owned. A move waits for its new owners, so that holds for all that it
   * gains from a move that has ended. After a loss, it may also have voted in a move that is still running.
   */
  onAdopting(config: ClusterConfig): void {
    const { coordinator, hasher, name, state, log } = this.#options;
    const { placement } = coordinator;
    const self = config.members.findIndex((member) => member.name === name);
    if (self < 0) return;
    const next = new SlotOwners(config, hasher);
    const hasOwned = (slot: Slot): boolean => (next.previous(slot) ?? next.owners(slot)).includes(self);
    if (state.config === undefined) return this.#storeFirstGrant(config, hasOwned);
    if (placement.epoch === 0) return;
    this.#confirmConfig();
    const isRolledBack = this.isUnknownToSoleMember(config);
    if (isRolledBack) {
      log.error(ROLLBACK_MESSAGE, { epoch: state.epoch, clusterEpoch: config.epoch });
      this.#slots.mayLackConfigs = true;
    }
    const mayHaveVoted = (slot: Slot): boolean =>
      hasOwned(slot) || (this.#slots.mayLackConfigs && next.owners(slot).includes(self));
    const forgotten = ALL_SLOTS.filter(
      (slot) => mayHaveVoted(slot) && (isRolledBack || !isReplicaOf(placement, slot)),
    );
    if (isRolledBack || forgotten.some(hasOwned)) this.#onVotesLost();
    if (forgotten.length > 0) this.#slots.expectLost(config.epoch, forgotten);
  }

  /** A sole member accepts each next configuration itself. If it has no record of that, its data directory is an old copy. */
  isUnknownToSoleMember({ epoch }: ClusterConfig): boolean {
    const { config, vote } = this.#options.state;
    return config?.members.length === 1 && vote?.accepted?.config.epoch !== epoch;
  }

  /**
   * A founder votes from the start, and a joining node owns nothing yet. An identity from an earlier run that already owns slots
   * in a later configuration has lost the configurations before it. A replacement gets no grant.
   */
  #storeFirstGrant(config: ClusterConfig, hasOwned: (slot: Slot) => boolean): void {
    const { engine, name, isNew } = this.#options;
    if (memberNamed(config, name)!.mustSync === true || engine.getSync(UNSYNCED_KEY) !== undefined) return;
    const forgotten = isNew || config.epoch === 1 ? [] : ALL_SLOTS.filter(hasOwned);
    if (forgotten.length > 0) this.#onVotesLost();
    this.#slots.expectLost(config.epoch, forgotten);
  }

  /** Makes the configuration acceptor abstain. Call it before any write that replaces the evidence of the loss. */
  #onVotesLost(): void {
    this.#isVoteLossUnstored = false;
    this.#options.state.onVotesLost().catch((error) => {
      this.#isVoteLossUnstored = true;
      this.#onError(error);
    });
  }

  /** No configuration is missing once this node has reached the epoch with which each peer has greeted it. */
  #confirmConfig(): void {
    const { state, peers } = this.#options;
    const { config } = state;
    if (!this.#slots.mayLackConfigs || config === undefined) return;
    this.#slots.mayLackConfigs = [...peers()].some(
      ({ name, handshakeEpoch }) =>
        handshakeEpoch > config.epoch || (handshakeEpoch === 0 && !isDead(config, name)),
    );
  }

  #storeAgain(): void {
    const lost = this.#options.storedLoss();
    // A loss at run time takes no votes, because the node stores them again from memory.
    if (this.#isVoteLossUnstored) this.#onVotesLost();
    if (lost === undefined) this.#slots.storeAgain();
    else this.#onLoss(lost.loss, lost.slots);
  }

  /** A peer remembers a later log position than this node has: the data directory was restored from an old copy. */
  onRollback(): void {
    this.#onVotesLost();
    this.#slots.mayLackConfigs = true;
    this.#onLoss('everything');
  }

  #onLoss(loss: Loss, slots?: readonly number[]): void {
    if (this.#loadedFor === undefined) return;
    this.#losses++;
    this.#slots.markLost(loss, slots);
    this.#skippable.withdraw();
    this.#begin(REQUEST_TIMEOUT_MS_MAX);
  }

  /** Call when the node switches to another cluster. */
  leave(): Promise<void> {
    return this.#slots.leave();
  }

  onTick(nowMs: number): void {
    this.#confirmConfig();
    this.#skippable.onTick(nowMs);
    if (this.#slots.left === 0 || this.#isBusy || this.#isStopped || nowMs < this.#notBeforeMs) return;
    const { votes, storage } = this.#options;
    if (this.#backoff.mustWait || !votes.isConfirmed || storage.generation.hasEnded) return;
    if (this.#awaitsDistances()) return;
    this.#isBusy = true;
    this.#round = this.#recoveryRound()
      .catch((error) => this.#onError(error))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  /** A peer whose round trip is unknown would pass for the nearest. Its first heartbeat gets one tick to arrive. */
  #awaitsDistances(): boolean {
    if (this.#hasBegun) return false;
    this.#hasBegun = true;
    return [...this.#options.peers()].some(({ isLive, roundTripMs }) => isLive && roundTripMs === 0);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#round;
  }

  /** Progress for the node status; undefined if no slot is non-voting. */
  status(): NodeStatus['sync'] {
    const { votes, state } = this.#options;
    if (state.config !== undefined && !votes.isConfirmed)
      return {
        slotsLeft: SLOT_COUNT,
        slots: SLOT_COUNT,
        etaMs: null,
        problem: 'waiting to hear from the other nodes',
      };
    const left = votes.unsynced.count;
    if (left === 0) return undefined;
    const done = this.#total - left;
    // The wait before the first copy says nothing about the pace.
    const elapsedMs = this.#options.clock.monotonicMs() - this.#notBeforeMs;
    const etaMs = done === 0 || elapsedMs <= 0 ? null : Math.round((elapsedMs / done) * left);
    const error = this.#lastProblem === '' ? '' : `; last error: ${this.#lastProblem}`;
    return { slotsLeft: left, slots: this.#total, etaMs, problem: this.#waitsFor() + error };
  }

  #begin(waitMs: number): void {
    const { clock, votes } = this.#options;
    this.#startedMs = clock.monotonicMs();
    this.#notBeforeMs = this.#startedMs + waitMs;
    if (votes.isConfirmed) this.onConfirmed();
  }

  /** Until now, a slot that seemed to have no other replica might have had one in a lost configuration. */
  onConfirmed(): void {
    const { log, coordinator } = this.#options;
    const { loss } = this.#slots;
    if (coordinator.placement.epoch === 0) return;
    const alone = this.#slots.dropUnreplicated();
    if (alone > 0) {
      const what = loss === 'end' ? 'recent writes' : 'the data';
      log.error(`${what} of slots without another replica may be permanently lost`, { slots: alone });
    }
    this.#total = this.#options.unsynced.count;
    if (this.#total === 0) return;
    const message = `this node may have lost ${LOSSES[loss]}: excluded from quorums until it has recovered`;
    log.warn(message, { event: 'recovery', slots: this.#total });
  }

  async #recoveryRound(): Promise<void> {
    const losses = this.#losses;
    const { generation } = this.#options.storage;
    if (this.#slots.lacksSkips) await this.#skipExcused();
    for (let hasProgressed = true; hasProgressed && !this.#isStopped && losses === this.#losses;) {
      hasProgressed = await generation.guard(this.#recoverFromEachPeer());
      this.#backoff.onAttempt(hasProgressed);
      const nowMs = this.#options.clock.monotonicMs();
      if (!hasProgressed && nowMs < this.#askAgainAtMs) continue;
      if (!hasProgressed) this.#slots.askAgain();
      this.#askAgainAtMs = nowMs + ASK_AGAIN_MS;
    }
    // A peer whose report was needed may have been removed meanwhile.
    await this.#commitRecovered();
  }

  async #skipExcused(): Promise<void> {
    const losses = this.#losses;
    const skips = await this.#skippable.prove().catch((error) => void this.#onError(error));
    if (skips !== undefined && losses === this.#losses && this.#slots.lacksSkips) this.#slots.skip(skips);
  }

  /**
   * The first peer to be asked for a slot sends its records, and the others only the differences. So a far peer waits for the nearer ones,
   * but only while those make progress. @returns whether any peer did.
   */
  async #recoverFromEachPeer(): Promise<boolean> {
    const progressing: RemotePeer[] = [];
    for (const link of nearestFirst(this.#options.peers())) {
      const nearer = progressing.filter((peer) => isFarther(link, peer));
      const slots = link.isLive ? this.#slotsToGetFrom(link, nearer) : [];
      if (slots.length > 0 && (await this.#recoverFrom(link, slots))) progressing.push(link);
    }
    return progressing.length > 0;
  }

  #slotsToGetFrom(link: RemotePeer, nearer: readonly RemotePeer[]): Slot[] {
    // Continue after the last requested slot, so that failing slots do not starve the rest.
    const after = this.#lastRequested.get(link.name);
    const requested = this.#slots.slotsToRequest(link, SLOTS_PER_ROUND, after, nearer);
    if (requested.length > 0) this.#lastRequested.set(link.name, requested.at(-1)!);
    return requested;
  }

  /** @returns whether it made progress. */
  async #recoverFrom(link: RemotePeer, slots: readonly Slot[]): Promise<boolean> {
    try {
      return (await this.#pullFrom(link, slots)) > 0;
    } catch (error) {
      this.#onError(error);
      return false;
    }
  }

  async #pullFrom(link: RemotePeer, slots: readonly Slot[]): Promise<number> {
    const losses = this.#losses;
    const { state, coordinator } = this.#options;
    const [{ epoch }, { placement }] = [state, coordinator];
    const { reports, hasPromises, watermarkOf, exclusionOf } = await requestReports(link, epoch, slots);
    this.#slots.prepareToCopy(slots, reports);
    const ownPromises = this.#options.promises.slotsWithOutstanding();
    const result = await this.#options.pull(link, slots, {
      reports,
      deadUpTo: (_, { collected }) => collected,
    });
    this.#options.votes.onCopied(result.unreadable);
    const { completed } = result;
    // Another loss during the copy may have taken the copied records with it.
    if (losses !== this.#losses) return 0;
    let newReports = 0;
    for (const slot of completed) {
      if (!hasSameReplicas(placement, coordinator.placement, slot)) continue;
      const isOutstanding = hasPromises(slot) || ownPromises.has(slot);
      if (this.#slots.addReport(slot, link.name, result.reportOn(slot), isOutstanding)) newReports++;
      this.#options.gcWatermarks.inherit(slot, watermarkOf(slot), exclusionOf(slot));
    }
    await this.#commitRecovered();
    const missing = slots.length - completed.length;
    if (missing > 0)
      this.#onProblem(`${missing} slots are not fully copied yet: ${causeOfFailure(result, link.name)}`);
    return newReports;
  }

  async #commitRecovered(): Promise<void> {
    const { unsynced, log } = this.#options;
    const before = unsynced.count;
    const doubtful = await this.#slots.commitRecovered();
    // These slots vote from now on. The others may wait for another peer, until after a restart.
    const message = 'writes may be permanently lost in slots of which several replicas lost data together';
    if (doubtful > 0) log.error(message, { slots: doubtful });
    if (unsynced.count >= before) return;
    this.#lastProblem = '';
    if (unsynced.count > 0) return;
    const took = formatDuration(this.#options.clock.monotonicMs() - this.#startedMs);
    log.info(`recovery complete: this node votes again, after ${took}`, {
      event: 'recovery',
      slots: this.#total,
    });
  }

  #onError(error: unknown): void {
    this.#onProblem(messageOrCrash(this.#options.clock, error));
  }

  #onProblem(problem: string): void {
    if (problem !== this.#lastProblem) this.#options.log.info('recovery will retry a step', { problem });
    this.#lastProblem = problem;
  }

  /** What the recovery needs next. */
  #waitsFor(): string {
    if (this.#options.clock.monotonicMs() < this.#notBeforeMs)
      return 'waiting a few seconds for requests from before the loss to end';
    const unheard = [...this.#options.peers()].filter(
      (link) => this.#slots.slotsToRequest(link, 1).length > 0,
    );
    // A skipped member is needed only if the reports of all others have not sufficed.
    const unskipped = unheard.filter(({ name }) => !this.#slots.skips(name));
    const needed = unskipped.length > 0 ? unskipped : unheard;
    const [marked] = this.#options.coordinator.placement.absences.keys();
    if (needed.length === 0 && marked !== undefined) return `waiting for ${marked} to resync`;
    if (needed.length === 0) return 'all replicas have sent their data';
    const need = `data from ${needed.map(({ name }) => name).join(' and ')} is still needed`;
    const down = needed.filter(({ isLive }) => !isLive).map(({ name }) => name);
    if (down.length === 0) return need;
    return `${need}, but ${down.join(' and ')} ${down.length === 1 ? 'is' : 'are'} unavailable`;
  }

  reportOn(slot: Slot): SlotReport {
    return this.#slots.reportOn(slot);
  }

  /** BARRIER: reports how complete this node's copy of some slots is, to a peer that is recovering or catching up. */
  async onBarrier(request: RequestOf<typeof BARRIER>): Promise<ReplyOf<typeof BARRIER>> {
    const { slots } = request;
    requireEpochReached(request, this.#options.state.epoch);
    // A group that was staged before a cutover is stored after it.
    const settled = this.#options.holds.whenSettled();
    if (settled !== undefined) await settled;
    const report = this.#slots.ownReport(slots);
    // Resolve abandoned promises now. They block the requester unless all replicas report, and one may never return.
    const { promises, coordinator } = this.#options;
    for (const key of promises.abandonedIn(new Set(report.promising))) void coordinator.rewrite(key);
    if (request.calls !== true) return report;
    return { ...report, promises: promisesToTransfer(promises, slots) };
  }
}
