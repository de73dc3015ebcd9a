/**
 * The new owner's side of a slot move. See `src/docs/membership.md`. Slots move in 16 parts, each through these steps:
 *
 * 1. Copy. The node copies the slots from their current owners, which keep serving them.
 * 2. Cutover. A new configuration makes the node an owner. It accepts writes, but is non-voting.
 * 3. Catch-up. It fetches what the previous owners have accepted since the copy, and then votes.
 * 4. It stores that it votes on the part, so that a restart does not repeat the catch-up. Previous owners keep their
 *    data until then.
 *
 * A committed version was accepted by a majority of the n previous owners, so catching up from n − majority + 1 of them
 * finds it. A previous owner counts only once it has the cutover configuration, and so rejects old-epoch writes. For
 * even n that is only half of them, and the other half could be rejecting a write that is about to be resent. The node
 * then needs a majority, or waits until every request from before the cutover has timed out.
 *
 * When a slot ends up with fewer owners, the remaining ones catch up in the same way but keep voting. Committed
 * versions must be on a majority of them before another owner leaves.
 *
 * The node also inherits the outstanding Paxos promises of the previous owners, and the move waits until they are resolved.
 *
 * A force-removed member that returns before its removal completes votes on nothing: it may own slots that it never
 * copied.
 */

import { isFarther, nearestFirst } from '../../base/distance.ts';
import { assert } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { majority, markedHolder } from '../../membership/config/cluster-config.ts';
import { isDead } from '../../membership/config/config-changes.ts';
import { isSameLayout, type Layout } from '../../membership/config/layout.ts';
import { firstSlotOf, hasPart, PARTS, partOf, partsOf } from '../../membership/config/move.ts';
import { mustCatchUp } from '../../membership/config/slot-owners.ts';
import { crashOnAssertion, messageOrCrash } from '../../ports/fatal-assertion.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import { ShortageBackoff } from '../../scheduling/shortage-backoff.ts';
import { StopSignal } from '../../scheduling/stop-signal.ts';
import { VOTES_KEY } from '../../storage/keyspace.ts';
import { readMetadata } from '../../storage/read-metadata.ts';
import type { Space } from '../../storage/space/space.ts';
import { countsField, decodeBody, encodeBody } from '../../wire/body.ts';
import { BARRIER_CALLS } from '../../wire/previous-release.ts';
import type { ExchangeResult, VouchedOptions } from '../anti-entropy/exchange.ts';
import type { SlotReport } from '../anti-entropy/vouching.ts';
import {
  hasSelf,
  isBehind,
  type Placement,
  type RemotePeer,
  type ReplicaPeer,
  replicaSets,
} from '../peer.ts';
import { ASK_AGAIN_MS, RecoveryQuorum, resetsCollected } from '../recovery/recovery-quorum.ts';
import { requestReports } from '../recovery/recovery-reports.ts';
import type { TransferredPromise } from '../replica/acceptor/key-promises.ts';
import type { Parts } from '../replica/local-parts.ts';
import { CopyPace } from './copy-pace.ts';
import { CopyRate } from './copy-rate.ts';

export interface SlotIntakeOptions
  extends Parts<'clock' | 'engine' | 'storage' | 'gcWatermarks' | 'promises' | 'trees' | 'votes'> {
  readonly space: Pick<Space, 'refusesCopies'>;
  readonly state: ClusterState;
  readonly peers: () => Iterable<RemotePeer>;
  /** Copies a peer's records of these slots. */
  readonly pull: CopySlots;
  /** Completes only the slots that are already equal on the peer. */
  readonly compare: CopySlots;
}

type Copied = Pick<ExchangeResult, 'completed' | 'reportOn' | 'bytesMoved'>;
/** The copy before a cutover needs no vouching, because the catch-up compares the slots again. */
type CopySlots = (peer: RemotePeer, slots: readonly Slot[], vouched?: VouchedOptions) => Promise<Copied>;

