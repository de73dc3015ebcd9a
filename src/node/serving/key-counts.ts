/**
 * Counts the cluster's keys, for DBSIZE. Each replica reports the per-slot counters of its Merkle trees, which needs no
 * disk reads, and the median of each slot's replicas is used.
 *
 * The count is exact while there are no writes, except that expired keys count until they become tombstones. While
 * trees are being built, as after a crash, uncounted slots are extrapolated from the others, because keys spread
 * evenly.
 */
import { viewOf } from '../../base/bytes.js';
import { definite } from '../../base/errors.js';
import { SYSTEM_KEYS } from '../../base/system-keys.js';
import type { ReplicaPeer } from '../../replication/peer.js';
import type { KeyHasher } from '../../ring/hash.js';
import { SLOT_COUNT, type Slot, slotOf } from '../../ring/slot.js';
import type { KeyCount } from '../../service/cluster.js';
import { MISSING } from '../../storage/record-store.js';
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

export class KeyCounts {
  readonly #parts: NodeParts;
  readonly #systemKeys: readonly { key: Uint8Array; hi: number; lo: number }[];

  constructor(parts: NodeParts, hasher: KeyHasher) {
    this.#parts = parts;
    this.#systemKeys = SYSTEM_KEYS.map((key) => {
      hasher.hash(key);
      return { key, hi: hasher.hi, lo: hasher.lo };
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
    let keys = 0;
    let expiring = 0;
    let counted = 0;
    const slots: Slot[] = [];
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const views = coordinator.placement.owners(slot).flatMap((owner) => counts.get(owner) ?? []);
      if (views.length === 0)
        throw definite('QUORUM_UNAVAILABLE', `no replica of slot ${slot} is available to count its keys`);
      const known = views
        .map((view) => ({
          keys: view.getUint32(slot * ENTRY_BYTES),
          expiring: view.getUint32(slot * ENTRY_BYTES + 4),
        }))
        .filter((count) => count.keys !== UNKNOWN);
      if (known.some((count) => count.keys > 0) || known.length === 0) slots.push(slot as Slot);
      if (known.length === 0) continue;
      counted++;
      known.sort((a, b) => a.keys - b.keys);
      const median = known[known.length >> 1]!;
      keys += median.keys;
      expiring += median.expiring;
    }
    if (counted === 0)
      throw definite('QUORUM_UNAVAILABLE', 'keys are still being counted; try again in a moment');
    const share = counted / SLOT_COUNT;
    return { keys: Math.round(keys / share), expiring: Math.round(expiring / share), slots };
  }

  /**
   * Estimates the cluster's key count from the local slots, without any RPC.
   * @param own the slots that this node replicates.
   */
  estimate(own: readonly Slot[]): number | undefined {
    const { trees } = this.#parts;
    let [keys, counted] = [0, 0];
    for (const slot of own) {
      if (!this.#isKnown(slot)) continue;
      keys += trees.recordsIn(slot) - trees.tombstonesIn(slot) - this.#systemKeysIn(slot);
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

  /** The trees count system keys too. Those are never deleted, so any record of one is live. */
  #systemKeysIn(slot: number): number {
    const { store, trees } = this.#parts;
    let count = 0;
    for (const { key, hi, lo } of this.#systemKeys) {
      const isCandidate = slotOf(hi) === slot && trees.recordsIn(slot) > trees.tombstonesIn(slot);
      if (isCandidate && store.find(hi, lo, key, 0, key.length) !== MISSING) count++;
    }
    return count;
  }

  #isKnown(slot: number): boolean {
    const { trees, unsynced, committer } = this.#parts;
    return !committer.isFailed && trees.isBuilt(slot) && !unsynced.has(slot);
  }

  #own(): Uint8Array {
    const { trees } = this.#parts;
    const bytes = new Uint8Array(COUNTS_BYTES);
    const view = viewOf(bytes);
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const counts = this.#isKnown(slot) ? trees.counts(slot) : undefined;
      const keys =
        counts === undefined ? UNKNOWN : counts.records - counts.tombstones - this.#systemKeysIn(slot);
      view.setUint32(slot * ENTRY_BYTES, keys);
      view.setUint32(slot * ENTRY_BYTES + 4, counts?.expiring ?? UNKNOWN);
    }
    return bytes;
  }
}
