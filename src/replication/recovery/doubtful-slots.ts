/**
 * Ends the doubt in slots with an entry that this replica cannot read (`src/docs/repair.md`, `test/model/unreadable-entries.ts`).
 *
 * Such a slot has no Merkle tree, so no exchange completes it, and no peer concludes anything from its lack of a key. The replica
 * still votes on the slot's other keys. The entry itself is the stored state: a restart finds it again.
 *
 * A pass pulls the slot from each other owner.
 *
 * - If an owner lists the entry's key, the entry has a name again. A copy of the same record restores it at once, and otherwise
 *   `corrupt-recovery.ts` does.
 * - If all of them were compared, and none lists the key, the entry is removed. Its key was deleted or never committed, unless another
 *   owner has lost data too. The pass must begin after all requests that could count the entry have ended, because such a write
 *   might otherwise reach an owner that has already been compared.
 * - While an owner cannot answer, or if there is none, the doubt stays until the operator releases the slot.
 */
import { nearestFirst } from '../../base/distance.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { isDead } from '../../membership/config/config-changes.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { NamelessEntry } from '../../ports/storage-engine.ts';
import { hashedKey } from '../../ring/key-ref.ts';
import type { Slot } from '../../ring/slot.ts';
import { StopSignal } from '../../scheduling/stop-signal.ts';
import { keyOfEngineKey, slotOfEngineKey } from '../../storage/keyspace.ts';
import { SLOTS_MAX } from '../anti-entropy/limits.ts';
import type { KeyedRecord } from '../anti-entropy/packed.ts';
import type { AntiEntropy } from '../anti-entropy/schedule.ts';
import type { Coordinator } from '../coordinator.ts';
import { holders, isBehind, isReplicaOf, type RemotePeer, type ReplicaPeer } from '../peer.ts';
import type { Parts } from '../replica/local-parts.ts';
import type { CorruptRecovery } from './corrupt-recovery.ts';
import { WAIT_MS } from './corrupt-recovery.ts';
import { OfferedCopies } from './offered-copies.ts';
import { RecoveryQuorum } from './recovery-quorum.ts';
import { requestReports } from './recovery-reports.ts';
import {
  discard,
  findUnreadable,
  restoreFromCache,
  type UnreadableEntries,
  type UnreadableParts,
} from './unreadable-entries.ts';

export interface DoubtfulSlotsOptions
  extends UnreadableParts,
    Parts<'clock' | 'log' | 'storage' | 'trees' | 'votes' | 'gcWatermarks'> {
  readonly corruptRecovery: Pick<CorruptRecovery, 'countFound'>;
  readonly state: ClusterState;
  readonly coordinator: Pick<Coordinator, 'placement'>;
  readonly antiEntropy: Pick<AntiEntropy, 'exchange'>;
  readonly peers: () => Iterable<RemotePeer>;
}

interface Doubt {
  /** When a pass first found the slot in doubt. */
  readonly sinceMs: number;
  /** By id, when each nameless entry was first found. */
  foundMs: ReadonlyMap<string, number>;
  nextPassMs: number;
}

/** One slot in one pass. */
interface Comparison {
  /** The entries that were found long enough before the pass, and that no peer has named. */
  unnamed: readonly NamelessEntry[];
  readonly reports: RecoveryQuorum;
}

/** The pause between two passes is half the age of the doubt, within these limits. */
const PAUSE_MS_MIN = 2000;
const PAUSE_MS_MAX = 30_000;
/** The status names at most this many slots. */
const NAMED_SLOTS_MAX = 16;

export class DoubtfulSlots {
  readonly #options: DoubtfulSlotsOptions;
  readonly #stopSignal: StopSignal;
  readonly #doubts = new Map<Slot, Doubt>();
  readonly #offered = new OfferedCopies();
  #running: Promise<void> | undefined;

  constructor(options: DoubtfulSlotsOptions) {
    this.#options = options;
    this.#stopSignal = new StopSignal(options.clock);
  }

