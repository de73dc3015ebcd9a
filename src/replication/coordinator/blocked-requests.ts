/**
 * Reads and atomic operations that found a transaction's intent on their key. They have had no effect, and start again
 * once the intent is resolved, so that no client ever receives one. `transactions/` decides when.
 *
 * A read that found due fields in a hash starts again too, once it has had their expiry committed (`src/docs/collections.md`).
 */

import { copyBytes } from '../../base/bytes.ts';
import { asKvError, definite, type ErrorCode, type KvError } from '../../base/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { KeyRef } from '../../ring/key-ref.ts';
import type { RequestTerms } from '../../scheduling/request-terms.ts';
import { recordValue } from '../../version/record.ts';
import type { RecordBytes } from '../../version/record-ref.ts';
import type { AtomicOperation } from '../atomic/operation.ts';
import type { Responder } from '../peer.ts';

/** A read quorum: the default R, or a majority if that is more. */
export const AT_LEAST_MAJORITY = -1;

const EXPIRY_FAILED = 'the hash has expired fields, which a majority must remove before it is read';

/** One blocked request's wait. It lasts through all the intents that the request meets. */
export interface IntentWait {
  /** Resolves when the request may start again, with the timeout of that step. @throws KvError, also at the deadline. */
  pass(intent: Uint8Array): Promise<number>;
  end(): void;
}

/** @param deadlineMs monotonic. */
export type IntentHandler = (key: Uint8Array, deadlineMs: number, terms: RequestTerms) => IntentWait;

export interface BlockedRequestsOptions {
  readonly clock: Clock;
  readonly read: (key: KeyRef, r: number, timeoutMs: number, responder: Responder, token: number) => void;
  readonly execute: (key: KeyRef, operation: AtomicOperation, timeoutMs: number) => void;
  /** Counts a read that failed while it was blocked. */
  readonly onReadFailed: (responder: Responder, error: KvError) => void;
}

/** Starts the request again, and calls `done` with the next intent, or without one once the request is answered. */
type Restart = (timeoutMs: number, done: (intent?: Uint8Array) => void) => void;

export class BlockedRequests {
  readonly #options: BlockedRequestsOptions;
  /** By the stand-in of a restarted operation, the callback for its next intent. */
  readonly #restarted = new WeakMap<AtomicOperation, (intent: Uint8Array) => void>();
  /** Set when the node is composed. */
  handler: IntentHandler | undefined;
  /** The requests that wait for an intent to be resolved. */
  waiting = 0;

  constructor(options: BlockedRequestsOptions) {
    this.#options = options;
  }

  addRead(
    key: KeyRef,
    { bytes, start, length }: RecordBytes,
    r: number,
    deadlineMs: number,
    responder: Responder,
    token: number,
  ): void {
    const own = key.copy();
    const onElapsed = this.#stopwatch(own, responder);
    const restart: Restart = (timeoutMs, done) =>
      this.#options.read(own, rereadQuorum(r), timeoutMs, readStandIn(responder, onElapsed, done), token);
    this.#serve(
      own,
      copyBytes(recordValue(bytes, start, length)),
      deadlineMs,
      responder.terms,
      restart,
      (error) => this.#failRead(responder, token, onElapsed, error),
    );
  }

  /** The next read does not rely on the commit: if that met an intent or a conflict, the read may come here again. */
  addDueRead(key: KeyRef, r: number, deadlineMs: number, responder: Responder, token: number): void {
    const { clock, execute, read } = this.#options;
    const own = key.copy();
    const onElapsed = this.#stopwatch(own, responder);
    const isFirst = responder.fieldCutoffMs === undefined;
    const standIn = isFirst ? withFieldCutoff(responder, onElapsed, clock.wallMs()) : responder;
    const fail = (code: ErrorCode, cause: string): void =>
      this.#failRead(responder, token, onElapsed, definite(code, `${EXPIRY_FAILED}: ${cause}`));
    const inTime = (start: (timeoutMs: number) => void): void => {
      const leftMs = deadlineMs - clock.monotonicMs();
      if (isFirst && !responder.terms.counts('held key')) start(0);
      else if (leftMs > 0) start(leftMs);
      else fail('QUORUM_TIMEOUT', 'the read timed out');
    };
    const readAgain = () => inTime((timeoutMs) => read(own, rereadQuorum(r), timeoutMs, standIn, token));
    const commit: AtomicOperation = {
      terms: responder.terms.resumed(),
      apply: () => undefined,
      onIntent: readAgain,
      onDone: readAgain,
      onError: (code, message) => (code === 'QUORUM_CONTESTED' ? readAgain() : fail(code, message)),
    };
    inTime((timeoutMs) => execute(own, commit, timeoutMs));
  }

  /** @returns a function that reports the time from now on to the responder. */
  #stopwatch(key: KeyRef, responder: Responder): () => void {
    const { clock } = this.#options;
    const sinceMs = clock.monotonicMs();
    return () => responder.onElapsed?.(clock.monotonicMs() - sinceMs, 'get', key);
  }

  #failRead(responder: Responder, token: number, onElapsed: () => void, error: KvError): void {
    this.#options.onReadFailed(responder, error);
    onElapsed();
    responder.onError(token, error.code, error.message, true);
  }

  addOperation(key: KeyRef, intent: Uint8Array, deadlineMs: number, operation: AtomicOperation): void {
    if (operation.onIntent !== undefined) return operation.onIntent();
    const onNextIntent = this.#restarted.get(operation);
    if (onNextIntent !== undefined) return onNextIntent(intent);
    const own = key.copy();
    const restart: Restart = (timeoutMs, done) => {
      const standIn = operationStandIn(operation, done);
      this.#restarted.set(standIn, done);
      this.#options.execute(own, standIn, timeoutMs);
    };
    this.#serve(own, intent, deadlineMs, operation.terms, restart, (error) =>
      operation.onError(error.code, error.message, true),
    );
  }

  #serve(
    key: KeyRef,
    first: Uint8Array,
    deadlineMs: number,
    terms: RequestTerms,
    restart: Restart,
    fail: (error: KvError) => void,
  ): void {
    const wait = this.handler?.(key.key(), deadlineMs, terms);
    if (wait === undefined) return fail(definite('BUSY', 'the key is locked by a transaction'));
    const next = (intent?: Uint8Array): void => {
      if (intent === undefined) return wait.end();
      this.waiting++;
      wait.pass(intent).then(
        (timeoutMs) => {
          this.waiting--;
          restart(timeoutMs, next);
        },
        (error: unknown) => {
          this.waiting--;
          wait.end();
          fail(asKvError(error));
        },
      );
    };
    next(first);
  }
}

