/** Decides whether a coordinator can accept an atomic operation's request id. */
import { RECEIPTS_LEVEL } from '../../membership/config/feature-level.js';
import type { RequestContext } from '../coordinator/request.js';
import type { AtomicOperation } from './operation.js';

const LEVEL_TOO_LOW = `request ids need feature level ${RECEIPTS_LEVEL}, which this node has not reached; try again`;
const STAMP_AHEAD = "the request's stamp is ahead of this node's clock; try again";

/** @returns false after answering an operation that must not be queued. */
export function admitRequestId(
  operation: AtomicOperation,
  { placement, hybridClock }: RequestContext,
): boolean {
  const { request } = operation;
  if (request === undefined) return true;
  if (placement.featureLevel < RECEIPTS_LEVEL) operation.onError('CONFIG_CHANGING', LEVEL_TOO_LOW, true);
  else if (hybridClock.admitsStamp(request.stamp)) return true;
  // A retry cannot change its stamp. Heartbeats soon advance this clock to that of the node that the stamp came from.
  else if (request.isRetry) operation.onError('CLOCK_NOT_READY', STAMP_AHEAD, true);
  else operation.onRefused!();
  return false;
}
