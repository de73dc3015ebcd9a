/**
 * Assigns the ids that make atomic operations safe to retry. See `docs/atomic-operations.md`.
 *
 * An id is kept exactly as long as some attempt has an indeterminate outcome. Once every attempt has definitely failed or
 * been refused, the next attempt starts a new request.
 */
import { definite } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Random } from '../../ports/random.ts';
import type { Body } from '../../wire/body.ts';
import { COMMAND, SET, TRANSACT } from '../../wire/message-type.ts';
import { parseClock, replyTime, requestIdField } from '../../wire/request-id.ts';
import { RequestIssuer } from '../../wire/request-issuer.ts';
import { NodeClock } from './node-clock.ts';
import type { NodeConnection } from './node-connection.ts';
import type { AtomicRequest, Request } from './request.ts';

/**
 * A node of 0.8.0 sends no clock in WELCOME until it is a member. A stamp that is too low is safe: at worst the node refuses it, and
 * the refusal brings the clock.
 */
const STAMP_WITHOUT_CLOCK = 1;

export class RequestIds {
  readonly #issuer: RequestIssuer;

  constructor(clock: Clock, random: Random) {
    this.#issuer = new RequestIssuer(clock, random);
  }

  /** The id fields of the attempt that is about to be sent; undefined if it has none. */
  attempt(request: AtomicRequest, connection: NodeConnection, nowMs: number): Body | undefined {
    const isRetry = request.failures.isInDoubt;
    if (!isRetry) this.#renew(request, connection, nowMs);
    const { trace } = request;
    const { requestId } = request.atomic;
    let id = requestId && this.#issuer.attempt(requestId, isRetry);
    if (id !== undefined && trace?.retryStampMin !== undefined)
      id = { ...id, isRetry: true, stamp: Math.max(id.stamp, trace.retryStampMin) };
    if (trace !== undefined) trace.id = id;
    return id && { request: requestIdField(id) };
  }

  #renew(request: AtomicRequest, { nodeClock }: NodeConnection, nowMs: number): void {
    this.close(request);
    request.atomic.requestId = this.#issuer.open(request.key, nodeClock?.stamp(nowMs) ?? STAMP_WITHOUT_CLOCK);
  }

  /** Handles the reply to the latest attempt: a result or a refusal. */
  onReply(request: AtomicRequest, connection: NodeConnection, reply: Body): void {
    const reading = parseClock(reply);
    if (reading !== undefined) connection.nodeClock = new NodeClock(reading, connection.lastReceivedMs);
    else connection.nodeClock?.observe(replyTime(reply));
    this.close(request, reply);
  }

  /** A plain write of this client has replaced the key's record, which raises the key's horizons to `time`. */
  onOverwritten(request: Request, connection: NodeConnection, time: number): void {
    connection.nodeClock?.observe(time);
    this.#issuer.onOverwrite(request.key);
  }

  /** No further attempt will carry the request's id. */
  close({ atomic }: AtomicRequest, reply?: Body): void {
    if (atomic.requestId !== undefined) this.#issuer.close(atomic.requestId, reply);
    atomic.requestId = undefined;
  }
}

export const NO_BOUND = definite('CONFLICT', 'the node cannot take a bounded write');

/** Gives the next attempt of a bounded SET its bound. @returns false if the request needs one, and cannot have it on this connection. */
export function assignBound({ type, trace }: Request, connection: NodeConnection, nowMs: number): boolean {
  if (trace === undefined || type !== SET) return true;
  trace.timeMax = connection.nodeClock?.bound(nowMs);
  return trace.timeMax !== undefined;
}

/**
 * The latest time (monotonic) at which a request may be resent. A transaction has no id, so an attempt with little time left
 * would risk turning a definite error into an unknown outcome.
 */
export function lastAttemptMs({ type, isReadOnly, isLongWrite, deadlineMs, timeoutMs }: Request): number {
  const isTransaction = type === TRANSACT || isLongWrite || (type === COMMAND && !isReadOnly);
  return isTransaction ? deadlineMs - timeoutMs / 2 : deadlineMs;
}
