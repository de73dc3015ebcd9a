/**
 * Counts the keys of each database, for DBSIZE and INFO. Each replica reports the per-slot counters of its Merkle trees, which needs no
 * disk reads, and the median of each slot's replicas is used.
 *
 * The count is exact while there are no writes, except that expired keys count until they become tombstones. An
 * intent counts as a key without a TTL until it is resolved. While trees are being built, as after a crash, uncounted
 * slots are extrapolated from the others, because keys spread evenly.
 */

import { viewOf } from '../../base/bytes.ts';
import { definite, KvError } from '../../base/errors.ts';
import { SYSTEM_KEYS } from '../../base/system-keys.ts';
import { spend } from '../../base/work-meter.ts';
import type { PeerLink } from '../../links/peer-link.ts';
import { guardAgainstLoads } from '../../membership/availability.ts';
import { majority, quorumOf } from '../../membership/config/cluster-config.ts';
import { pause } from '../../ports/pause.ts';
import type { Placement, ReplicaPeer } from '../../replication/peer.ts';
import type { KeyHasher } from '../../ring/hash.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { ALL_SLOTS, SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.ts';
import { CORRUPT, MISSING } from '../../storage/records/record-store.ts';
import {
  COUNT_TABLE_BYTES,
  decodeCountTables,
  SLOT_COUNTS_BYTES,
} from '../../storage/trees/database-counts.ts';
import { isTombstone } from '../../version/record.ts';
import { requireEpoch, senderEpoch } from '../../wire/epoch.ts';
import { handle, peerRpc, type ReplyOf, type RequestOf } from '../../wire/peer-rpc.ts';
import * as s from '../../wire/schema.ts';
import { isInRange, type SlotRange } from '../routing/slot-map.ts';
import type { ClusterParts } from './parts.ts';

/** Short, because clients send INFO when they connect. */
const TIMEOUT_MS = 500;
/** DBSIZE needs a quorum, so it also waits for distant members. */
const TIMEOUT_ROUND_TRIPS = 2;
/** A count is repeated for this long while a DEL that has replied still holds keys. */
const RECOUNT_MS_MAX = 2000;
const RECOUNT_PAUSE_MS = 100;
const COUNT_WAIT_MS = 4000;
/** Sent for a slot that the replica cannot count. */
const UNKNOWN = 0xffffffff;
const UNKNOWN_BYTE = 0xff;

/** By database, ascending. An empty database may be missing. */
export type DatabaseKeyCounts = ReadonlyMap<number, KeyCount>;

export interface KeyCount {
  readonly keys: number;
  /** The keys that have a TTL. */
  readonly expiring: number;
  /** The slots that may hold keys, ascending: those with a key, and those that no replica can count now. */
  readonly slots: () => readonly Slot[];
  /** The counts of some slots only. */
  readonly within: (range: SlotRange) => Pick<KeyCount, 'keys' | 'expiring'>;
}

export const COUNT_KEYS = peerRpc('COUNT_KEYS', 0x6a, {
  request: s.map({ epoch: senderEpoch }),
  reply: s.map({ counts: s.bytes, databases: s.lenient(s.bytes), quietMs: s.lenient(s.count) }),
});

/** A member's tables (`storage/trees/database-counts.ts`). */
interface Report {
  /** For all databases together. Only this table marks the slots that are {@link UNKNOWN}. */
  readonly total: DataView;
  /** By database, from 1 on. */
  readonly others: ReadonlyMap<number, DataView>;
  /** See `DeleteReleases.quietMs`. */
  readonly quietMs: number;
}

type Reports = Map<ReplicaPeer, Report>;

type SlotsByOwners = ReadonlyMap<readonly ReplicaPeer[], readonly Slot[]>;

const SLOTS_BY_OWNERS = new WeakMap<Placement, SlotsByOwners>();

export class KeyCounts {
  readonly handlers = [handle(COUNT_KEYS, (request) => this.onCount(request))];
  readonly #parts: ClusterParts;
  readonly #systemKeys: readonly KeyRef[];

