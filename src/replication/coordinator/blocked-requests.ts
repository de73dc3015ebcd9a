/**
 * Reads and atomic operations that found a transaction's intent on their key. They have had no effect, and start again
 * once the intent is resolved, so that no client ever receives one. `transactions/` decides when.
 */
import { copyBytes } from '../../base/bytes.js';
import { asKvError, definite, type KvError } from '../../base/errors.js';
import type { Clock } from '../../ports/clock.js';
import type { KeyRef } from '../../ring/key-ref.js';
import type { Requester } from '../../scheduling/memory/account.js';
import { recordValue } from '../../version/record.js';
import type { RecordBytes } from '../../version/record-ref.js';
import type { AtomicOperation } from '../atomic/operation.js';
import type { Responder } from '../peer.js';

/** A read quorum: the default R, or a majority if that is more. */
export const AT_LEAST_MAJORITY = -1;

/** One blocked request's wait. It lasts through all the intents that the request meets. */
export interface IntentWait {
  /** Resolves when the request may start again, with the timeout of that step. @throws KvError, also at the deadline. */
  pass(intent: Uint8Array): Promise<number>;
  end(): void;
}

/** @param deadlineMs monotonic. */
export type IntentHandler = (key: Uint8Array, deadlineMs: number, requester: Requester) => IntentWait;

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
    // A single replica may keep a resolved intent until it is repaired.
    const quorum = r > 1 ? r : AT_LEAST_MAJORITY;
    const { clock } = this.#options;
    const sinceMs = clock.monotonicMs();
    const onElapsed = () => responder.onElapsed?.(clock.monotonicMs() - sinceMs, 'get', own);
    const restart: Restart = (timeoutMs, done) =>
      this.#options.read(own, quorum, timeoutMs, readStandIn(responder, onElapsed, done), token);
    this.#serve(
      own,
      copyBytes(recordValue(bytes, start, length)),
      deadlineMs,
      responder,
      restart,
      (error) => {
        this.#options.onReadFailed(responder, error);
        onElapsed();
        responder.onError(token, error.code, error.message, true);
      },
    );
  }

  addOperation(key: KeyRef, intent: Uint8Array, deadlineMs: number, operation: AtomicOperation): void {
    const onNextIntent = this.#restarted.get(operation);
    if (onNextIntent !== undefined) return onNextIntent(intent);
    const own = key.copy();
    const restart: Restart = (timeoutMs, done) => {
      const standIn = operationStandIn(operation, done);
      this.#restarted.set(standIn, done);
      this.#options.execute(own, standIn, timeoutMs);
    };
    // Replicas remember a legacy id only for a few seconds.
    const requester = operation.legacyId === undefined ? (operation.requester ?? {}) : {};
    this.#serve(own, intent, deadlineMs, requester, restart, (error) =>
      operation.onError(error.code, error.message, true),
    );
  }

  #serve(
    key: KeyRef,
    first: Uint8Array,
    deadlineMs: number,
    requester: Requester,
    restart: Restart,
    fail: (error: KvError) => void,
  ): void {
    const wait = this.handler?.(key.key(), deadlineMs, requester);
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

function readStandIn(
  responder: Responder,
  onElapsed: () => void,
  done: (intent?: Uint8Array) => void,
): Responder {
  return {
    origin: responder.origin,
    account: responder.account,
    replyIndex: responder.replyIndex,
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
    legacyId: operation.legacyId,
    wantsVersion: operation.wantsVersion === true,
    wantsFoundVersion: operation.wantsFoundVersion === true,
    apply: (found, nowMs) => operation.apply(found, nowMs),
    replyBytes: () => operation.replyBytes!(),
    onDuplicate: thenDone((reply, version) => operation.onDuplicate!(reply, version)),
    onRefused: thenDone(() => operation.onRefused!()),
    onDone: thenDone((version, isFast) => operation.onDone(version, isFast)),
    onError: thenDone((code, message, isDefinite) => operation.onError(code, message, isDefinite)),
  };
}