/** Slots per catch-up exchange, so that the first slots vote without waiting for the last. */
const CATCH_UP_SLOTS_MAX = 256;
/** The initial backoff after a step without progress. */
const RETRY_MS = 50;
const RETRY_MS_MAX = 1000;
/** The longest throttling pause before checking for other work. */
const THROTTLE_PAUSE_MS_MAX = 250;

export class SlotIntake {
  readonly #options: SlotIntakeOptions;
  readonly #stopSignal: StopSignal;
  readonly #copyRate: CopyRate;
  readonly #backoff: ShortageBackoff;
  readonly pace: CopyPace;
  #placement: Placement | undefined;
  /** Per part, the cutover epoch for which this node has stored that it votes. */
  #votes: readonly number[];
  /** The node votes on slots for which that is not on disk yet. */
  #hasUnstoredVotes = false;
  /** Slots before their cutover (`#coming`), and slots after it that still need catch-up (`#gained`). */
  #coming: Slot[] = [];
  #gained = new Set<Slot>();
  /** A bit mask of the parts in which this placement requires a catch-up, finished or not. */
  #catchUpParts = 0;
  /** The reports of the previous owners, by slot. */
  readonly #quorums = new Map<Slot, RecoveryQuorum>();
  /** Their outstanding promises. */
  readonly #promises = new Map<Slot, readonly TransferredPromise[]>();
  /** The slots copied for the target layout `#copiedFor`. */
  readonly #copied = new Set<Slot>();
  #copiedFor: Layout | undefined;
  /** Peers with which the initial root comparison is done: for the copy, and for catch-up since the last cutover. */
  readonly #compared = new Set<string>();
  readonly #comparedSinceCutover = new Set<string>();
  #cutoverMs = 0;
  #askAgainAtMs = 0;
  #isBusy = false;
  #running: Promise<void> = Promise.resolve();
  /** The last error that blocked progress, for the status. */
  problem = '';

  constructor(options: SlotIntakeOptions) {
    this.#options = options;
    this.#stopSignal = new StopSignal(options.clock);
    this.#backoff = new ShortageBackoff(options.clock, () => options.space.refusesCopies);
    this.pace = new CopyPace(options.clock);
    this.#copyRate = new CopyRate(options.clock, () => options.state.config?.copyRate);
    this.#votes = storedVotes(options.engine);
    options.storage.mirror(this);
  }

  /** The log may lack records or watermarks of a catch-up whose vote was not stored yet, so that catch-up starts over. */
  resume(): void {
    const placement = this.#placement;
    this.#votes = storedVotes(this.#options.engine);
    this.#placement = undefined;
    if (placement !== undefined) this.enter(placement);
  }

  /**
   * Determines the incoming slots. Call it before the placement takes effect, so that they are non-voting from the
   * first request.
   */
  enter(placement: Placement): void {
    const { votes, clock, state } = this.#options;
    const before = this.#placement;
    this.#placement = placement;
    // The copies of a suspended move are purged.
    this.#resetCopies(state.config && markedHolder(state.config) ? undefined : state.config?.move?.to);
    this.#coming = [];
    this.#catchUpParts = 0;
    const gained = new Set<Slot>();
    const isForceRemoved = state.config !== undefined && isDead(state.config, state.identity.name);
    for (let at = 0; at < SLOT_COUNT; at++) {
      const slot = at as Slot;
      const isCatchUp = needsCatchUp(placement, slot);
      if (isCatchUp) this.#catchUpParts |= 1 << partOf(slot);
      if (isForceRemoved) continue;
      if (isCatchUp) {
        const isFenced = before?.since(slot) !== placement.since(slot);
        if (isFenced) this.#clearReports(slot);
        const isDone = (!isFenced || isSameCatchUp(before, placement, slot)) && !this.#gained.has(slot);
        if (isDone && isFenced) this.#hasUnstoredVotes = true;
        if (!isDone && this.#votes[partOf(slot)] !== placement.since(slot)) gained.add(slot);
      } else if (hasSelf(placement.incomingOwners(slot))) this.#coming.push(slot);
    }
    if (gained.size > this.#gained.size) {
      this.#cutoverMs = clock.monotonicMs();
      this.#comparedSinceCutover.clear();
    }
    this.#gained = gained;
    const incoming = [...gained, ...this.#coming].filter((slot) => !this.#wasOwner(slot));
    votes.withholdOnly('incoming', isForceRemoved ? ALL_SLOTS : incoming);
  }

  #clearReports(slot: Slot): void {
    this.#quorums.delete(slot);
    this.#promises.delete(slot);
  }

  /** Resumes pending work. Called on every configuration change and tick. */
  wake(): void {
    if (this.#isBusy || this.#stopSignal.isStopped || !this.#hasWork) return;
    this.#isBusy = true;
    this.#running = this.#run().finally(() => {
      this.#isBusy = false;
    });
  }

