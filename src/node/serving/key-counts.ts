/**
 * Counts the cluster's keys, for DBSIZE. Each replica reports the per-slot counters of its Merkle trees, which needs no
 * disk reads, and the median of each slot's replicas is used.
 *
 * The count is exact while there are no writes, except that expired keys count until they become tombstones. An
 * intent counts as a key without a TTL until it is resolved. While trees are being built, as after a crash, uncounted
 * slots are extrapolated from the others, because keys spread evenly.
 */
import { viewOf } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { SYSTEM_KEYS } from '../../base/system-keys.js';
import type { Placement, ReplicaPeer } from '../../replication/peer.js';
import type { KeyHasher } from '../../ring/hash.js';
import { KeyRef } from '../../ring/key-ref.js';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.js';
import type { KeyCount } from '../../service/cluster.js';
import { CORRUPT, MISSING } from '../../storage/record-store.js';
import { isTombstone } from '../../version/record.js';
import { type Body, bytesField, requireEpoch } from '../../wire/body.js';
import { COUNT_KEYS } from '../../wire/message-type.js';
import type { PeerLink } from '../links/peer-link.js';
import type { NodeParts } from '../node-parts.js';

/** A stalled member must not delay INFO, which clients send when they connect. */
const TIMEOUT_MS = 500;
/** Two u32 per slot: all keys, and keys with a TTL. */
const ENTRY_BYTES = 8;
const COUNTS_BYTES = SLOT_COUNT * ENTRY_BYTES;
/** Sent for a slot that the replica cannot count. */
const UNKNOWN = 0xffffffff;
const UNKNOWN_BYTE = 0xff;

export class KeyCounts {
  readonly #parts: NodeParts;
  readonly #systemKeys: readonly KeyRef[];

  constructor(parts: NodeParts, hasher: KeyHasher) {
    this.#parts = parts;
    this.#systemKeys = SYSTEM_KEYS.map((key) => {
      hasher.hash(key);
      const ref = new KeyRef();
      ref.set(key, 0, key.length, hasher.hi, hasher.lo);
      return ref;
    });
  }

  /** @throws KvError `QUORUM_UNAVAILABLE` if no replica of some slot responds, or no slot has been counted yet. */
  async count(): Promise<KeyCount> {
    const { coordinator, peers, state } = this.#parts;
    const { epoch } = state;
    const counts = new Map<ReplicaPeer, DataView>([[this.#parts.self, viewOf(this.#own())]]);
    const requests = [...peers.links()]
      .filter((link) => link.isLive)
      .map((link) => this.#fetchCounts(link, epoch, counts));
    await Promise.all(requests);
    return sumOfMedians(coordinator.placement, counts);
  }

  /**
   * Estimates the cluster's key count from the local slots, without any RPC.
   * @param own the slots that this node replicates.
   */
  estimate(own: readonly Slot[]): number | undefined {
    const view = viewOf(this.#own());
    let [keys, counted] = [0, 0];
    for (const slot of own) {
      const inSlot = view.getUint32(slot * ENTRY_BYTES);
      if (inSlot === UNKNOWN) continue;
      keys += inSlot;
      counted++;
    }
    return counted === 0 ? undefined : Math.round((keys * SLOT_COUNT) / counted);
  }

  /** A member that does not respond is skipped, because its slots have other replicas. */
  async #fetchCounts(link: PeerLink, epoch: number, counts: Map<ReplicaPeer, DataView>): Promise<void> {
    const response = await link.call(COUNT_KEYS, { epoch }, TIMEOUT_MS).catch(() => undefined);
    const bytes = response === undefined ? undefined : bytesField(response, 'counts');
    if (bytes?.length === COUNTS_BYTES) counts.set(link, viewOf(bytes));
  }

  async onCount(body: Body): Promise<Body> {
    requireEpoch(body, this.#parts.state.epoch);
    return { counts: this.#own() };
  }

  #own(): Uint8Array {
    const { trees, unsynced, committer, store, dueIndex } = this.#parts;
    const bytes = new Uint8Array(COUNTS_BYTES);
    if (committer.isFailed) return bytes.fill(UNKNOWN_BYTE);
    const view = viewOf(bytes);
    trees.writeLiveCounts(view, UNKNOWN);
    for (let slot = 0; unsynced.count > 0 && slot < SLOT_COUNT; slot++)
      if (unsynced.has(slot)) bytes.fill(UNKNOWN_BYTE, slot * ENTRY_BYTES, (slot + 1) * ENTRY_BYTES);
    // The trees count system keys too, transaction records among them. A corrupt record of one is taken to be live.
    for (const { bytes: key, hashHi, hashLo } of [
      ...this.#systemKeys,
      ...dueIndex.provisional.transactionRecordKeys(),
    ]) {
      const at = slotOf(hashHi) * ENTRY_BYTES;
      const keys = view.getUint32(at);
      if (keys === 0 || keys === UNKNOWN) continue;
      const state = store.findVersion(hashHi, hashLo, key, 0, key.length);
      if (state === CORRUPT || (state !== MISSING && !isTombstone(store.bytes, store.start)))
        view.setUint32(at, keys - 1);
    }
    return bytes;
  }
}

/** Allocates nothing per slot. @param counts those of the members that responded. */
function sumOfMedians(placement: Placement, counts: ReadonlyMap<ReplicaPeer, DataView>): KeyCount {
  let keys = 0;
  let expiring = 0;
  let counted = 0;
  const slots: Slot[] = [];
  // Slots with the same owners share one list.
  const viewsByOwners = new Map<readonly ReplicaPeer[], DataView[]>();
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const owners = placement.owners(slot);
    let views = viewsByOwners.get(owners);
    if (views === undefined) {
      views = owners.flatMap((owner) => counts.get(owner) ?? []);
      viewsByOwners.set(owners, views);
    }
    if (views.length === 0)
      throw definite('QUORUM_UNAVAILABLE', `no replica of slot ${slot} is available to count its keys`);
    const at = slot * ENTRY_BYTES;
    sortByCount(views, at);
    let known = views.length;
    while (known > 0 && views[known - 1]!.getUint32(at) === UNKNOWN) known--;
    if (known === 0 || views[known - 1]!.getUint32(at) > 0) slots.push(slot as Slot);
    if (known === 0) continue;
    counted++;
    const median = views[known >> 1]!;
    keys += median.getUint32(at);
    expiring += median.getUint32(at + 4);
  }
  if (counted === 0)
    throw definite('QUORUM_UNAVAILABLE', 'keys are still being counted; try again in a moment');
  const share = counted / SLOT_COUNT;
  return { keys: Math.round(keys / share), expiring: Math.round(expiring / share), slots };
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
