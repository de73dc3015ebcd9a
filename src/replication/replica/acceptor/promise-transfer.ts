/**
 * Transfers outstanding promises from a slot's previous owner to its new owners, in the BARRIER reply. The new owners keep them as their
 * own; see `key-promises.ts`.
 */
import type { Slot } from '../../../ring/slot.ts';
import * as s from '../../../wire/schema.ts';
import { keySchema, slotSchema } from '../../slot-schemas.ts';
import type { KeyPromises, TransferredPromise } from './key-promises.ts';

/** A longer list would stall the node, so none is sent. The new owner then waits for all previous owners. */
const PROMISES_MAX = 10_000;
const BYTES_MAX = 1024 * 1024;

export const promiseSchema = s.convert(
  s.tuple(slotSchema, keySchema, s.integer(), s.integer()),
  ([slot, key, time, node]): TransferredPromise => ({ slot, key, ballot: { time, node } }),
  ({ slot, key, ballot }) => [slot, key, ballot.time, ballot.node] as const,
);

/** Undefined if there are too many. */
export function promisesToTransfer(
  promises: KeyPromises,
  slots: readonly Slot[],
): TransferredPromise[] | undefined {
  const outstanding: TransferredPromise[] = [];
  let bytes = 0;
  for (const promise of promises.fromEarlierEpoch(new Set(slots))) {
    outstanding.push(promise);
    bytes += promise.key.length;
    if (outstanding.length > PROMISES_MAX || bytes > BYTES_MAX) return undefined;
  }
  return outstanding;
}

export function promisesBySlot(
  promises: readonly TransferredPromise[],
): ReadonlyMap<Slot, readonly TransferredPromise[]> {
  const bySlot = new Map<Slot, TransferredPromise[]>();
  for (const promise of promises) {
    const others = bySlot.get(promise.slot);
    if (others === undefined) bySlot.set(promise.slot, [promise]);
    else others.push(promise);
  }
  return bySlot;
}
