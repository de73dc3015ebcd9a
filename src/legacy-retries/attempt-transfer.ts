/**
 * Transfers a replica's recent attempts and their coverage to a slot's new owners, in the BARRIER reply. Without it, a
 * retried request could take effect once on the previous owners and again on the new ones.
 */
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.js';
import type { Slot } from '../ring/slot.js';
import type { Body } from '../wire/body.js';
import * as s from '../wire/schema.js';
import { type AttemptedBatch, type AttemptTable, CHECKED_ID_BYTES } from './attempt-table.js';
import { attemptTransfer } from './rpcs.js';

export interface TransferredAttempts {
  /** For how long the sender has seen every attempt; 0 if the list is incomplete. */
  readonly coverageMs: number;
  readonly batches: readonly AttemptedBatch[];
}

/**
 * A larger transfer would stall the node, so nothing is sent. Retries in flight then report an indeterminate outcome.
 */
const REQUESTS_MAX = 2000;
const BYTES_MAX = 4 * 1024 * 1024;

/** The fields to add to the reply. */
export function encodeAttempts(table: AttemptTable, slots: readonly Slot[]): Body {
  const batches: AttemptedBatch[] = [];
  let [count, bytes] = [0, 0];
  for (const { slot, ballot, requests, replies, replicas } of table.batchesIn(new Set(slots))) {
    batches.push({ slot, ballot, requests, replies, replicas });
    count += requests.length;
    bytes += replies.reduce((sum, reply) => sum + CHECKED_ID_BYTES + (reply?.length ?? 0), 0);
    if (count > REQUESTS_MAX || bytes > BYTES_MAX) return {};
  }
  const knownFor = slots.reduce((least, slot) => Math.min(least, table.coverageMs(slot)), Infinity);
  return attemptTransfer.write({
    callsKnownFor: Math.min(knownFor, REQUEST_TIMEOUT_MS_MAX),
    calls: batches,
  }) as Body;
}

/** Missing fields (too many entries, or an older release) and malformed ones mean zero coverage. */
export function decodeAttempts(reply: Body): TransferredAttempts {
  const { callsKnownFor = 0, calls = [] } = s.parse(attemptTransfer, reply) ?? {};
  return { coverageMs: callsKnownFor, batches: calls };
}