/** A single replica may keep a resolved intent, or due fields, until it is repaired. */
function rereadQuorum(r: number): number {
  return r > 1 ? r : AT_LEAST_MAJORITY;
}

function withFieldCutoff(responder: Responder, onElapsed: () => void, fieldCutoffMs: number): Responder {
  return {
    ...readStandIn(responder, onElapsed, () => {}),
    fieldCutoffMs,
    onIntent: responder.onIntent?.bind(responder),
  };
}

function readStandIn(
  responder: Responder,
  onElapsed: () => void,
  done: (intent?: Uint8Array) => void,
): Responder {
  return {
    terms: responder.terms.resumed(),
    fieldCutoffMs: responder.fieldCutoffMs,
    onWatermark: responder.onWatermark?.bind(responder),
    onIntent: (_token, bytes, start, length) => done(copyBytes(recordValue(bytes, start, length))),
    onRead(token, bytes, start, length) {
      onElapsed();
      responder.onRead(token, bytes, start, length);
      done();
    },
    onWritten() {},
    onError(token, code, message, isDefinite) {
      onElapsed();
      responder.onError(token, code, message, isDefinite);
      done();
    },
  };
}

/** The compiler requires a stand-in to have each of these. An operation that handles intents, or is in a group, never waits here. */
type KeptMember = Exclude<keyof AtomicOperation, 'reroute' | 'seesIntents' | 'onIntent' | 'takeEvents'>;

/** The same operation, which calls `done` after its reply. It is not forwarded. */
function operationStandIn(operation: AtomicOperation, done: () => void): AtomicOperation {
  const thenDone =
    <A extends unknown[]>(reply: (...args: A) => void) =>
    (...args: A): void => {
      reply(...args);
      done();
    };
  return {
    request: operation.request,
    place: operation.place,
    wantsVersion: operation.wantsVersion === true,
    wantsFoundVersion: operation.wantsFoundVersion === true,
    terms: operation.terms.resumed(),
    timeMax: operation.timeMax,
    isPaced: operation.isPaced === true,
    get givesUp() {
      return operation.givesUp;
    },
    isBackground: operation.isBackground === true,
    skipsRoomCheck: operation.skipsRoomCheck === true,
    ignoresLag: operation.ignoresLag === true,
    needsRoomInReceipts: operation.needsRoomInReceipts === true,
    apply: (found, nowMs) => operation.apply(found, nowMs),
    replyBytes: () => operation.replyBytes!(),
    onDuplicate: thenDone((reply, version) => operation.onDuplicate!(reply, version)),
    onRefused: thenDone(() => operation.onRefused!()),
    onDone: thenDone((version, isFast) => operation.onDone(version, isFast)),
    onError: thenDone((code, message, isDefinite) => operation.onError(code, message, isDefinite)),
  } satisfies AtomicOperation & Record<KeptMember, unknown>;
}