  onTick(nowMs: number): void {
    const { trees, clock, log } = this.#options;
    if (this.#running !== undefined || trees.doubtful.size + this.#doubts.size === 0) return;
    for (const slot of this.#doubts.keys()) if (!trees.doubtful.has(slot)) this.#forget(slot);
    const due = [...trees.doubtful].filter((slot) => this.#doubtOf(slot).nextPassMs <= nowMs);
    if (due.length === 0 || !this.#isReady()) return;
    this.#running = this.#pass(due.slice(0, SLOTS_MAX))
      .catch((error: unknown) => {
        log.debug('cannot compare the slots with unreadable records', {
          error: messageOrCrash(clock, error),
        });
      })
      .finally(() => {
        this.#running = undefined;
      });
  }

  /** An owner may have returned, resynced or been removed. */
  onLinkUp(): void {
    for (const doubt of this.#doubts.values()) doubt.nextPassMs = 0;
  }

  onClusterChange(): void {
    this.onLinkUp();
  }

  async stop(): Promise<void> {
    this.#stopSignal.stop();
    await this.#running;
  }

  /** Takes from a member that is behind only the records that this replica cannot read. Any of the others may be deleted values. */
  onOffered(records: readonly KeyedRecord[]): void {
    const { trees, hasher, replica } = this.#options;
    for (const { engineKey, record } of records) {
      if (!trees.doubtful.has(slotOfEngineKey(engineKey))) continue;
      const key = hashedKey(hasher, keyOfEngineKey(engineKey));
      if (replica.maintenance.isCorrupt(key) && !replica.maintenance.restoreIfSame(key, record))
        this.#offered.keep(key, record);
    }
  }

  /**
   * The operator accepts the loss of what this replica cannot read in a slot, or in all. The caller then copies the slots from
   * the live peers, which may have those keys in some version. @returns the number of entries that were given up.
   */
  async release(only: Slot | undefined): Promise<number> {
    const { trees, clock, gcWatermarks, replica, log } = this.#options;
    const slots = [...trees.doubtful].filter((slot) => only === undefined || slot === only);
    // The automatic repairs get their turn, and no request that the GC watermark had to refuse is in flight afterwards.
    const waitMs =
      Math.max(...slots.map((slot) => this.#doubtOf(slot).sinceMs)) + WAIT_MS - clock.monotonicMs();
    if (waitMs > 0) await this.#stopSignal.sleep(waitMs);
    const { generation } = this.#options.storage;
    const released = new Map<Slot, UnreadableEntries>();
    for (const slot of slots) released.set(slot, await findUnreadable(this.#options, slot));
    if (this.#stopSignal.isStopped) return 0;
    generation.require();
    let total = 0;
    for (const [slot, found] of released) {
      const records = found.corrupt.length + found.nameless.length;
      if (records === 0) continue;
      // Otherwise the lack of these keys would prove that they were deleted, and no copy could bring them back.
      gcWatermarks.reopen(slot);
      for (const { key, record } of this.#offered.take(slot)) replica.maintenance.restore(key, record, true);
      log.error('the operator has accepted the loss of unreadable records', { slot, records });
      total += records;
    }
    await discard(this.#options, released);
    return total;
  }

  /** Undefined if no slot is in doubt. */
  status(): NodeStatus['doubt'] {
    const slots = [...this.#options.trees.doubtful].sort((a, b) => a - b);
    if (slots.length === 0 || this.#options.state.config === undefined) return undefined;
    const missing = slots.flatMap((slot) =>
      this.#othersOf(slot).filter((peer) => !this.#canAnswer(peer, slot)),
    );
    return {
      slotCount: slots.length,
      slots: slots.slice(0, NAMED_SLOTS_MAX),
      waitsFor: [...new Set(missing.map(({ name }) => name))].sort(),
      hasOtherReplicas: slots.every((slot) => this.#othersOf(slot).length > 0),
    };
  }

  #doubtOf(slot: Slot): Doubt {
    const known = this.#doubts.get(slot);
    if (known !== undefined) return known;
    const doubt = { sinceMs: this.#options.clock.monotonicMs(), foundMs: new Map(), nextPassMs: 0 };
    this.#doubts.set(slot, doubt);
    return doubt;
  }

  #forget(slot: Slot): void {
    this.#doubts.delete(slot);
    this.#offered.take(slot);
  }

  #isReady(): boolean {
    const { state, coordinator, storage, votes } = this.#options;
    const hasPlacement = coordinator.placement.epoch > 0 && coordinator.placement.epoch === state.epoch;
    return hasPlacement && votes.isConfirmed && !storage.isFailed && !this.#stopSignal.isStopped;
  }

  async #pass(slots: readonly Slot[]): Promise<void> {
    const { coordinator, storage, peers } = this.#options;
    const [{ placement }, { generation }] = [coordinator, storage];
    const comparisons = await this.#inspect(slots);
    for (const peer of nearestFirst(peers())) await this.#compareWith(peer, comparisons);
    generation.require();
    // Under another configuration, a record may have moved to a node that was not compared.
    if (coordinator.placement !== placement || !this.#isReady()) return;
    const removed = new Map<Slot, UnreadableEntries>();
    for (const [slot, comparison] of comparisons)
      if (this.#decideRemoval(slot, comparison))
        removed.set(slot, { corrupt: [], nameless: comparison.unnamed });
    await discard(this.#options, removed);
  }

  /** Reads the slots, and settles what needs no peer. */
  async #inspect(slots: readonly Slot[]): Promise<Map<Slot, Comparison>> {
    const { clock, coordinator } = this.#options;
    const comparisons = new Map<Slot, Comparison>();
    const fresh = new Map<Slot, readonly NamelessEntry[]>();
    const foreign = new Map<Slot, UnreadableEntries>();
    for (const slot of slots) {
      const doubt = this.#doubtOf(slot);
      const nowMs = clock.monotonicMs();
      doubt.nextPassMs = nowMs + Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, (nowMs - doubt.sinceMs) / 2));
      const found = await findUnreadable(this.#options, slot);
      if (!isReplicaOf(coordinator.placement, slot)) foreign.set(slot, found);
      else if (found.corrupt.length + found.nameless.length > 0) {
        const added = this.#note(slot, doubt, found);
        if (added.length > 0) fresh.set(slot, added);
        // A merge that moves an entry restarts its wait, so a long pause after the wait could keep it from ever being removed.
        for (const foundMs of doubt.foundMs.values())
          if (!this.hasWaited(foundMs)) doubt.nextPassMs = Math.min(doubt.nextPassMs, foundMs + WAIT_MS);
        const unnamed = found.nameless.filter(({ id }) => this.hasWaited(doubt.foundMs.get(id)!));
        comparisons.set(slot, { unnamed, reports: new RecoveryQuorum() });
      }
    }
    restoreFromCache(this.#options, fresh);
    // No quorum relies on this copy of a slot, unless it has moved here meanwhile. It is either purged, or copied again before it votes.
    await discard(
      this.#options,
      new Map([...foreign].filter(([slot]) => !isReplicaOf(coordinator.placement, slot))),
    );
    return comparisons;
  }

  /** Whether all requests that began before this time have ended. */
  hasWaited(foundMs: number): boolean {
    return this.#options.clock.monotonicMs() >= foundMs + WAIT_MS;
  }

  /** @returns the nameless entries that no earlier pass has found. */
  #note(slot: Slot, doubt: Doubt, { nameless }: UnreadableEntries): NamelessEntry[] {
    const { clock, corruptRecovery, log } = this.#options;
    const added = nameless.filter(({ id }) => !doubt.foundMs.has(id));
    doubt.foundMs = new Map(nameless.map(({ id }) => [id, doubt.foundMs.get(id) ?? clock.monotonicMs()]));
    if (added.length === 0) return added;
    corruptRecovery.countFound(added.length);
    log.error('unreadable records found; repairing the slot from other replicas', {
      slot,
      records: added.length,
    });
    return added;
  }

  async #compareWith(peer: RemotePeer, comparisons: ReadonlyMap<Slot, Comparison>): Promise<void> {
    const { antiEntropy, state } = this.#options;
    const slots = [...comparisons.keys()].filter(
      (slot) => this.#othersOf(slot).includes(peer) && this.#canAnswer(peer, slot),
    );
    if (slots.length === 0 || this.#stopSignal.isStopped) return;
    const onListed = (engineKey: Uint8Array): void => {
      const comparison = comparisons.get(slotOfEngineKey(engineKey))!;
      comparison.unnamed = comparison.unnamed.filter((entry) => !entry.isOf(engineKey));
    };
    // A peer that cannot report, or no longer vouches for its report, is asked again in the next pass.
    const vouched = await requestReports(peer, state.epoch, slots).catch(() => undefined);
    if (vouched === undefined) return;
    const result = await antiEntropy.exchange(peer, slots, { direction: 'pull', onListed, vouched });
    for (const slot of result.finished) {
      const report = result.unreadable.onPeer.has(slot) ? 'lost' : result.reportOn(slot).kind;
      comparisons.get(slot)!.reports.addReport(peer.name, report);
    }
  }

  /** Whether the unnamed entries are to be removed. If so, it logs why. */
  #decideRemoval(slot: Slot, { unnamed, reports }: Comparison): boolean {
    const { coordinator, log } = this.#options;
    const others = this.#othersOf(slot).map(({ name }) => name);
    if (unnamed.length === 0 || others.length === 0 || !others.every((name) => reports.hasReportFrom(name)))
      return false;
    const { placement } = coordinator;
    const owners = placement.previousOwners(slot) ?? placement.owners(slot);
    const situation = {
      replicas: owners.length,
      others: others.filter((name) => owners.some((owner) => owner.name === name)),
      loss: 'everything',
      hasPendingPeer: false,
    } as const;
    const fields = { slot, records: unnamed.length };
    if (reports.mayHaveLostWrites(situation))
      log.error('writes may be permanently lost: no other replica has these unreadable records', fields);
    else log.info('removing unreadable records of keys that were deleted or never committed', fields);
    return true;
  }

  /** The other nodes that may hold a committed record of the slot. A force-removed member will never answer. */
  #othersOf(slot: Slot): ReplicaPeer[] {
    const { coordinator, state } = this.#options;
    return holders(coordinator.placement, slot).filter(
      ({ isSelf, name }) => !isSelf && !isDead(state.config!, name),
    );
  }

  #canAnswer(peer: ReplicaPeer, slot: Slot): boolean {
    return peer.isLive && !isBehind(this.#options.coordinator.placement, peer, slot);
  }
}
