/**
 * What differs between the requests of one session. The gateway fixes it when a request begins, and passes it to every call and retry for
 * that request. A session has many requests in flight, so it holds none of their state.
 */

import type { Responder } from '../replication/peer.ts';
import type { Payer } from '../scheduling/request-terms.ts';
import type { GiveUp } from '../scheduling/work-budget.ts';
import type { RetryIdentity } from './execution/executor.ts';

/** Valid until the request's reply. `ServiceSession.context` has the defaults. */
export interface CallContext {
  /** The database of the keys that a call takes or returns. In database 0 they are stored keys, which can name any database. */
  readonly database: number;
  readonly terms: Payer;
}

/** Carries the context of a plain read or write in its own fields, so that the call allocates nothing. */
export interface CallResponder extends Responder {
  /** The session's by default. */
  readonly database?: number | undefined;
}

export interface ExecuteOptions {
  readonly context?: CallContext | undefined;
  /** Overrides the session's R for a read. */
  readonly r?: number;
  /** Overrides the session's timeout. */
  readonly timeoutMs?: number;
  /** The version must be that of exactly this write. Other writes that wait for the key then need a step of their own. */
  readonly wantsVersion?: boolean;
  readonly identity?: RetryIdentity | undefined;
  /** The caller repeats a long write as a transaction (`programs/long-writes.ts`). */
  readonly givesUp?: GiveUp | undefined;
}
