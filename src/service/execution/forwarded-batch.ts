/** A batch of operations on one key that one node forwards to another (CHANGES): its target, parsing and execution. */

import { indefinite, KvError } from '../../base/errors.ts';
import { requireKey } from '../../base/limits.ts';
import { areMaps } from '../../ops/sequence.ts';
import { hasSelf, isResponsive, type RemotePeer } from '../../replication/peer.ts';
import { slotOf } from '../../ring/slot.ts';
import { NODE_TERMS, type RequestTerms } from '../../scheduling/request-terms.ts';
import { ticketSchema } from '../../transactions/forwarding/rpcs.ts';
import type { Body } from '../../wire/body.ts';
import { peerRpc, type RequestOf } from '../../wire/peer-rpc.ts';
import { requestIdSchema } from '../../wire/request-id.ts';
import * as s from '../../wire/schema.ts';
import { type Execution, type Executor, type RetryIdentity, replyOf } from './executor.ts';

const FORWARD_TIMEOUT_MS = 500;
/** The hop, the batch in flight on the target, and this batch take five, and more after a conflict. */
const FORWARD_ROUND_TRIPS = 15;

/** A batch with a request id ends before its answers exceed this, so that they fit in a receipt. */
export const ANSWER_BYTES_MAX = 16 * 1024;

export const CHANGES = peerRpc('CHANGES', 0x6e, {
  request: s.map({
    key: s.bytes,
    /** Each operation is validated when it runs, and fails alone. */
    changes: s.matching((wire): wire is readonly Body[] => Array.isArray(wire) && areMaps(wire)),
    wantsVersion: s.flag,
    request: s.optional(requestIdSchema),
    ticket: s.optional(ticketSchema),
  }),
  /** The reply to a client's CHANGE, which the sender reads as a client does. */
  reply: s.opaqueMap,
});

export interface ForwardedBatch {
  readonly key: Uint8Array;
  readonly changes: readonly Body[];
  /** The last operation needs a version of its own. */
  readonly wantsVersion: boolean;
  /** Operations are left out from the first one whose result would exceed this total. Undefined: all must run. */
  readonly answerBytesMax?: number;
  /** On the sender: the terms of a retry there, if they are not the node's own. */
  readonly retryTerms?: RequestTerms | undefined;
}

/** The node that operations on this key should be forwarded to, if any. */
export function forwardingTarget(executor: Executor, key: Uint8Array): RemotePeer | undefined {
  const { coordinator } = executor;
  return coordinator.hasContendedKeys ? coordinator.forwardingTargetOf(executor.keyRef(key)) : undefined;
}

/** The same for a key whose pages this node would have to fetch. */
export function treeTarget(executor: Executor, key: Uint8Array): RemotePeer | undefined {
  const { pages, placement } = executor.coordinator;
  const ref = executor.keyRef(key);
  if (!pages.remoteTrees.has(ref)) return undefined;
  const owners = placement.owners(slotOf(ref.hashHi));
  return hasSelf(owners) ? undefined : (owners.find(isResponsive) as RemotePeer | undefined);
}

/** How long the sender waits for a reply at most, and how long the receiver tries. */
export function forwardTimeoutMs({ coordinator }: Executor): number {
  return coordinator.roundTrips.waitMs(FORWARD_TIMEOUT_MS, FORWARD_ROUND_TRIPS);
}

/** @throws KvError if the key is empty or too long. */
export function batchOf({ key, changes, wantsVersion = false }: RequestOf<typeof CHANGES>): ForwardedBatch {
  return { key: requireKey(key), changes, wantsVersion };
}

type Timing = Pick<Execution, 'timeoutMs' | 'terms'>;

const FORWARDED_TERMS = NODE_TERMS.with({ timeout: 'forwarded' });

/** Executes the batch as one atomic operation. Resolves with the reply to CHANGES. @throws KvError */
export async function executeBatch(
  executor: Executor,
  batch: ForwardedBatch,
  identity: RetryIdentity | undefined,
  timing: Timing = { timeoutMs: forwardTimeoutMs(executor), terms: FORWARDED_TERMS },
): Promise<Body> {
  const { key, changes, wantsVersion, answerBytesMax } = batch;
  const sequence = { op: 'sequence', operations: changes, answerBytesMax } as const;
  const executed = await executor.write(key, sequence, {
    ...timing,
    wantsVersion,
    identity,
    givesUp: answerBytesMax !== undefined && changes.some(mayBeLong) ? 'early' : undefined,
  });
  const reply = replyOf(executed, identity);
  return {
    ...reply,
    answers: (executed.result.answers ?? []).map((each) => ({ version: reply.version, ...each })),
  };
}

/** A long command returns to its sender, which can run it as a transaction. */
function mayBeLong({ op, stopsAtLimit }: Body): boolean {
  return op === 'changeCollection' || stopsAtLimit === true;
}

/** Retries the batch on this node, after a forwarded attempt with an indeterminate outcome. However this fails, that attempt may have run. */
export async function retryBatch(
  executor: Executor,
  batch: ForwardedBatch,
  identity: RetryIdentity,
  deadlineMs: number,
): Promise<Body> {
  try {
    return await executeBatch(executor, batch, identity, retryTiming(executor, batch, deadlineMs));
  } catch (error) {
    throw error instanceof KvError ? indefinite(error.code, error.message, error) : error;
  }
}

function retryTiming(
  { clock, coordinator }: Executor,
  { retryTerms }: ForwardedBatch,
  deadlineMs: number,
): Timing {
  const timeoutMs = Math.max(1, deadlineMs - clock.monotonicMs());
  if (retryTerms === undefined || timeoutMs > coordinator.roundTrips.requestTimeoutMs)
    return { timeoutMs, terms: NODE_TERMS };
  return { timeoutMs: 0, terms: retryTerms };
}
