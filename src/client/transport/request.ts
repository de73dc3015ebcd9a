/** One operation: its arguments, its reply reader and its progress. One object serves all attempts. `request-state.ts` lists its states. */

import type { KvError } from '../../base/errors.ts';
import type { Body } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import {
  BLOCK,
  CHANGE,
  CHANGE_CLUSTER,
  COMMAND,
  DELETE,
  EVAL,
  PARTS,
  POST,
  RESTORE,
  SET,
  TRANSACT,
} from '../../wire/message-type.ts';
import type { RequestId } from '../../wire/request-id.ts';
import type { OpenRequest } from '../../wire/request-issuer.ts';
import type { ClientConnection, ClientNode } from './client-node.ts';
import { HELD, NEW, type RequestState } from './request-state.ts';
import type { Wave } from './wave.ts';

/**
 * Extracts the result from a reply; undefined if the reply is malformed or unexpected. Must copy any bytes that it
 * keeps.
 */
export type ReplyReader<T> = (frame: Frame) => T | undefined;

/** What a reader returns after it has changed a request that did not run, and that must be sent again. */
export const RESEND = Symbol('resend');

/** Extracts the result from the reply to an atomic operation; undefined if the reply is malformed. */
export type ResultParser<T> = (reply: Body) => T | undefined;

/** Receives the outcome of a request that has no promise of its own. */
export interface RequestSink {
  onDone(request: Request, result: unknown): void;
  onFailed(request: Request, error: KvError): void;
}

/** Shows the caller what it needs to revoke a write: a CHANGE's request id, or a SET's bound. A SET with a trace is bounded. */
export interface IdTrace {
  /** Of the latest attempt, and so of every attempt that is in doubt. */
  id?: RequestId | undefined;
  timeMax?: number | undefined;
  /** If set, every attempt goes out as a retry with at least this stamp. */
  readonly retryStampMin?: number;
}

/** The fields of a request that is sent as a CHANGE. */
export interface AtomicState {
  /** The operation, if the request is a queued read (`order/queued-reads.ts`). */
  readonly read?: Body;
  /** Reads the result from the map that `readReply` returns. */
  readonly parseResult: ResultParser<unknown>;
  /** The id by which nodes deduplicate retries. Without it, an attempt with an indeterminate outcome is not retried. */
  requestId: OpenRequest | undefined;
  /** How many times its request id was refused. */
  refusals: number;
}

export type AtomicRequest = Request & { readonly atomic: AtomicState };

/** The attempts of a request that have failed. */
export interface Failures {
  readonly count: number;
  readonly lastError: KvError | undefined;
  /** One of them may have taken effect, or still may. */
  readonly isInDoubt: boolean;
}

const NO_FAILURES: Failures = { count: 0, lastError: undefined, isInDoubt: false };

/** The slot has not been computed yet, or the request has no key. */
export const NO_SLOT = -1;

const NO_BYTES = new Uint8Array(0);
const WRITES: readonly number[] = [
  SET,
  DELETE,
  CHANGE,
  CHANGE_CLUSTER,
  RESTORE,
  TRANSACT,
  COMMAND,
  EVAL,
  POST,
  PARTS,
  BLOCK,
];

export class Request {
  // Arguments.
  readonly type: number;
  /** A stored key once the request has started (`database.ts`). */
  key: Uint8Array;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Its timeout is the client's, not the operation's own. */
  inheritsTimeout = false;
  /** SET: the value, not copied. CHANGE: the value in the body, so that it counts towards the in-flight byte limit. */
  value: Uint8Array = NO_BYTES;
  /** R or W; 0 for the cluster's default. */
  quorum = 0;
  /** SET: the expiry field as sent. */
  expiry = 0;
  expiryAbsolute = false;
  /** GET: omit the value from the reply. */
  noValue = false;
  /** GET: accept a collection. */
  anyType = false;
  /** The MessagePack body, for message types that have one. */
  body: Body | undefined = undefined;
  /** TRANSACT and commands: the size of the body, which counts towards the in-flight byte limit. */
  bodyBytes = 0;
  /** TRANSACT, COMMAND, BLOCK, EVAL, PARTS: it writes nothing. */
  isReadOnly = false;
  /** It is routed in ring order, so that the requests of clients in all regions meet at one node. */
  ignoresDistance = false;
  /** If set, the request may be sent only to this node. */
  pinned: ClientNode | undefined = undefined;
  trace: IdTrace | undefined = undefined;
  /** The dispatcher never retries it: its caller does, or a second request would be rejected while the first still runs. */
  isSingleAttempt = false;
  /** It continues an operation, so a closing client still sends it. An `expendable` one fails if its node falls silent and another is ready. */
  followUp: 'needed' | 'expendable' | undefined = undefined;
  /** An internal request, a renewal or a BLOCK. It is exempt from the in-flight limits, and `drain` does not wait for it. */
  background = false;

