/**
 * What an owner of slots tells those who take them over of its promises to atomic operations that are open since before. They keep them
 * as their own; see `key-promises.ts`.
 */
import { isSlot, type Slot } from '../../../ring/slot.js';
import { arrayField, type Body } from '../../../wire/body.js';
import type { KeyPromises, TransferredPromise } from './key-promises.js';

/** More are not told, which would hold up the node: whoever takes the slots over waits until it has heard all their owners. */
const PROMISES_MAX = 10_000;
const BYTES_MAX = 1024 * 1024;

/** As a field of an answer. */
export function encodePromises(promises: KeyPromises, slots: readonly Slot[]): Body {
  const open: unknown[] = [];
  let bytes = 0;
  for (const { slot, key, ballot } of promises.fromBefore(new Set(slots))) {
    open.push([slot, key, ballot.time, ballot.node]);
    bytes += key.length;
    if (open.length > PROMISES_MAX || bytes > BYTES_MAX) return {};
  }
  return { promises: open };
}

/** What an answer says of them, by slot; undefined: not all, or it is of an earlier version, and says nothing. */
export function decodePromises(answer: Body): ReadonlyMap<Slot, readonly TransferredPromise[]> | undefined {
  const promises = arrayField(answer, 'promises');
  if (promises === undefined) return undefined;
  const bySlot = new Map<Slot, TransferredPromise[]>();
  for (const told of promises) {
    const promise = oldPromise(told);
    if (promise === undefined) return undefined;
    const others = bySlot.get(promise.slot);
    if (others === undefined) bySlot.set(promise.slot, [promise]);
    else others.push(promise);
  }
  return bySlot;
}

function oldPromise(told: unknown): TransferredPromise | undefined {
  if (!Array.isArray(told)) return undefined;
  const [slot, key, time, node] = told as unknown[];
  if (!isSlot(slot as number) || !(key instanceof Uint8Array)) return undefined;
  if (!Number.isSafeInteger(time) || !Number.isSafeInteger(node)) return undefined;
  return { slot: slot as Slot, key, ballot: { time: time as number, node: node as number } };
}
