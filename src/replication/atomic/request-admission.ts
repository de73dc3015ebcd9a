/** Decides whether a coordinator can accept an atomic operation's request id. */
import type { HybridClock } from '../../version/hybrid-clock.ts';
import type { AtomicOperation } from './operation.ts';

const STAMP_AHEAD = "the request's stamp is ahead of this node's clock; try again";

/** @returns false after answering an operation that must not be queued. */
export function admitRequestId(operation: AtomicOperation, hybridClock: HybridClock): boolean {
  const { request } = operation;
  if (request === undefined || hybridClock.admitsStamp(request.stamp)) return true;
  // A retry cannot change its stamp. Heartbeats soon advance this clock to that of the node that the stamp came from.
  if (request.isRetry) operation.onError('CLOCK_NOT_READY', STAMP_AHEAD, true);
  else operation.onRefused!();
  return false;
}