  // Completion.
  readReply: ReplyReader<unknown>;
  /** The function that resolves the request's promise, or its sink. */
  receiver: ((result: unknown) => void) | RequestSink | undefined = undefined;
  /** Identifies the request to its sink. */
  sinkIndex = 0;

  // Its place in the order of calls: see `OrderedCall`.
  position = 0;
  wave: Wave | undefined = undefined;
  blockers = 0;

  // Progress. Times are on the monotonic clock.
  state: RequestState<ClientConnection> = NEW;
  failures = NO_FAILURES;
  atomic: AtomicState | undefined = undefined;
  slot: number = NO_SLOT;
  /** The index in the request table, and the wire id of the current attempt. */
  index = -1;
  id = 0;
  deadlineMs = 0;
  /** When the dispatcher's sweep must next examine the request. */
  dueMs = 0;
  /** When the latest attempt was sent. It outlasts the attempt. */
  sentAtMs = 0;
  /** It probably waits for a transaction, so it no longer counts towards `inFlightMax`. */
  isAside = false;
  /** The node of the last failed attempt. Routing prefers any other node. */
  avoid: ClientNode | undefined = undefined;
  /** A renewal: the nodes that it and its hedged duplicates were sent to. Routing prefers the others. */
  tried: Set<ClientNode> | undefined = undefined;

  constructor(
    type: number,
    key: Uint8Array | undefined,
    readReply: ReplyReader<unknown>,
    timeoutMs: number,
    signal?: AbortSignal,
  ) {
    this.type = type;
    this.key = key ?? NO_BYTES;
    this.readReply = readReply;
    this.timeoutMs = timeoutMs;
    this.signal = signal;
  }

  /** The connection of the current attempt; undefined unless the request is `sent`. */
  get connection(): ClientConnection | undefined {
    return this.state.connection;
  }

  /** Reads have no effects, so they can always be retried and their errors are always definite. */
  get isRead(): boolean {
    return this.isReadOnly || !WRITES.includes(this.type);
  }

  /** A queued read leaves a receipt, so its attempts can be in doubt like those of a write. */
  get mayChangeRecord(): boolean {
    return this.atomic !== undefined || !this.isRead;
  }

  /** Safe to resend even if the outcome of an earlier attempt is unknown. */
  get isRepeatable(): boolean {
    return this.isRead || this.atomic?.requestId !== undefined;
  }

  /** A CHANGE that runs as a transaction, and so has no id. */
  get isLongWrite(): boolean {
    return this.type === CHANGE && this.body?.long === true;
  }

  /** When the request was started (monotonic). */
  get startMs(): number {
    return this.deadlineMs - this.timeoutMs;
  }

  get heldUntilMs(): number {
    return this.state === HELD ? this.deadlineMs : Number.POSITIVE_INFINITY;
  }

  /** The size that counts towards `inFlightBytesMax`. */
  get bytes(): number {
    return this.key.length + this.value.length + this.bodyBytes;
  }

  isAtomic(): this is AtomicRequest {
    return this.atomic !== undefined;
  }

  /** Records a failed attempt. @param isDefinite whether the attempt is known to have had no effect. */
  onFailure(error: KvError, isDefinite: boolean): void {
    const { count, isInDoubt } = this.failures;
    this.failures = {
      count: count + 1,
      lastError: error,
      isInDoubt: isInDoubt || (!isDefinite && this.mayChangeRecord),
    };
  }

  /** A node has shown that no earlier attempt has taken effect, or ever will. */
  clearDoubt(): void {
    this.failures = { ...this.failures, isInDoubt: false };
  }
}
