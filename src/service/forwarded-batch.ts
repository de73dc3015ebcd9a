/** A batch of operations on one key that one node forwards to another (CHANGES): its target, parsing and execution. */
import { definite, indefinite, KvError } from '../base/errors.js';
import { requireKey } from '../base/limits.js';
import { FROM_NODE } from '../base/origin.js';
import { areMaps } from '../ops/sequence.js';
import type { RemotePeer } from '../replication/peer.js';
import { arrayField, type Body, bytesField } from '../wire/body.js';
import { type Executor, type RetryIdentity, replyOf } from './executor.js';

/** How long the sender waits for a reply at most, and how long the receiver tries. */
export const FORWARD_TIMEOUT_MS = 500;

/** A batch with a request id ends before its answers exceed this, so that they fit in a receipt. */
export const ANSWER_BYTES_MAX = 16 * 1024;

export interface Batch {
  readonly key: Uint8Array;
  readonly changes: readonly Body[];
  /** The last operation needs a version of its own. */
  readonly wantsVersion: boolean;
  /** Operations are left out from the first one whose result would exceed this total. Undefined: all must run. */
  readonly answerBytesMax?: number;
}

/** Both ends of CHANGES. Replies have `answers`, each with its `version`. */
export interface Forwarder {
  /**
   * @param timeoutMs for the target's reply.
   * @param deadlineMs for the retry on this node, should that reply not arrive (monotonic).
   * @returns the reply, or undefined if the batch has definitely not run.
   * @throws KvError
   */
  forward(batch: Batch, timeoutMs: number, deadlineMs: number): Promise<Body | undefined>;
  /** Executes a batch that a peer has forwarded. */
  onChanges(body: Body): Promise<Body>;
}

/** The node that operations on this key should be forwarded to, if any. */
export function forwardingTarget(executor: Executor, key: Uint8Array): RemotePeer | undefined {
  const { coordinator } = executor;
  return coordinator.hasContendedKeys ? coordinator.forwardingTargetOf(executor.keyRef(key)) : undefined;
}

/** @throws KvError `BAD_REQUEST` */
export function parseBatch(body: Body): Batch {
  const [key, changes] = [bytesField(body, 'key'), arrayField(body, 'changes')];
  if (key === undefined || !areMaps(changes)) throw definite('BAD_REQUEST', 'malformed CHANGES');
  return { key: requireKey(key), changes, wantsVersion: body.wantsVersion === true };
}

/** Executes the batch as one atomic operation. Resolves with the reply to CHANGES. @throws KvError */
export async function executeBatch(
  executor: Executor,
  batch: Batch,
  identity: RetryIdentity | undefined,
  timeoutMs = FORWARD_TIMEOUT_MS,
): Promise<Body> {
  const { key, changes, wantsVersion, answerBytesMax } = batch;
  const sequence = { op: 'sequence', operations: changes, answerBytesMax } as const;
  const executed = await executor.write(key, sequence, {
    origin: FROM_NODE,
    timeoutMs,
    wantsVersion,
    identity,
  });
  const reply = replyOf(executed, identity);
  return {
    ...reply,
    answers: (executed.result.answers ?? []).map((each) => ({ version: reply.version, ...each })),
  };
}

/** Retries the batch on this node, after a forwarded attempt with an indeterminate outcome. However this fails, that attempt may have run. */
export async function retryBatch(
  executor: Executor,
  batch: Batch,
  identity: RetryIdentity,
  deadlineMs: number,
): Promise<Body> {
  try {
    return await executeBatch(
      executor,
      batch,
      identity,
      Math.max(1, deadlineMs - executor.clock.monotonicMs()),
    );
  } catch (error) {
    throw error instanceof KvError ? indefinite(error.code, error.message, error) : error;
  }
}
