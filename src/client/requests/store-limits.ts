/** Asks a node what the cluster can store, for `kvcli import` and `kvcli restore`. */
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.js';
import { integerField, mapField } from '../../wire/body.js';
import type { Frame } from '../../wire/frame.js';
import { RING } from '../../wire/message-type.js';
import type { Request } from '../transport/request.js';
import { bodyRequest } from './operations.js';
import { readResult } from './replies.js';

/** A node of an older release reports none of these. */
export interface StoreLimits {
  /** Whether the cluster's feature level allows collections and databases other than 0. */
  readonly anyType: boolean;
  /** Set if it allows streams, and uploads in parts. */
  readonly parts?: true;
  readonly collectionBytesMax: number | undefined;
  /** The node's clock, in ms since 1970. */
  readonly nowMs: number | undefined;
}

export function limitsRequest(): Request {
  return bodyRequest(
    { type: RING, body: { limits: true }, readReply: readLimits },
    {},
    REQUEST_TIMEOUT_MS_MAX,
  );
}

function readLimits(frame: Frame): StoreLimits | undefined {
  const reply = readResult(frame);
  if (reply === undefined) return undefined;
  const limits = mapField(reply, 'limits') ?? {};
  return {
    anyType: limits.anyType === true,
    ...(limits.parts === true && { parts: true }),
    collectionBytesMax: integerField(limits, 'collectionBytesMax', 1, Number.MAX_SAFE_INTEGER),
    nowMs: integerField(limits, 'nowMs', 0, Number.MAX_SAFE_INTEGER),
  };
}
