/**
 * The messages that the client publishes through `node:diagnostics_channel`. They contain no values, results, passwords or
 * error messages, and keys only if the client has the option `traceKeys`.
 */
import type { ErrorCode } from '../../base/errors.ts';
import type { ConnectionState } from '../transport/client-node.ts';

interface KeyMessage {
  /** The client's database. */
  readonly db: number;
  /** With `traceKeys`: the key as UTF-8 text, if there is a single one. */
  readonly key?: string;
}

/**
 * The tracing channel `quoral:call`: one call of the application, with all its requests and retries. All events of a call
 * get the same object, and `asyncEnd` is the last. A listing or scan has one trace for each page.
 */
export interface CallMessage extends KeyMessage {
  /** Such as `get`, `transaction` or `lock.release`. */
  readonly method: string;
  /** Set from the `error` event on. */
  readonly error?: CallError;
}

/** Stands for the error of a call, whose own message may name keys and values. This one's message is its code. */
export interface CallError extends Error {
  /** `OTHER` if the error is no `KvError`, as when a callback throws. */
  readonly code: ErrorCode | 'OTHER';
  /** True if the call is known not to have taken effect. */
  readonly definite: boolean;
}

/** The channel `quoral:retry`: the client will send a request again. Published in the async context of the call. */
export interface RetryMessage extends KeyMessage {
  /** Such as `GET`, `INCREMENT` or `HSET`. */
  readonly request: string;
  /** The number of the attempt that failed, from 1. */
  readonly attempt: number;
  /** Why it failed. */
  readonly code: ErrorCode;
  /** The node that it was sent to; undefined if it was not sent. */
  readonly address: string | undefined;
}

/** The channel `quoral:conflict`: an attempt has lost to another write. Published in the async context of the call. */
export interface ConflictMessage extends KeyMessage {
  readonly method: 'transaction' | 'update';
  /** How many conflicts the call has had, including this one. */
  readonly conflicts: number;
}

/** The channel `quoral:connection`: a connection to a node has changed its state. */
export interface ConnectionMessage {
  readonly state: ConnectionState;
  readonly address: string;
  /** The node's name; empty until it is known. */
  readonly node: string;
  /** Why it failed or was lost. */
  readonly code?: ErrorCode;
}
