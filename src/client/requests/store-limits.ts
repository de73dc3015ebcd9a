/** Asks a node what the cluster can store, for `kvcli import` and `kvcli restore`. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { LIMITS_RPC } from '../../wire/requests/admin.ts';
import type { ReplyOf } from '../../wire/requests/client-rpc.ts';
import type { Request } from '../transport/request.ts';
import { bodyRequest } from './operations.ts';

export interface StoreLimits {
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
  const { fieldOrder, collectionBytesMax, nowMs } = limits;
  return {
    ...(fieldOrder && { fieldOrder }),
    collectionBytesMax,
    nowMs,
  };
}
