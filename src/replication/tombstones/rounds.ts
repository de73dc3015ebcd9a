/**
 * The leader's side of one round of expiry or tombstone GC, over a batch of slots. Each replica gets one message per
 * phase, with those slots of the batch that it replicates.
 */
import { equalBytes } from '../../base/bytes.ts';
import type { Slot } from '../../ring/slot.ts';
import { collectorsOf, type Placement, type RemotePeer } from '../peer.ts';
import { COLLECT, COLLECT_EXCLUDE, COLLECT_PROMISE, EXPIRE_SLOTS } from './rpcs.ts';
import type { SlotCollection } from './slot-collection.ts';
import type { SlotExpiry } from './slot-expiry.ts';

export interface Round {
  readonly placement: Placement;
  readonly peer: (name: string) => RemotePeer | undefined;
  /** Whether the placement still holds, and the node is still running. */
  readonly isCurrent: () => boolean;
}

const RPC_TIMEOUT_MS = 10_000;

/**
 * Expires records on all live replicas at about the same time, so that their trees stay equal. A replica that misses the
 * round gets the tombstones from anti-entropy.
 * @returns the number of records that the local replica expired.
 */
export async function expiryRound(
  round: Round,
  local: SlotExpiry,
  slots: readonly Slot[],
  untilMs: number,
): Promise<number> {
  const { epoch } = round.placement;
  const calls = slotsByPeer(round, slots)
    .filter(([peer]) => peer.isLive)
    .map(([peer, shared]) =>
      peer.call(EXPIRE_SLOTS, { epoch, slots: shared, untilMs: shared.map(() => untilMs) }, RPC_TIMEOUT_MS),
    );
  return afterAll(
    local.expire(
      slots,
      slots.map(() => untilMs),
    ),
    calls,
  );
}

/** @returns the number of tombstones that the local replica removed. */
export async function collectionRound(
  round: Round,
  local: SlotCollection,
  slots: readonly Slot[],
  horizon: number,
): Promise<number> {
  const { epoch } = round.placement;
  const peers = slotsByPeer(round, slots);
  const promises = peers.map(([peer, shared]) =>
    peer.call(COLLECT_PROMISE, { epoch, slots: shared, horizon }, RPC_TIMEOUT_MS),
  );
  const own = await afterAll(local.promise(slots, horizon), promises);
  const agreed = new Map<Slot, Uint8Array>();
  for (const [i, digest] of own.entries()) if (digest !== undefined) agreed.set(slots[i]!, digest);
  for (const [i, response] of (await Promise.allSettled(promises)).entries()) {
    const digests = response.status === 'fulfilled' ? response.value.digests : [];
    for (const [j, slot] of peers[i]![1].entries())
      if (!isDigest(digests[j], agreed.get(slot))) agreed.delete(slot);
  }
  if (round.placement.absences.size > 0 && round.isCurrent())
    await storeExclusions(round, local, agreed, horizon);
  if (agreed.size === 0 || !round.isCurrent()) return 0;
  const calls = slotsByPeer(round, [...agreed.keys()]).map(([peer, shared]) => {
    const digests = shared.map((slot) => agreed.get(slot)!);
    return peer.call(COLLECT, { epoch, slots: shared, horizon, digests }, RPC_TIMEOUT_MS);
  });
  return afterAll(local.collect([...agreed.keys()], horizon, [...agreed.values()]), calls);
}

/** Removes from `agreed` each slot with an excused owner whose exclusion is not on the disks of all collectors. */
async function storeExclusions(
  round: Round,
  local: SlotCollection,
  agreed: Map<Slot, Uint8Array>,
  horizon: number,
): Promise<void> {
  const { placement } = round;
  const { epoch } = placement;
  const slots = [...agreed.keys()].filter(
    (slot) => collectorsOf(placement, slot).length < placement.owners(slot).length,
  );
  if (slots.length === 0) return;
  const digestsOf = (some: readonly Slot[]): Uint8Array[] => some.map((slot) => agreed.get(slot)!);
  const calls = slotsByPeer(round, slots).map(([peer, shared]) =>
    peer.call(COLLECT_EXCLUDE, { epoch, slots: shared, horizon, digests: digestsOf(shared) }, RPC_TIMEOUT_MS),
  );
  const stored = [new Set(await afterAll(local.exclude(slots, { epoch, horizon }, digestsOf(slots)), calls))];
  for (const reply of await Promise.allSettled(calls))
    if (reply.status === 'fulfilled') stored.push(new Set(reply.value.slots));
  for (const slot of slots)
    if (stored.filter((each) => each.has(slot)).length < collectorsOf(placement, slot).length)
      agreed.delete(slot);
}

/** Waits for the local work even if a call fails, so that none is running when the node stops. */
async function afterAll<T>(local: Promise<T>, calls: readonly Promise<unknown>[]): Promise<T> {
  await Promise.allSettled([local, ...calls]);
  return local;
}

function slotsByPeer({ placement, peer }: Round, slots: readonly Slot[]): [RemotePeer, Slot[]][] {
  const shared = new Map<RemotePeer, Slot[]>();
  for (const slot of slots) {
    for (const { name, isSelf } of collectorsOf(placement, slot)) {
      if (isSelf) continue;
      const link = peer(name);
      if (link === undefined) throw new Error(`no link to the replica ${name}`);
      if (!shared.has(link)) shared.set(link, []);
      shared.get(link)!.push(slot);
    }
  }
  return [...shared];
}

function isDigest(value: Uint8Array | undefined, digest: Uint8Array | undefined): boolean {
  return value !== undefined && digest !== undefined && equalBytes(value, digest);
}