  constructor(parts: ClusterParts, hasher: KeyHasher) {
    this.#parts = parts;
    this.#systemKeys = SYSTEM_KEYS.map((key) => {
      hasher.hash(key);
      const ref = new KeyRef();
      ref.set(key, 0, key.length, hasher.hi, hasher.lo);
      return ref;
    });
  }

  /**
   * @param r 0 for the default.
   * @param waitMs how long to try again. Just after a restart, the links are not up and the trees are not built.
   * @throws KvError `LOADING`, or `QUORUM_UNAVAILABLE` if too few replicas of some slot respond, or no slot has been counted yet.
   */
  async count(database: number, r: number, waitMs = COUNT_WAIT_MS): Promise<KeyCount> {
    const { clock, coordinator } = this.#parts;
    const requireNoLoad = guardAgainstLoads(coordinator);
    const untilMs = clock.monotonicMs() + waitMs;
    for (;;) {
      try {
        const reports = await this.#collect(coordinator.roundTrips.waitMs(TIMEOUT_MS, TIMEOUT_ROUND_TRIPS));
        requireNoLoad();
        requireQuorums(coordinator.placement, reports, r);
        return await this.#sum(reports, database);
      } catch (error) {
        const mayPass = error instanceof KvError && error.code === 'QUORUM_UNAVAILABLE';
        if (!mayPass || clock.monotonicMs() >= untilMs) throw error;
      }
      await pause(clock, RECOUNT_PAUSE_MS);
    }
  }

  /** It does not wait, needs only one replica of each slot, and works during a load. @throws KvError `QUORUM_UNAVAILABLE`. */
  async countDatabases(): Promise<DatabaseKeyCounts> {
    const reports = await this.#collect(TIMEOUT_MS);
    const used = new Set([0, ...[...reports.values()].flatMap(({ others }) => [...others.keys()])]);
    const counts = new Map<number, KeyCount>();
    for (const database of [...used].sort((a, b) => a - b))
      counts.set(database, await this.#sum(reports, database));
    return counts;
  }

  async #collect(timeoutMs: number): Promise<Reports> {
    const { clock, transactions } = this.#parts;
    const untilMs = clock.monotonicMs() + RECOUNT_MS_MAX;
    // An intent counts as a key, and a transaction replies before it has released its keys.
    await transactions.released();
    for (;;) {
      const startMs = clock.monotonicMs();
      const reports = await this.#askAll(timeoutMs);
      const nowMs = clock.monotonicMs();
      // The members count at different times, so the releases must have ended before the first one did.
      const isQuiet = [...reports.values()].every(({ quietMs }) => quietMs > nowMs - startMs);
      if (isQuiet || nowMs >= untilMs) return reports;
      await pause(clock, RECOUNT_PAUSE_MS);
    }
  }

  async #askAll(timeoutMs: number): Promise<Reports> {
    const { peers, state, self, coordinator, holds } = this.#parts;
    const settled = holds.whenSettled();
    if (settled !== undefined) await settled;
    const reports: Reports = new Map([[self, reportOf(this.#ownReport())!]]);
    await coordinator.stragglers.askAll(
      [...peers.links()].filter((link) => link.isLive),
      (link) => this.#fetchCounts(link, state.epoch, timeoutMs, reports),
      () => isCountedByMajorities(coordinator.placement, reports),
    );
    // A late report must not count for only some of the databases.
    return new Map(reports);
  }

  #sum(reports: Reports, database: number): Promise<KeyCount> {
    const { placement, work } = this.#parts.coordinator;
    return work.run(() => {
      spend(SLOT_COUNT * reports.size);
      const tables = new Map([...reports].map(([member, report]) => [member, tableOf(report, database)]));
      return sumOfMedians(placement, tables);
    });
  }

  /**
   * Estimates the cluster's key count from the local slots, without any RPC.
   * @param own the slots that this node replicates.
   */
  estimate(own: readonly Slot[]): number | undefined {
    const view = viewOf(this.#own());
    let [keys, counted] = [0, 0];
    for (const slot of own) {
      const inSlot = view.getUint32(slot * SLOT_COUNTS_BYTES);
      if (inSlot === UNKNOWN) continue;
      keys += inSlot;
      counted++;
    }
    return counted === 0 ? undefined : Math.round((keys * SLOT_COUNT) / counted);
  }

  /** A member that does not respond is skipped, because its slots have other replicas. */
  async #fetchCounts(link: PeerLink, epoch: number, timeoutMs: number, reports: Reports): Promise<void> {
    const response = await link.call(COUNT_KEYS, { epoch }, timeoutMs).catch(() => undefined);
    const report = response && reportOf(response);
    if (report !== undefined) reports.set(link, report);
  }

  async onCount(request: RequestOf<typeof COUNT_KEYS>): Promise<ReplyOf<typeof COUNT_KEYS>> {
    const settled = this.#parts.holds.whenSettled();
    if (settled !== undefined) await settled;
    requireEpoch(request, this.#parts.state.epoch);
    return this.#ownReport();
  }

  #ownReport(): ReplyOf<typeof COUNT_KEYS> {
    const databases = this.#parts.trees.databases.encode();
    const quietMs = Math.floor(this.#parts.transactions.deleteReleases.quietMs);
    return {
      counts: this.#own(),
      ...(databases.length === 0 ? {} : { databases }),
      ...(quietMs > RECOUNT_MS_MAX ? {} : { quietMs }),
    };
  }

  #own(): Uint8Array {
    const { trees, votes, storage, store, dueIndex } = this.#parts;
    if (storage.isFailed) return new Uint8Array(COUNT_TABLE_BYTES).fill(UNKNOWN_BYTE);
    const bytes = trees.liveCounts(UNKNOWN_BYTE);
    const view = viewOf(bytes);
    const isSyncing = votes.syncingCount > 0;
    for (let slot = 0; isSyncing && slot < SLOT_COUNT; slot++)
      if (votes.isSyncing(slot))
        bytes.fill(UNKNOWN_BYTE, slot * SLOT_COUNTS_BYTES, (slot + 1) * SLOT_COUNTS_BYTES);
    // The trees count system keys too, transaction records among them. A corrupt record of one is taken to be live.
    for (const { bytes: key, hashHi, hashLo } of [
      ...this.#systemKeys,
      ...dueIndex.provisional.transactionRecordKeys(),
    ]) {
      const at = slotOf(hashHi) * SLOT_COUNTS_BYTES;
      const keys = view.getUint32(at);
      if (keys === 0 || keys === UNKNOWN) continue;
      const state = store.findVersion(hashHi, hashLo, key, 0, key.length);
      if (state === CORRUPT || (state !== MISSING && !isTombstone(store.bytes, store.start)))
        view.setUint32(at, keys - 1);
    }
    return bytes;
  }
}

/** Undefined if a table is malformed. */
function reportOf({ counts, databases, quietMs = Infinity }: ReplyOf<typeof COUNT_KEYS>): Report | undefined {
  const others = decodeCountTables(databases ?? new Uint8Array(0));
  return counts.length === COUNT_TABLE_BYTES && others !== undefined
    ? { total: viewOf(counts), others, quietMs }
    : undefined;
}

/** Slots with the same owners share one list, so a small cluster has few groups. */
function slotsByOwners(placement: Placement): SlotsByOwners {
  const known = SLOTS_BY_OWNERS.get(placement);
  if (known !== undefined) return known;
  const groups = new Map<readonly ReplicaPeer[], Slot[]>();
  for (const slot of ALL_SLOTS) {
    const owners = placement.owners(slot);
    if (!groups.has(owners)) groups.set(owners, []);
    groups.get(owners)!.push(slot);
  }
  SLOTS_BY_OWNERS.set(placement, groups);
  return groups;
}

/** Members report only under this node's epoch, so a node that has missed a load reaches no majority. A higher R adds nothing to that. */
function requireQuorums(placement: Placement, reports: Reports, r: number): void {
  for (const [owners, slots] of slotsByOwners(placement)) {
    const needed = Math.min(majority(owners.length), quorumOf(r || placement.readQuorum, owners.length));
    const reported = owners.filter((owner) => reports.has(owner)).length;
    if (reported < needed)
      throw definite(
        'QUORUM_UNAVAILABLE',
        `a key count needs ${needed} replicas of slot ${slots[0]}, and ${reported} of ${owners.length} answered`,
      );
  }
}

function isCountedByMajorities(placement: Placement, reports: Reports): boolean {
  for (const [owners, slots] of slotsByOwners(placement)) {
    const views = owners.map((owner) => reports.get(owner)?.total).filter((view) => view !== undefined);
    const needed = majority(owners.length);
    for (const slot of slots) {
      let known = 0;
      for (let i = 0; i < views.length; i++)
        if (views[i]!.getUint32(slot * SLOT_COUNTS_BYTES) !== UNKNOWN) known++;
      if (known < needed) return false;
    }
  }
  return true;
}

/** A member's counts for one database. Database 0 has the keys that are in no other. */
function tableOf({ total, others }: Report, database: number): DataView {
  if (database === 0 && others.size === 0) return total;
  const table = new DataView(new ArrayBuffer(COUNT_TABLE_BYTES));
  const [own, subtracted] = database === 0 ? [total, [...others.values()]] : [others.get(database), []];
  for (let at = 0; at < COUNT_TABLE_BYTES; at += 4) {
    let count = own?.getUint32(at) ?? 0;
    for (const other of subtracted) count -= other.getUint32(at);
    table.setUint32(at, total.getUint32(at) === UNKNOWN ? UNKNOWN : Math.max(0, count));
  }
  return table;
}

/** Allocates nothing per slot. @param counts those of the members that responded. */
function sumOfMedians(
  placement: Placement,
  counts: ReadonlyMap<ReplicaPeer, DataView>,
  range?: SlotRange,
): KeyCount {
  let keys = 0;
  let expiring = 0;
  let counted = 0;
  const mayHoldKeys = new Uint8Array(SLOT_COUNT);
  for (const [owners, slots] of slotsByOwners(placement)) {
    const views = owners.map((owner) => counts.get(owner)).filter((view) => view !== undefined);
    if (views.length === 0)
      throw definite('QUORUM_UNAVAILABLE', `no replica of slot ${slots[0]} is available to count its keys`);
    for (const slot of slots) {
      if (range !== undefined && !isInRange(range, slot)) continue;
      const at = slot * SLOT_COUNTS_BYTES;
      sortByCount(views, at);
      let known = views.length;
      while (known > 0 && views[known - 1]!.getUint32(at) === UNKNOWN) known--;
      if (known === 0 || views[known - 1]!.getUint32(at) > 0) mayHoldKeys[slot] = 1;
      if (known === 0) continue;
      counted++;
      const median = views[known >> 1]!;
      keys += median.getUint32(at);
      expiring += median.getUint32(at + 4);
    }
  }
  if (counted === 0)
    throw definite('QUORUM_UNAVAILABLE', 'keys are still being counted; try again in a moment');
  const share = counted / (range === undefined ? SLOT_COUNT : range.end - range.first);
  return {
    keys: Math.round(keys / share),
    expiring: Math.round(expiring / share),
    slots: () => ALL_SLOTS.filter((slot) => mayHoldKeys[slot] === 1),
    within: (part) => sumOfMedians(placement, counts, part),
  };
}

/** Sorts by the key count at offset `at`, which puts {@link UNKNOWN} last. An insertion sort, as the lists are tiny. */
function sortByCount(views: DataView[], at: number): void {
  for (let end = 1; end < views.length; end++) {
    const view = views[end]!;
    const keys = view.getUint32(at);
    let i = end;
    for (; i > 0 && views[i - 1]!.getUint32(at) > keys; i--) views[i] = views[i - 1]!;
    if (i < end) views[i] = view;
  }
}
