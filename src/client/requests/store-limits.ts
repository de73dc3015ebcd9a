/** Asks a node what the cluster can store, for `kvcli import` and `kvcli restore`. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { LIMITS_RPC } from '../../wire/requests/admin.js';
import type { ReplyOf } from '../../wire/requests/client-rpc.js';
import type { Request } from '../transport/request.js';
import { bodyRequest } from './operations.js';

/** A node of an older release reports none of these. */
export interface StoreLimits {
  /** Whether the cluster's feature level allows collections and databases other than 0. */
  readonly anyType: boolean;
  /** Set if it allows streams, and uploads in parts. */
  readonly parts?: true;
  /** Set if it allows TTLs on hash fields. */
  readonly fieldTtls?: true;
  /** Set if a hash can keep the order of its fields. */
  readonly fieldOrder?: true;
  readonly collectionBytesMax: number | undefined;
  /** The node's clock, in ms since 1970. */
  readonly nowMs: number | undefined;
}

export function limitsRequest(): Request {
  return bodyRequest(
    { rpc: LIMITS_RPC, body: { limits: true }, result: limitsOf },
    {},
    REQUEST_TIMEOUT_MS_MAX,
  );
}

function limitsOf({ limits = {} }: ReplyOf<typeof LIMITS_RPC>): StoreLimits {
  const { anyType = false, parts, fieldTtls, fieldOrder, collectionBytesMax, nowMs } = limits;
  return {
    anyType,
    ...(parts && { parts }),
    ...(fieldTtls && { fieldTtls }),
    ...(fieldOrder && { fieldOrder }),
    collectionBytesMax,
    nowMs,
  };
}
