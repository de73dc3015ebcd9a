/** Fencing of peer RPCs by the epoch of the sender's configuration. */
import { definite, type KvError } from '../base/errors.ts';
import * as s from './schema.ts';

/** A missing or invalid epoch fails both checks below. */
export const senderEpoch = s.fallback(s.integer(1, 0xffffffff), Infinity);

/**
 * Fences a request that was sent under a different configuration.
 * @param epoch this node's epoch.
 * @throws KvError `EPOCH_MISMATCH`.
 */
export function requireEpoch(request: { readonly epoch: number }, epoch: number): void {
  if (request.epoch !== epoch) throw epochMismatch(epoch);
}

/** Like {@link requireEpoch}, but accepts requests from older epochs. */
export function requireEpochReached(request: { readonly epoch: number }, epoch: number): void {
  if (request.epoch > epoch) throw epochMismatch(epoch);
}

/** @param epoch this node's epoch. */
export function epochMismatch(epoch: number): KvError {
  return definite('EPOCH_MISMATCH', `this node's configuration is at epoch ${epoch}`);
}
