/** Builds the TRANSACT requests behind `transaction`, and parses their replies. */

import { toBytes } from '../../base/bytes.js';
import { DATABASE_PREFIX_BYTES } from '../../base/databases.js';
import { definite } from '../../base/errors.js';
import { FRAME_BYTES_MAX } from '../../base/limits.js';
import { type Body, integerField } from '../../wire/body.js';
import type { Frame } from '../../wire/frame.js';
import { TRANSACT } from '../../wire/message-type.js';
import { type ReplyReader, Request } from '../transport/request.js';
import { readResult } from './replies.js';

/** A condition or an operation, as it is sent. */
export type Step = Body & { readonly key: Uint8Array; readonly value?: Uint8Array };

export interface Commit {
  readonly conditions: readonly Step[];
  readonly operations: readonly Step[];
}

/** The outcome of a commit: done, or the key of a read that is out of date. */
export type Committed = true | { readonly changed: Uint8Array };

export interface Grant {
  /** Undefined if the keys are still taken. */
  readonly reservation: number | undefined;
  /** Another transaction had some of the keys first. */
  readonly waited: boolean;
  /** Plain writes to the keys are held back. Nodes before 0.4.0 never do that. */
  readonly claimed: boolean;
}

export interface Reserve {
  readonly keys: readonly Uint8Array[];
  /** The time since the transaction began. */
  readonly ageMs: number;
  readonly wantsClaim: boolean;
}

export interface RequestLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Reservations are local to a node, so all clients route them, and the commits that use them, by this key. Contended keys
 * then also have one coordinator, which can use the fast path of atomic operations.
 */
const RESERVATIONS_KEY = toBytes('reservations');
/** An upper bound on the encoded size of a step without its user key and value, and of the fields around the steps. */
const STEP_OVERHEAD_BYTES = 64 + DATABASE_PREFIX_BYTES;
const FRAME_OVERHEAD_BYTES = 128;

/** Resolves with {@link Committed}. A commit that writes has no request id, so only definite failures are retried. */
export function commitRequest(commit: Commit, grant: Grant | undefined, limits: RequestLimits): Request {
  const { conditions, operations } = commit;
  const reservation = grant?.reservation;
  const readReply = (frame: Frame): Committed | undefined => {
    const { results, failed } = readResult(frame) ?? {};
    if (Array.isArray(results)) return true;
    const changed = typeof failed === 'number' ? conditions[failed]?.key : undefined;
    return changed && { changed };
  };
  const route = reservation === undefined ? (operations[0] ?? conditions[0])?.key : RESERVATIONS_KEY;
  const body = { conditions, operations, reservation, claimed: grant?.claimed || undefined };
  const request = transactRequest(body, [...conditions, ...operations], route, readReply, limits);
  request.isReadOnly = operations.length === 0;
  return request;
}

/** Resolves with a {@link Grant}. */
export function reserveRequest({ keys, ageMs, wantsClaim }: Reserve, limits: RequestLimits): Request {
  const body = { reserve: keys, age: Math.floor(ageMs), claim: wantsClaim || undefined };
  const steps = keys.map((key) => ({ key }));
  const request = transactRequest(body, steps, RESERVATIONS_KEY, readGrant, limits);
  request.isReadOnly = true;
  // Another node would grant it at once, since it does not know the rivals.
  request.isSingleAttempt = true;
  return request;
}

function readGrant(frame: Frame): Grant | undefined {
  const body = readResult(frame);
  if (typeof body?.waited !== 'boolean') return undefined;
  return {
    reservation: integerField(body, 'reservation', 0, Number.MAX_SAFE_INTEGER),
    waited: body.waited,
    claimed: body.claimed === true,
  };
}

/** @throws KvError `TOO_LARGE`, because a node closes the connection at an oversized frame. */
function transactRequest(
  body: Body,
  steps: readonly Step[],
  route: Uint8Array | undefined,
  readReply: ReplyReader<unknown>,
  { timeoutMs, signal }: RequestLimits,
): Request {
  const bytes = steps.reduce(
    (sum, { key, value }) => sum + key.length + (value?.length ?? 0) + STEP_OVERHEAD_BYTES,
    FRAME_OVERHEAD_BYTES,
  );
  if (bytes > FRAME_BYTES_MAX) {
    const limit = `a request is limited to ${FRAME_BYTES_MAX}, so split it`;
    throw definite('TOO_LARGE', `the transaction needs ${bytes} bytes; ${limit}`);
  }
  const request = new Request(TRANSACT, route, readReply, timeoutMs, signal);
  request.body = body;
  request.bodyBytes = bytes;
  request.ignoresDistance = route === RESERVATIONS_KEY;
  return request;
}