  stop(): Promise<void> {
    this.#stopSignal.stop();
    return this.#running;
  }

  /** A bit mask of the parts whose incoming slots are all copied. */
  get copiedParts(): number {
    return partsWithout(this.#coming.filter((slot) => !this.#copied.has(slot)));
  }

  /** A bit mask of the parts in which this node votes on all its slots. */
  get votedParts(): number {
    let parts = partsWithout([...this.#gained, ...this.#options.promises.slotsWithNonVotingKeys]);
    for (const part of partsOf(this.#catchUpParts))
      if (this.#votes[part] !== this.#placement!.since(firstSlotOf(part))) parts &= ~(1 << part);
    return parts;
  }

  /** Slot counts: still to copy; still to copy or catch up; and all incoming. */
  get progress(): { readonly toCopy: number; readonly left: number; readonly slots: number } {
    const toCopy = this.#coming.filter((slot) => !this.#copied.has(slot)).length;
    const [left, slots] = [this.#gained.size + toCopy, this.#gained.size + this.#coming.length];
    return { toCopy, left, slots };
  }

  /** The number of local records in slots that await their cutover. */
  get records(): number {
    return this.#coming.reduce((sum, slot) => sum + this.#options.trees.counts(slot).records, 0);
  }

  get #hasWork(): boolean {
    return (
      this.#gained.size > 0 || this.#hasUnstoredVotes || this.#coming.some((slot) => !this.#copied.has(slot))
    );
  }

  /** A different target layout assigns different slots, so the copy starts over. */
  #resetCopies(to: Layout | undefined): void {
    if (to !== undefined && this.#copiedFor !== undefined && isSameLayout(to, this.#copiedFor)) return;
    this.#copiedFor = to;
    this.#copied.clear();
    this.#compared.clear();
    this.pace.reset();
  }

  async #run(): Promise<void> {
    let retryMs = RETRY_MS;
    while (this.#hasWork && !this.#stopSignal.isStopped) {
      if (this.#backoff.mustWait) {
        await this.#stopSignal.sleep(THROTTLE_PAUSE_MS_MAX);
        continue;
      }
      const hasProgressed = await this.#step().catch((error) => {
        this.problem = messageOrCrash(this.#options.clock, error);
        return false;
      });
      this.#backoff.onAttempt(hasProgressed);
      retryMs = hasProgressed ? RETRY_MS : Math.min(retryMs * 2, RETRY_MS_MAX);
      if (hasProgressed) this.problem = '';
      else if (!this.#stopSignal.isStopped) await this.#stopSignal.sleep(retryMs);
    }
  }

  /**
   * Catch-up takes priority over copying, because those slots are one voting replica short. @returns whether it made
   * progress.
   */
  async #step(): Promise<boolean> {
    if (this.#gained.size === 0 && !this.#hasUnstoredVotes) return this.#copyBatch();
    let hasProgressed = await this.#finishCatchUp();
    let problem: unknown;
    for (const peer of nearestFirst(this.#options.peers())) {
      // Evaluated per peer, to skip slots that earlier peers have completed.
      const slots = peer.isLive ? this.#slotsToRequest(peer) : [];
      if (slots.length === 0) continue;
      try {
        if (await this.#catchUpFrom(peer, slots)) hasProgressed = true;
      } catch (error) {
        crashOnAssertion(this.#options.clock, error);
        problem = error;
      }
      if (await this.#finishCatchUp()) hasProgressed = true;
    }
    this.#askAgainIfBlocked(hasProgressed);
    if (problem !== undefined && !hasProgressed) throw problem;
    return hasProgressed;
  }

  #askAgainIfBlocked(hasProgressed: boolean): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (!hasProgressed && nowMs < this.#askAgainAtMs) return;
    this.#askAgainAtMs = nowMs + ASK_AGAIN_MS;
    if (hasProgressed) return;
    for (const quorum of this.#quorums.values()) quorum.askAgain();
    // The other slots get their turn, in case the first ones are those that are blocked.
    const gained = [...this.#gained];
    this.#gained = new Set([...gained.slice(CATCH_UP_SLOTS_MAX), ...gained]);
  }

  /** Whether this node also owned the slot before the cutover. If so, it keeps voting and has seen every delete. */
  #wasOwner(slot: Slot): boolean {
    return hasSelf(this.#placement!.previousOwners(slot) ?? []);
  }

  #slotsToRequest(peer: ReplicaPeer): readonly Slot[] {
    return [...this.#gained]
      .filter((slot) => this.#placement!.previousOwners(slot)?.includes(peer) === true)
      .filter((slot) => !isBehind(this.#placement!, peer, slot))
      .filter((slot) => this.#quorums.get(slot)?.needsReportFrom(peer.name) !== false);
  }

  async #catchUpFrom(peer: RemotePeer, all: readonly Slot[]): Promise<boolean> {
    const { state, gcWatermarks, compare } = this.#options;
    const placement = this.#placement!;
    const { generation } = this.#options.storage;
    const isFirst = !this.#comparedSinceCutover.has(peer.name);
    const slots = isFirst ? all : all.slice(0, CATCH_UP_SLOTS_MAX);
    const answer = await requestReports(peer, state.epoch, slots, BARRIER_CALLS);
    const { reports, hasUnlistedPromises, promisesOn } = answer;
    const kept = new Set(slots.filter((slot) => this.#wasOwner(slot)));
    const deadUpTo = (slot: Slot, { collected }: SlotReport): number => (kept.has(slot) ? 0 : collected);
    const vouched = { reports, deadUpTo };
    this.#comparedSinceCutover.add(peer.name);
    // A GC watermark from an earlier period of ownership does not show which keys are deleted now.
    for (const slot of slots)
      if (
        !kept.has(slot) &&
        resetsCollected(this.#quorums.get(slot)?.best ?? 'lost', reports.claimsSure(slot))
      )
        gcWatermarks.reopen(slot);
    let newReports = 0;
    const addReports = ({ completed, reportOn }: Copied): void => {
      generation.require();
      for (const slot of completed) {
        // The slot may have had another cutover meanwhile.
        if (this.#placement!.since(slot) !== placement.since(slot) || !this.#gained.has(slot)) continue;
        const quorum = this.#quorums.getOrInsertComputed(slot, () => new RecoveryQuorum());
        const report = reportOn(slot);
        if (quorum.addReport(peer.name, report.kind, hasUnlistedPromises(slot) && !kept.has(slot)))
          newReports++;
        const promised = promisesOn(slot);
        if (promised.length > 0) this.#promises.set(slot, [...(this.#promises.get(slot) ?? []), ...promised]);
        gcWatermarks.collect(slot, deadUpTo(slot, report));
        gcWatermarks.inherit(slot, answer.watermarkOf(slot), answer.exclusionOf(slot));
      }
    };
    if (!isFirst) {
      addReports(await this.#pullChanged(peer, slots, vouched));
      return newReports > 0;
    }
    // Most slots are unchanged since the copy. Let them vote without waiting for the changed ones, unless those are
    // few.
    const compared = await compare(peer, slots, vouched);
    addReports(compared);
    const equal = new Set(compared.completed);
    const others = slots.filter((slot) => !equal.has(slot));
    if (others.length > 0 && others.length <= CATCH_UP_SLOTS_MAX)
      addReports(await this.#pullChanged(peer, others, vouched));
    return true;
  }

  /** Fetches the writes made since the slots were copied. */
  async #pullChanged(peer: RemotePeer, slots: readonly Slot[], vouched: VouchedOptions): Promise<Copied> {
    const copied = await this.#options.pull(peer, slots, vouched);
    this.pace.add(0, copied.bytesMoved);
    return copied;
  }

  /** Starts voting on the slots that have enough reports, and stores that. @returns whether it made progress. */
  async #finishCatchUp(): Promise<boolean> {
    const voted = new Set([...this.#gained].filter((slot) => this.#mayVote(slot)));
    if (voted.size > 0) this.#vote(voted);
    if (!this.#hasUnstoredVotes) return false;
    const hasStored = await this.#storeVotes();
    // The placement may have changed during the write, so the next step checks again.
    this.#hasUnstoredVotes = hasStored;
    return voted.size > 0 || hasStored;
  }

  #vote(voted: ReadonlySet<Slot>): void {
    const { votes, promises } = this.#options;
    const taken = new Set([...voted].filter((slot) => !this.#wasOwner(slot)));
    for (const slot of voted)
      assert(hasSelf(this.#placement!.owners(slot)), 'a node votes only on slots that it owns');
    for (const slot of taken) for (const promise of this.#promises.get(slot) ?? []) promises.inherit(promise);
    votes.grant('incoming', [...taken]);
    for (const slot of voted) {
      this.#gained.delete(slot);
      this.#clearReports(slot);
    }
    this.#hasUnstoredVotes = true;
  }

  #mayVote(slot: Slot): boolean {
    const quorum = this.#quorums.get(slot);
    const former = this.#placement!.previousOwners(slot);
    // The slot had no owners, because all members had weight 0.
    if (former?.length === 0) return true;
    if (former === undefined) return false;
    if (this.#wasOwner(slot)) return this.#hasEnoughReports(slot, former);
    if (quorum === undefined) return false;
    const others = this.#sourceNames(former);
    const replicas = former.length;
    const decision = quorum.decide({ replicas, others, loss: 'everything', hasPendingPeer: true });
    if (decision !== 'sure') return false;
    const reported = others.filter((name) => quorum.hasReportFrom(name)).length;
    return reported >= majority(replicas) || this.#haveOldRequestsExpired();
  }

  /** For a slot that this node keeps. Its own copy counts as a report, if it votes. */
  #hasEnoughReports(slot: Slot, former: readonly ReplicaPeer[]): boolean {
    const quorum = this.#quorums.get(slot) ?? new RecoveryQuorum();
    const self = former.find(({ isSelf }) => isSelf)!;
    if (this.#options.votes.onSlot(slot) === 'granted') quorum.addReport(self.name, 'sure');
    const others = this.#sourceNames(former);
    const situation = { replicas: former.length, others, loss: 'everything', hasPendingPeer: true } as const;
    return quorum.decide(situation) === 'sure';
  }

  #sourceNames(former: readonly ReplicaPeer[]): readonly string[] {
    const { lossAccepted } = this.#placement!;
    return former.filter((peer) => !lossAccepted.has(peer)).map(({ name }) => name);
  }

  /** Whether every request that began before the cutover has timed out. */
  #haveOldRequestsExpired(): boolean {
    return this.#options.clock.monotonicMs() > this.#cutoverMs + REQUEST_TIMEOUT_MS_MAX;
  }

  /** @returns whether anything was written. */
  async #storeVotes(): Promise<boolean> {
    const placement = this.#placement!;
    const open = new Set([...this.#gained].map(partOf));
    const votes = this.#votes.map((known, part) =>
      open.has(part) ? known : placement.since(firstSlotOf(part)),
    );
    if (votes.every((since, part) => since === this.#votes[part])) return false;
    await this.#options.storage.generation.putDurable(VOTES_KEY, encodeBody({ since: votes }));
    this.#votes = votes;
    return true;
  }

  /** Copies the next batch of slots, in cutover order, from their nearest live owner. */
  async #copyBatch(): Promise<boolean> {
    const { gcWatermarks, pull, peers, compare, state } = this.#options;
    if (state.config?.isPaused === true) return false;
    const { waitMs, slots: batchSlots } = this.#copyRate;
    if (waitMs > 0) {
      await this.#stopSignal.sleep(Math.min(waitMs, THROTTLE_PAUSE_MS_MAX));
      return true;
    }
    const placement = this.#placement!;
    for (const slot of this.#coming) if (placement.owners(slot).length === 0) this.#copied.add(slot);
    const next = this.#coming.find((slot) => !this.#copied.has(slot));
    if (next === undefined) return true;
    const live = nearestFirst([...peers()].filter(({ isLive }) => isLive));
    const source = live.find((peer) => placement.owners(next).includes(peer));
    if (source === undefined) throw new Error(`no owner of slot ${next} is reachable`);
    const nearer = live.slice(0, live.indexOf(source)).filter((peer) => isFarther(source, peer));
    const isNearestOf = (owners: readonly ReplicaPeer[]): boolean =>
      owners.includes(source) && !nearer.some((peer) => owners.includes(peer));
    const all = this.#coming.filter((slot) => !this.#copied.has(slot) && isNearestOf(placement.owners(slot)));
    // In a cluster with little data most slots are empty everywhere, and one root comparison completes them all.
    const isFirst = !this.#compared.has(source.name);
    this.#compared.add(source.name);
    const slots = isFirst ? all : all.slice(0, batchSlots);
    for (const slot of slots) gcWatermarks.reopen(slot);
    this.pace.begin();
    const { completed, bytesMoved } = await (isFirst ? compare : pull)(source, slots);
    if (!isFirst) {
      this.#copyRate.pay(slots.length, bytesMoved);
      this.pace.add(completed.length, bytesMoved);
    }
    const stillComing = new Set(this.#coming);
    for (const slot of completed) if (stillComing.has(slot)) this.#copied.add(slot);
    return isFirst || completed.length > 0;
  }
}

/** Without this record, the node repeats any catch-up. */
function storedVotes(engine: SlotIntakeOptions['engine']): readonly number[] {
  const stored = readMetadata(engine, VOTES_KEY);
  const votes = stored === undefined ? undefined : countsField(decodeBody(stored) ?? {}, 'since');
  return votes?.length === PARTS ? votes : new Array<number>(PARTS).fill(0);
}

/** Whether this node owns the slot after a cutover and must catch up from the previous owners. */
function needsCatchUp(placement: Placement, slot: number): boolean {
  const former = placement.previousOwners(slot);
  if (former === undefined) return false;
  const owners = placement.owners(slot);
  return hasSelf(owners) && mustCatchUp(former, owners, hasSelf(former));
}

/**
 * An excusal or a replaced disk fences the slot without a cutover. Repeating a finished catch-up would take a vote away just when a
 * member is missing. Across skipped configurations, the slot may have moved away and back.
 */
function isSameCatchUp(before: Placement | undefined, after: Placement, slot: Slot): boolean {
  if (before?.epoch !== after.epoch - 1 || !needsCatchUp(before, slot)) return false;
  const names = (placement: Placement): string =>
    JSON.stringify(replicaSets(placement, slot).map((set) => set.map(({ name }) => name)));
  return names(before) === names(after);
}

/** A bit mask of the parts that contain none of these slots. */
function partsWithout(slots: readonly Slot[]): number {
  let parts = 2 ** PARTS - 1;
  for (const slot of slots) if (hasPart(parts, partOf(slot))) parts &= ~(1 << partOf(slot));
  return parts;
}
