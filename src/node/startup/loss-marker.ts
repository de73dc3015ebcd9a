/**
 * The loss marker: the durable record that writes may be missing. The evidence of a loss is short-lived, so the node stores the marker
 * before anything else, even if its start or reopen then fails. It stays until `replication/recovery/recovering-slots.ts` has stored the
 * non-voting slots in its place.
 *
 * It holds one bit per slot, or nothing for all slots. For a full loss, one more byte follows the bits.
 */
import type { EngineReader, StorageEngine } from '../../ports/storage-engine.ts';
import { lossInRecovery } from '../../replication/recovery/recovering-slots.ts';
import type { Loss, LostSlots } from '../../replication/recovery/recovery-quorum.ts';
import { NonVotingSlots } from '../../replication/replica/non-voting-slots.ts';
import { ALL_SLOTS, SLOT_COUNT } from '../../ring/slot.ts';
import { LOSS_KEY, UNSYNCED_KEY } from '../../storage/keyspace.ts';

const BITMAP_BYTES = SLOT_COUNT / 8;

export const LOST_TAIL: LostSlots = { loss: 'end', slots: ALL_SLOTS };
export const LOST_EVERYTHING: LostSlots = { loss: 'everything', slots: ALL_SLOTS };

/** All the slots, with the worst of the losses; undefined if no slot is lost. */
export function combineLosses(...found: (LostSlots | undefined)[]): LostSlots | undefined {
  const losses = found.filter((each): each is LostSlots => each !== undefined && each.slots.length > 0);
  if (losses.length === 0) return undefined;
  const loss = losses.some((each) => each.loss === 'everything') ? 'everything' : 'end';
  return { loss, slots: [...new Set(losses.flatMap(({ slots }) => slots))] };
}

export function storedLoss(engine: EngineReader): LostSlots | undefined {
  const stored = engine.getSync(LOSS_KEY);
  if (stored === undefined) return undefined;
  if (stored.length === 0) return LOST_TAIL;
  const slots = new NonVotingSlots();
  if (!slots.restore(stored.subarray(0, BITMAP_BYTES))) return LOST_EVERYTHING;
  return { loss: stored.length === BITMAP_BYTES ? 'end' : 'everything', slots: slots.slots() };
}

/** The worst loss that the node has yet to recover from, whether this run or an earlier one found it. */
export function pendingLoss(engine: EngineReader): Loss | undefined {
  const losses = [storedLoss(engine)?.loss, lossInRecovery(engine.getSync(UNSYNCED_KEY))];
  return losses.includes('everything') ? 'everything' : (losses[0] ?? losses[1]);
}

/**
 * Adds losses to the marker, and resolves when that is on disk. It writes to the engine itself, so no batch may be in flight.
 * The first call after an open must include the damage that the engine has reported.
 */
export async function storeLosses(
  engine: StorageEngine,
  ...losses: (LostSlots | undefined)[]
): Promise<void> {
  const found = combineLosses(...losses);
  const all = found && combineLosses(found, storedLoss(engine));
  if (all === undefined) return;
  const batch = engine.batch();
  batch.put(LOSS_KEY, encodeLoss(all));
  await new Promise<void>((resolve, reject) => {
    batch.write(true, (error) => (error === undefined ? resolve() : reject(error)));
  });
  if (engine.hasDroppedWrites) await engine.onDamageStored();
}

/** The marker's stored form. */
export function encodeLoss({ loss, slots }: LostSlots): Uint8Array {
  if (loss === 'end' && slots.length === SLOT_COUNT) return new Uint8Array(0);
  const bits = new NonVotingSlots();
  for (const slot of slots) bits.add(slot);
  return loss === 'end' ? bits.encode() : Uint8Array.of(...bits.encode(), 1);
}
