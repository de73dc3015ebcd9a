/**
 * The errors reported to clients, peers and operators. Each has a stable `code` and a `definite` flag, which separates
 * "did not happen" from "may have taken effect" (the distinction that Maelstrom makes).
 */
import { REASONS, type Reason, reasonOf } from './error-reasons.ts';

/**
 * Stable error codes. A code is never renamed or reused.
 *
 * - `BAD_REQUEST`: the request is malformed or out of range. Retrying it fails again.
 * - `TOO_LARGE`: a key, value or frame exceeds its limit.
 * - `WRONG_TYPE`: the key holds another type of value than the operation needs, such as a hash for `get`.
 * - `SCRIPT_FAILED`: a Lua script did not compile, exceeded a limit, or ended with an error, which keeps its earlier writes.
 * - `UNKNOWN_TYPE`: the node does not support this message type.
 * - `QUORUM_UNAVAILABLE`: fewer than R or W replicas are available. Indeterminate if the write was already sent to some.
 * - `QUORUM_TIMEOUT`: too few replicas responded before the deadline.
 * - `QUORUM_CONTESTED`: concurrent writes left the outcome of this write indeterminate.
 * - `BUSY`: the node is overloaded, starting or shutting down. Retry after a pause.
 * - `LOADING`: a backup is being restored into the cluster. Retry after a pause.
 * - `CLOCK_NOT_READY`: the node cannot issue versions yet. Retry, or use another node.
 * - `STORAGE_FAILED`: the node's storage engine failed. The node is excluded from quorums until it reopens the engine.
 * - `NO_SPACE`: too few replicas have the disk space or memory for this write. Reads and deletes still work.
 * - `SYNCING`: the replica lost data and does not vote on this slot until it has recovered it.
 * - `EPOCH_MISMATCH`: the sender and the receiver have different cluster configurations.
 * - `JOIN_REFUSED`: the cluster cannot admit this node. The message gives the reason.
 * - `CONFIG_CHANGING`: another cluster change is being decided, or too few configuration acceptors respond.
 * - `NOT_A_MEMBER`: the node is not, or not yet, a member of a cluster.
 * - `REMOVED`: the node has been removed from its cluster.
 * - `AUTH_REQUIRED`: the caller has not logged in, or its user has since been deleted or disabled.
 * - `AUTH_FAILED`: the user name, password or cluster secret is wrong.
 * - `PERMISSION_DENIED`: the user may not run this command, or may not access this key.
 * - `CONNECTION_LOST`, `CONNECT_FAILED`, `TIMEOUT`, `ABORTED`, `CLOSED`: raised by the client library.
 * - `CONFLICT`: raised by the client library if every attempt of a transaction conflicted with other writes, or a
 *   leased key was lost.
 * - `PROTOCOL`: the other side violated the protocol.
 * - `INTERNAL`: a bug in Quoral. Please report it.
 */
export type ErrorCode =
  | 'BAD_REQUEST'
  | 'TOO_LARGE'
  | 'WRONG_TYPE'
  | 'SCRIPT_FAILED'
  | 'UNKNOWN_TYPE'
  | 'QUORUM_UNAVAILABLE'
  | 'QUORUM_TIMEOUT'
  | 'QUORUM_CONTESTED'
  | 'BUSY'
  | 'LOADING'
  | 'CLOCK_NOT_READY'
  | 'STORAGE_FAILED'
  | 'NO_SPACE'
  | 'SYNCING'
  | 'EPOCH_MISMATCH'
  | 'JOIN_REFUSED'
  | 'CONFIG_CHANGING'
  | 'NOT_A_MEMBER'
  | 'REMOVED'
  | 'AUTH_REQUIRED'
  | 'AUTH_FAILED'
  | 'PERMISSION_DENIED'
  | 'CONNECTION_LOST'
  | 'CONNECT_FAILED'
  | 'TIMEOUT'
  | 'ABORTED'
  | 'CLOSED'
  | 'CONFLICT'
  | 'PROTOCOL'
  | 'INTERNAL';

/** Options of {@link KvError}. */
export interface KvErrorOptions {
  /** True if the operation did not take effect and never will. False if it may have, or still may. */
  readonly definite: boolean;
  readonly cause?: unknown;
}

/** An error from Quoral's public API. Check `definite` before retrying a write. */
export class KvError extends Error {
  readonly code: ErrorCode;
  readonly definite: boolean;

  constructor(code: ErrorCode, message: string, options: KvErrorOptions) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'KvError';
    this.code = code;
    this.definite = options.definite;
  }
}

/** A definite error: the operation did not happen. */
export function definite(code: ErrorCode, message: string, cause?: unknown): KvError {
  return new KvError(code, message, { definite: true, cause });
}

/** The definite error that has this reason. */
export function errorFor<R extends Reason>(
  reason: R,
  ...parts: Parameters<(typeof REASONS)[R]['text']>
): KvError {
  const { code, text } = REASONS[reason];
  return definite(code, (text as (...parts: unknown[]) => string)(...parts));
}

/** Whether a thrown value is an error with this reason, definite or not. */
export function hasReason(error: unknown, reason: Reason): boolean {
  return error instanceof KvError && reasonOf(error) === reason;
}

/** The error for requests that arrive during a graceful shutdown. */
export function stoppingError(): KvError {
  return definite('BUSY', 'this node is stopping; try another node');
}

export const OVERLOADED = 'this node is overloaded; try again after a pause';

export function overloadedError(): KvError {
  return definite('BUSY', OVERLOADED);
}

export const LOADING = 'a backup is being restored into this cluster; try again when that has finished';

export function loadingError(): KvError {
  return definite('LOADING', LOADING);
}

export const KEY_HELD = REASONS.keyHeld.text();

export function heldError(): KvError {
  return errorFor('keyHeld');
}

/** Whether the request failed only because a transaction still holds a key. */
export function isHeldError(error: unknown): boolean {
  return hasReason(error, 'keyHeld');
}

/** The text is Redis's. */
export const WRONG_TYPE_MESSAGE = 'Operation against a key holding the wrong kind of value';

export function wrongType(): KvError {
  return definite('WRONG_TYPE', WRONG_TYPE_MESSAGE);
}

/** An indeterminate error: the operation may have happened. */
export function indefinite(code: ErrorCode, message: string, cause?: unknown): KvError {
  return new KvError(code, message, { definite: false, cause });
}

/** An exception has interrupted replication, membership or storage. Their state cannot be trusted, so it must end the node. */
export class FatalError extends Error {
  override readonly name = 'FatalError';

  constructor(cause: unknown) {
    super(messageOf(cause), { cause });
  }
}

/** Returns an error that a client may be told. Anything else is a bug, and is thrown again. */
export function requireKvError(error: unknown): KvError {
  if (error instanceof KvError) return error;
  throw error;
}

/** An internal invariant does not hold. */
export class AssertionFailure extends Error {}

/** Checks an internal invariant. Never use it on input from peers, clients or disks. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(`assertion failed: ${message}`);
}

/** Ends an exhaustive `switch`: compilation fails if a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionFailure(`no case for ${String(value)}`);
}

/** The message of any thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The stack trace of any thrown value; empty if it has none. */
export function stackOf(error: unknown): string {
  return (error instanceof Error && error.stack) || '';
}

/** Any thrown value as an error that can be sent. An unexpected one becomes `INTERNAL`. */
export function asKvError(error: unknown): KvError {
  return error instanceof KvError ? error : definite('INTERNAL', messageOf(error), error);
}
