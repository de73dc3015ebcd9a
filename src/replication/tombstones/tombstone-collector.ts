/**
 * Reclaims the space of deleted and expired keys. A slot's first live replica leads: this file chooses the slots that are
 * due, `rounds.ts` runs the protocol, and the handlers here serve other leaders. See `src/docs/expiry.md`.
 *
 * Expired records first become tombstones. That needs only a majority, so their values are freed even while a replica is
 * down. A tombstone may be removed once every replica has it, or a newer version, on disk, and no older version can still
 * arrive.
 *
 * 1. The leader proposes a horizon: the version time of one grace period ago.
 * 2. COLLECT_PROMISE: each replica promises to reject writes up to the horizon, and returns a digest of its records up
 *    to it.
 * 3. COLLECT: if all digests are equal, each replica raises its GC watermark to the horizon and removes the tombstones.
 *
 * Safety does not depend on how long a replica is away. Its slots are not collected while it is down, and its digests
 * differ until anti-entropy has repaired it. If a replica crashes before step 3, anti-entropy copies its tombstones
 * back to the others, and a later round removes them. `src/docs/outages.md` describes the rounds without an excused replica.
 */

import { definite } from '../../base/errors.ts';
import type { NodeStatus } from '../../base/node-status.ts';
import type { ClusterState } from '../../membership/cluster-state.ts';
import { majority } from '../../membership/config/cluster-config.ts';
import type { CheckedClock } from '../../membership/time/checked-clock.ts';
import { messageOrCrash } from '../../ports/fatal-assertion.ts';
import type { Log } from '../../ports/log.ts';
import { SLOT_COUNT, type Slot } from '../../ring/slot.ts';
import type { MemoryMonitor } from '../../storage/space/memory-monitor.ts';
import type { HybridClock } from '../../version/hybrid-clock.ts';
import { requireEpoch } from '../../wire/epoch.ts';
import { handle, malformedRequest, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import type { Coordinator } from '../coordinator.ts';
import {
  collectorsOf,
  isBehind,
  isMoving,
  type Placement,
  type RemotePeer,
  type ReplicaPeer,
} from '../peer.ts';
import { DueWork } from './due-work.ts';
import { FieldSweep } from './field-sweep.ts';
import { Horizon } from './horizon.ts';
import { collectionRound, expiryRound, type Round } from './rounds.ts';
import { COLLECT, COLLECT_EXCLUDE, COLLECT_PROMISE, EXPIRE_SLOTS, SLOTS_PER_ROUND } from './rpcs.ts';
import { SlotCollection, type SlotCollectionOptions } from './slot-collection.ts';
import { SlotExpiry } from './slot-expiry.ts';

export interface TombstoneCollectorOptions extends Omit<SlotCollectionOptions, 'work'> {
  readonly clock: CheckedClock;
  readonly state: ClusterState;
  readonly coordinator: Coordinator;
  readonly hybridClock: HybridClock;
  readonly peer: (name: string) => RemotePeer | undefined;
  readonly log: Log;
  /** The minimum age of a collected tombstone. Must exceed the time that any message is in flight. */
  readonly graceMs: number;
  /** Whether this node should start no collection for now. Expiry goes on. */
  readonly isDeferred: () => boolean;
  readonly memory: Pick<MemoryMonitor, 'pace'>;
}

/** A slot that is due, with the number of records that its round will work on. */
interface DueSlot {
  readonly slot: Slot;
  readonly records: number;
}

/** The time between two searches for due slots. */
const PASS_INTERVAL_MS = 1000;
/** The due marks that a search looks at between two yields: about a millisecond. */
const SEARCHED_PER_STEP = 300_000;
/** The replicas' trees differ while they work through a round, so a round is small. */
const RECORDS_PER_ROUND = 4096;
/** Each replica holds the names of a round's keys in memory. */
const KEY_BYTES_PER_ROUND = 512 * 1024;
/** This many reads in search of tombstones count as one record. */
const READS_PER_RECORD = 8;
/** The minimum time between two attempts to collect a slot. */
const BACKOFF_MS = 5000;
/** A record must have been expired for this long before it is turned into a tombstone. */
const EXPIRY_MARGIN_MS = 1000;

export class TombstoneCollector {
  readonly handlers = [
    handle(EXPIRE_SLOTS, (request) => this.onExpire(request)),
    handle(COLLECT_PROMISE, (request) => this.onPromise(request)),
    handle(COLLECT_EXCLUDE, (request) => this.onExclude(request)),
    handle(COLLECT, (request) => this.onCollect(request)),
  ];
  readonly horizon: Horizon;
  readonly #options: TombstoneCollectorOptions;
  readonly #work: DueWork;
  readonly #collection: SlotCollection;
  readonly #expiry: SlotExpiry;
  readonly #fields: FieldSweep;
  /** Per slot, the monotonic time of the next attempt to collect it. */
  readonly #backoffUntilMs = new Float64Array(SLOT_COUNT);
  #nextPassMs = 0;
  #pass: Promise<void> | undefined;
  #isStopped = false;
  #collected = 0;
  #expired = 0;
  #waitsFor = '';

  constructor(options: TombstoneCollectorOptions) {
    const work = new DueWork(options);
    this.#options = options;
    this.#work = work;
    this.#collection = new SlotCollection({ ...options, work });
    this.#expiry = new SlotExpiry({ ...options, work });
    this.#fields = new FieldSweep({
      ...options,
      untilMs: () => this.#expiredUntilMs(),
      maySweep: (slot) => {
        const { placement } = options.coordinator;
        return leads(placement, slot) && hasLiveMajority(placement.owners(slot));
      },
    });
    this.horizon = new Horizon(options.clock, options.hybridClock, options.graceMs);
  }

  onTick(nowMs: number): void {
    this.horizon.onTick(nowMs);
    this.#fields.onTick(nowMs);
    if (nowMs < this.#nextPassMs) return;
    this.#collection.onTick(nowMs);
    const { state, storage, log } = this.#options;
    if (this.#pass !== undefined || this.#isStopped || state.config === undefined || storage.isFailed) return;
    this.#nextPassMs = nowMs + PASS_INTERVAL_MS;
    this.#pass = this.#runPass(nowMs)
      .catch((error) => {
        log.debug('tombstone GC round failed', { error: messageOrCrash(this.#options.clock, error) });
      })
      .finally(() => {
        this.#pass = undefined;
      });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#pass, this.#fields.stop()]);
  }

  status(): NodeStatus['tombstones'] {
    const { trees } = this.#options;
    return {
      waiting: trees.totals.tombstones,
      collected: this.#collected,
      expired: this.#expired,
      waitsFor: this.#waitsFor,
    };
  }

  /** Alternates between the two kinds of round, so that neither waits for the other's backlog. */
  async #runPass(nowMs: number): Promise<void> {
    const { coordinator, state, clock, peer, log, memory } = this.#options;
    const { placement } = coordinator;
    const isCurrent = (): boolean => state.epoch === placement.epoch && !this.#isStopped;
    const round: Round = { placement, peer, isCurrent };
    const { toExpire, toCollect } = await this.#dueSlots(nowMs);
    while (toExpire.length + toCollect.length > 0 && isCurrent()) {
      const expiring = takeRound(toExpire, this.#work).filter((slot) =>
        hasLiveMajority(placement.owners(slot)),
      );
      if (expiring.length > 0) {
        const count = await expiryRound(round, this.#expiry, expiring, this.#expiredUntilMs());
        this.#expired += count;
      }
      if (this.#options.isDeferred()) toCollect.length = 0;
      const slots = takeRound(toCollect, this.#work).filter(
        (slot) => awaitedOwner(placement, slot) === undefined,
      );
      if (slots.length === 0 || !isCurrent()) continue;
      for (const slot of slots) this.#backoffUntilMs[slot] = clock.monotonicMs() + BACKOFF_MS;
      const count = await memory.pace(
        collectionRound(round, this.#collection, slots, this.horizon.current()),
      );
      this.#collected += count;
      if (count > 0) log.debug('collected tombstones', { count, slots: slots.length });
      // More records have expired by now. The next pass continues with the remaining slots.
      if (toExpire.length === 0 && clock.monotonicMs() >= this.#nextPassMs) return;
    }
  }

  /** Among the slots that this node leads, those with expired records, and those with tombstones that can be collected. */
  async #dueSlots(nowMs: number): Promise<{ readonly toExpire: DueSlot[]; readonly toCollect: DueSlot[] }> {
    const { coordinator, trees, dueIndex, clock } = this.#options;
    const { placement } = coordinator;
    const current = this.horizon.current();
    // A flush adds a few tombstones to every slot at a time, so each pass would read the whole store again.
    const horizon =
      coordinator.flushFences.isDeletingUpTo(current) || this.#options.isDeferred() ? 0 : current;
    const untilMs = this.#expiredUntilMs();
    const toExpire: DueSlot[] = [];
    const toCollect: DueSlot[] = [];
    let waitsFor = '';
    for (let [slot, searched] = [0 as Slot, dueIndex.searched]; slot < SLOT_COUNT; slot++) {
      if (dueIndex.searched - searched > SEARCHED_PER_STEP) {
        await new Promise<void>((resolve) => clock.defer(resolve));
        searched = dueIndex.searched;
      }
      if (trees.tombstonesIn(slot) + trees.expiringIn(slot) === 0 || !trees.isBuilt(slot)) continue;
      if (!leads(placement, slot)) continue;
      const records = trees.recordsIn(slot);
      const expired = dueIndex.expiring.countDue(slot, untilMs) ?? records;
      const mayCollect = horizon > 0 && nowMs >= this.#backoffUntilMs[slot]!;
      const old = mayCollect ? (dueIndex.tombstones.countDue(slot, horizon) ?? records) : 0;
      if (expired + old === 0) continue;
      if (expired > 0) toExpire.push({ slot, records: expired });
      const absent = awaitedOwner(placement, slot);
      if (absent !== undefined) waitsFor = absent.name;
      // A new owner may hold an old value of a deleted key.
      if (old === 0 || absent !== undefined || isMoving(placement, slot)) continue;
      const due = trees.tombstonesUpTo(slot, horizon);
      toCollect.push({ slot, records: due === undefined ? records : Math.max(due, old / READS_PER_RECORD) });
    }
    this.#waitsFor = waitsFor;
    // The slots that have waited longest come first.
    toCollect.sort((a, b) => this.#backoffUntilMs[a.slot]! - this.#backoffUntilMs[b.slot]!);
    return { toExpire, toCollect };
  }

  /** Nothing expires in the background while the time is unknown. */
  #expiredUntilMs(): number {
    return Math.max(0, Math.floor(this.#options.clock.passedMs() ?? 0) - EXPIRY_MARGIN_MS);
  }

  async onExpire(request: RequestOf<typeof EXPIRE_SLOTS>): Promise<ReplyOf<typeof EXPIRE_SLOTS>> {
    const { slots, untilMs } = request;
    const { state, clock, votes } = this.#options;
    requireEpoch(request, state.epoch);
    const ownMs = clock.passedMs() ?? 0;
    // A slot that is behind would report the expiry of keys that are long gone.
    const limits = untilMs.map((ms, i) => (votes.behind.has(slots[i]!) ? 0 : Math.min(ms, ownMs)));
    return { count: await this.#expiry.expire(slots, limits) };
  }

  async onPromise(request: RequestOf<typeof COLLECT_PROMISE>): Promise<ReplyOf<typeof COLLECT_PROMISE>> {
    const { slots, horizon } = request;
    if (horizon > this.#options.hybridClock.current()) throw malformedRequest(COLLECT_PROMISE);
    this.#requireStableOwners(request);
    return { digests: await this.#collection.promise(slots, horizon) };
  }

  async onExclude(request: RequestOf<typeof COLLECT_EXCLUDE>): Promise<ReplyOf<typeof COLLECT_EXCLUDE>> {
    const { epoch, slots, horizon, digests } = request;
    this.#requireStableOwners(request);
    return { slots: await this.#collection.exclude(slots, { epoch, horizon }, digests) };
  }

  async onCollect(request: RequestOf<typeof COLLECT>): Promise<ReplyOf<typeof COLLECT>> {
    const { slots, horizon, digests } = request;
    if (horizon > this.#options.hybridClock.current()) throw malformedRequest(COLLECT);
    this.#requireStableOwners(request);
    return { count: await this.#options.memory.pace(this.#collection.collect(slots, horizon, digests)) };
  }

  #requireStableOwners(request: { readonly epoch: number; readonly slots: readonly Slot[] }): void {
    const { state, coordinator } = this.#options;
    requireEpoch(request, state.epoch);
    if (request.slots.some((slot) => isMoving(coordinator.placement, slot)))
      throw definite('CONFIG_CHANGING', 'the slot is moving to new owners');
  }
}

/** Removes the slots of one round from the front of the list. */
function takeRound(due: DueSlot[], { keyBytes }: DueWork): Slot[] {
  const recordsMax = Math.min(RECORDS_PER_ROUND, KEY_BYTES_PER_ROUND / keyBytes);
  let count = 0;
  for (let records = 0; count < Math.min(due.length, SLOTS_PER_ROUND) && records < recordsMax; count++)
    records += due[count]!.records;
  return due.splice(0, count).map(({ slot }) => slot);
}

/** An owner without which the slot cannot be collected now. Fewer collectors than a majority could all lack a committed write. */
function awaitedOwner(placement: Placement, slot: Slot): ReplicaPeer | undefined {
  const [owners, collectors] = [placement.owners(slot), collectorsOf(placement, slot)];
  const needed = collectors.length >= majority(owners.length) ? collectors : owners;
  return needed.find((owner) => !owner.isLive || isBehind(placement, owner, slot));
}

function leads(placement: Placement, slot: Slot): boolean {
  return (
    placement.owners(slot).find((owner) => owner.isLive && !isBehind(placement, owner, slot))?.isSelf === true
  );
}

function hasLiveMajority(owners: readonly ReplicaPeer[]): boolean {
  return owners.filter(({ isLive }) => isLive).length >= majority(owners.length);
}
