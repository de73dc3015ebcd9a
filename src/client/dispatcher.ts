/**
 * Drives each operation to its outcome: admits it, sends it to a node, reads the reply, and after a failure either
 * retries or reports the error. `transport/request-state.ts` lists the states.
 *
 * Invariants:
 * - Every request completes exactly once, no later than its deadline. A BLOCK that has been sent has none (`waits.ts`), and a
 *   default one moves while the node reports that requests wait for a transaction, or while the calls ahead of it succeed.
 * - A request is admitted only after the earlier calls on its keys (`order/call-order.ts`).
 * - The in-flight limits are respected, and excess requests wait in FIFO order.
 * - A write is resent only if it definitely did not take effect, or if it has an id by which nodes deduplicate it.
 *
 * A successful request allocates only its promise, its `Request`, its `Wave` and its bytes. It needs no timer of its own.
 */

import { readU64 } from '../base/bytes.ts';
import { assert, definite, KvError } from '../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../base/limits.ts';
import type { Clock } from '../ports/clock.ts';
import type { Random } from '../ports/random.ts';
import type { KeyHasher } from '../ring/hash.ts';
import type { Version } from '../version/version.ts';
import { type Body, frameBody } from '../wire/body.ts';
import type { Frame } from '../wire/frame.ts';
import { BLOCK, DONE, ERROR, FLAG_PATIENT, RESULT, typeName, UNBLOCK } from '../wire/message-type.ts';
import type { Diagnostics } from './diagnostics/diagnostics.ts';
import { CallOrder } from './order/call-order.ts';
import { fixResult, hideLaterSet, resultsOf } from './order/overwritten.ts';
import { queuesReads } from './order/queued-reads.ts';
import { enterDatabase } from './requests/database.ts';
import { readResult } from './requests/replies.ts';
import { AbortWatch } from './timing/abort-watch.ts';
import { Alarm } from './timing/alarm.ts';
import type { ClientConnection, ClientNode, NodeListener } from './transport/client-node.ts';
import {
  abortedError,
  closedError,
  gaveWayError,
  lostError,
  noReceiptError,
  overtakenError,
  refusalError,
  rejectWithCallerStack,
  replyError,
  reportedError,
  showRequest,
  timeoutError,
  unreachableError,
  withEarlierDoubt,
} from './transport/errors.ts';
import { failoverAt } from './transport/failover.ts';
import type { Welcome } from './transport/node-connection.ts';
import type { NodePool } from './transport/node-pool.ts';
import type { Pipeline } from './transport/pipeline.ts';
import { type AtomicRequest, RESEND, type Request } from './transport/request.ts';
import { assignBound, lastAttemptMs, NO_BOUND, RequestIds } from './transport/request-ids.ts';
import { COMPLETED, HELD, NEW, PARKED, PAUSED, STALLED } from './transport/request-state.ts';
import { REQUESTS_MAX, RequestTable, SHARED_REQUESTS_MAX } from './transport/request-table.ts';
import { writeRequest } from './transport/request-writer.ts';
import {
  isRefusal,
  mayRetry,
  RELOGIN_DELAY_MS_MAX,
  retryDelayMs,
  suggestsStaleRing,
} from './transport/retry.ts';
import { isOvertaken, needsNextRound, Rounds } from './transport/rounds.ts';
import type { Settings } from './transport/settings.ts';
import { SlowNode } from './transport/slow-node.ts';
import { Timeouts } from './transport/timeouts.ts';
import { WaitQueue } from './transport/wait-queue.ts';
import { firstDeadlineBehind } from './transport/wave.ts';

/** The most requests that wait for a transaction outside the window. A node reads up to 4096 from one connection. */
const ASIDE_MAX = 2048;
const GIVE_WAY_POLL_MS = 50;
/** The errors of a set that say nothing about the sets that it was sent for. */
const OWN_ERRORS: readonly string[] = ['BAD_REQUEST', 'TOO_LARGE', 'ABORTED', 'TIMEOUT'];

/** Keeps the client's copy of the ring up to date. */
export interface RingObserver {
  /** Called when a request starts. */
  onUse(nowMs: number): void;
  /** The cached configuration may be stale. `inUse` is true if operations are pending. */
  onRingStale(nowMs: number, inUse: boolean): void;
}

export interface DispatcherOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly hasher: KeyHasher;
  readonly settings: Settings;
  readonly diagnostics: Diagnostics | undefined;
}

export class Dispatcher implements NodeListener {
  /** If set, the node that takes every new operation. */
  pinned: ClientNode | undefined = undefined;
  readonly timeouts: Timeouts;
  readonly diagnostics: Diagnostics | undefined;
  readonly order: CallOrder;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #settings: Settings;
  readonly #table = new RequestTable();
  readonly #waiting = new WaitQueue();
  /** The requests that wait for earlier calls, and since when (monotonic). */
  readonly #held = new Map<Request, number>();
  /** A lower bound on the earliest deadline among them. */
  #heldDueMs = Number.POSITIVE_INFINITY;
  /** When a node last said that a request waits for a transaction (monotonic). */
  #lastWaitingMs = Number.NEGATIVE_INFINITY;
  /** When a request that others were held behind last succeeded (monotonic). */
  #lastProgressMs = Number.NEGATIVE_INFINITY;
  readonly #slow = new SlowNode();
  readonly #alarm: Alarm;
  readonly #ids: RequestIds;
  readonly #aborts = new AbortWatch<Request>((request) => this.#onAbort(request));
  #pool!: NodePool;
  #ring!: RingObserver;
  #rounds!: Rounds;
  /** User operations in flight, and the total size of their keys and values. Background requests do not count. */
  #inFlight = 0;
  #inFlightBytes = 0;
  /** Those among them that are aside. */
  #aside = 0;
  readonly #asideMax: number;
  /** User operations that have not completed. `drain` waits for them. */
  #unfinished = 0;
  #parked = 0;
  #isAdmitting = false;
  #onDrained: (() => void) | undefined;

  constructor(options: DispatcherOptions) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.#settings = options.settings;
    this.diagnostics = options.diagnostics;
    this.#asideMax = Math.min(ASIDE_MAX, REQUESTS_MAX - options.settings.inFlightMax);
    this.timeouts = new Timeouts(options.settings);
    this.order = new CallOrder(
      options.clock,
      options.hasher,
      (request) => this.#onReady(request),
      () => queuesReads(this.#pool.config),
    );
    this.#ids = new RequestIds(options.clock, options.random);
    this.#alarm = new Alarm(options.clock, () => this.#sweep());
  }

  /** Completes construction. The pool and the observer also depend on the dispatcher. */
  attach(pool: NodePool, ring: RingObserver): void {
    this.#pool = pool;
    this.#ring = ring;
    this.#rounds = new Rounds(pool, this.#ids, this.#settings);
  }

  /** How many renewals fit into the request table beside a full window of operations. */
  get spareRequests(): number {
    return SHARED_REQUESTS_MAX - this.#settings.inFlightMax - this.#asideMax;
  }

  run(request: Request): Promise<unknown> {
    return new Promise((resolve) => {
      request.receiver = resolve;
      this.start(request);
    });
  }

  /** Keeps {@link drain} waiting between the requests of one operation, until {@link endOperation}. */
  beginOperation(): void {
    this.#unfinished++;
  }

  endOperation(): void {
    if (--this.#unfinished === 0) this.#onDrained?.();
  }

  /** Starts a request that already has a receiver for its outcome. */
  start(request: Request): void {
    const nowMs = this.#clock.monotonicMs();
    const { signal } = request;
    if (request.wave === undefined) this.order.enter(request);
    const problem = enterDatabase(request, this.#settings.db);
    if (problem !== undefined) return this.#refuse(request, problem);
    if (this.pinned !== undefined && !request.background) request.pinned ??= this.pinned;
    if ((this.#onDrained !== undefined && request.followUp === undefined) || signal?.aborted) {
      this.#refuse(request, signal?.aborted ? abortedError(request) : closedError(request));
      return;
    }
    if (signal !== undefined) this.#aborts.add(signal, request);
    this.diagnostics?.onRequest(request);
    request.deadlineMs = nowMs + request.timeoutMs;
    if (!request.background) {
      this.#unfinished++;
      this.#ring.onUse(nowMs);
    } else if (request.tried !== undefined) this.#ring.onUse(nowMs);
    if (request.blockers === 0) return this.#enqueue(request, nowMs);
    request.state = HELD;
    this.#held.set(request, nowMs);
    this.#heldDueMs = Math.min(this.#heldDueMs, request.deadlineMs);
    this.#alarm.fireBy(this.#heldDueMs, nowMs);
  }

  #onReady(request: Request): void {
    if (request.state !== HELD) return;
    const nowMs = this.#clock.monotonicMs();
    this.#extendDeadline(request);
    this.#held.delete(request);
    request.state = NEW;
    if (request.signal?.aborted) this.#fail(request, abortedError(request));
    else if (nowMs >= request.deadlineMs) this.#fail(request, timeoutError(request));
    else this.#enqueue(request, nowMs);
  }

  #enqueue(request: Request, nowMs: number): void {
    if (request.background || (this.#waiting.first() === undefined && this.#hasRoom(request))) {
      this.#admit(request, nowMs);
    } else {
      this.#waiting.push(request);
      this.#alarm.fireBy(this.#waiting.dueMs, nowMs);
    }
  }

  /**
   * The one decision of the loops that repeat a request through outages.
   * @returns the error with which to give up after a request has failed with `error`; undefined to try again.
   */
  finalError(error: KvError): KvError | undefined {
    if (isRefusal(error)) return error;
    const refusal = this.#pool.finalRefusal;
    return refusal && withEarlierDoubt({ isInDoubt: !error.definite }, refusalError(refusal));
  }

  /** Set once the nodes' addresses have turned out to belong to another cluster, or to another kind of server. */
  get replacedError(): KvError | undefined {
    const refusal = this.#pool.finalRefusal;
    return refusal?.code === 'PROTOCOL' ? refusalError(refusal) : undefined;
  }

  /** Rejects new requests, and calls `onDrained` once all started requests have completed. */
  drain(onDrained: () => void): void {
    assert(this.#onDrained === undefined, 'a client is closed once');
    this.#onDrained = onDrained;
    if (this.#unfinished === 0) onDrained();
  }

  /** Fails the remaining background requests and cancels the timer. */
  stop(): void {
    this.#table.forEach((request) => {
      this.#fail(request, closedError(request));
    });
    this.#alarm.cancel();
  }

  // Connection events.

  checkWelcome(node: ClientNode, welcome: Welcome): KvError | undefined {
    return this.#pool.checkWelcome(node, welcome);
  }

  isOutsider(welcome: Welcome): boolean {
    return welcome.clusterId === '' && this.#pool.config !== undefined;
  }

  onRoundTrip(node: ClientNode): void {
    this.#pool.onRoundTrip(node);
  }

  onNodeUp(node: ClientNode, welcome: Welcome): void {
    this.#pool.proximity.measure(node);
    const nowMs = this.#clock.monotonicMs();
    this.#pool.onConnectEnded(node, this.isOutsider(welcome) ? node.lastError : undefined, nowMs);
    if (welcome.epoch > (this.#pool.config?.epoch ?? welcome.epoch))
      this.#ring.onRingStale(nowMs, this.#unfinished > 0);
    if (this.#parked === 0) return;
    this.#table.forEach((request) => {
      if (request.state === PARKED) this.#dispatch(request, nowMs);
    });
  }

  onReply(connection: ClientConnection, frame: Frame): void {
    const request = this.#table.find(frame.id);
    // Ignore replies to abandoned attempts.
    if (request === undefined || request.connection !== connection) return;
    if (frame.type === ERROR) {
      this.#onErrorReply(request, connection, frame);
      return;
    }
    const result = request.isAtomic() ? readResult(frame) : request.readReply(frame);
    if (result === undefined) return this.#onMalformed(request, connection, frame.type);
    if (result === RESEND) return this.#sendAgain(request, connection);
    if (request.isAtomic()) return this.#onAtomicReply(request, connection, result as Body);
    if (frame.type === DONE)
      this.#ids.onOverwritten(request, connection, readU64(frame.view, frame.bodyStart));
    this.#succeed(request, result);
  }

  #onAtomicReply(request: AtomicRequest, connection: ClientConnection, reply: Body): void {
    if (reply.refused === true && request.isRepeatable) return this.#onRefused(request, connection, reply);
    if (reply.skipped === true) return this.#sendInNextRound(request);
    if (reply.redirected === true) return this.#onRedirected(request, connection);
    if (reply.tooLong === true && !request.isLongWrite) return this.#onTooLong(request, connection);
    const result = request.atomic.parseResult(reply);
    if (result === undefined) return this.#onMalformed(request, connection, RESULT);
    this.#ids.onReply(request, connection, reply);
    this.#succeed(request, result);
  }

  /**
   * The attempt did not run. Unless an earlier attempt is in doubt, restart at once on the same connection, whose clock
   * is now known.
   */
  #onRefused(request: AtomicRequest, connection: ClientConnection, reply: Body): void {
    this.#ids.onReply(request, connection, reply);
    if (request.isRead && request.position > request.wave!.pipeline!.lastWriteSent) request.clearDoubt();
    if (request.failures.isInDoubt) return this.#fail(request, noReceiptError(request, connection.label));
    request.atomic.refusals++;
    this.#sendAgain(request, connection);
  }

  /** No attempt has taken effect, or ever will. A write starts over as a transaction, and a read as a plain one. */
  #onTooLong(request: AtomicRequest, connection: ClientConnection): void {
    this.#ids.close(request);
    request.clearDoubt();
    if (request.isRead) {
      request.wave!.onLongRead();
      return this.#sendInNextRound(request);
    }
    request.body = { ...request.body, long: true };
    if (this.#mayExtendDeadline(request)) request.deadlineMs = this.#clock.monotonicMs() + request.timeoutMs;
    this.#sendAgain(request, connection);
  }

  #sendAgain(request: Request, connection: ClientConnection): void {
    if (needsNextRound(request)) return this.#sendInNextRound(request);
    request.wave?.pipeline?.closeRound();
    this.#table.renew(request);
    connection.inFlight--;
    this.#send(request, connection, this.#clock.monotonicMs());
  }

  #sendInNextRound(request: Request): void {
    this.#extendDeadline(request);
    this.#detach(request);
    request.avoid = undefined;
    this.#dispatch(request, this.#clock.monotonicMs());
  }

  /** The attempt did not run. The key is contended, and coordinators in several regions would starve each other. */
  #onRedirected(request: Request, connection: ClientConnection): void {
    request.tried?.delete(connection.node);
    this.#detach(request);
    request.avoid = undefined;
    const nowMs = this.#clock.monotonicMs();
    this.#pool.onRedirected(request, nowMs);
    this.#dispatch(request, nowMs);
  }

  onConnectionLost(_node: ClientNode, connection: ClientConnection, error: KvError): void {
    const nowMs = this.#clock.monotonicMs();
    this.#table.forEach((request) => {
      if (request.connection !== connection) return;
      this.#onAttemptFailed(request, lostError(request, connection.label, error), nowMs);
    });
    this.#ring.onRingStale(nowMs, this.#unfinished > 0);
  }

  onConnectFailed(node: ClientNode, error: KvError): void {
    const nowMs = this.#clock.monotonicMs();
    this.#pool.onConnectEnded(node, error, nowMs);
    this.#table.forEach((request) => {
      if (request.state !== PARKED) return;
      if (this.#pool.refusalOf(request) !== undefined) this.#park(request, nowMs);
      else if (this.#pool.openConnections(request, nowMs) > nowMs)
        this.#onAttemptFailed(request, unreachableError(request, error), nowMs);
    });
    this.#ring.onRingStale(nowMs, this.#unfinished > 0);
  }

  #onErrorReply(request: Request, connection: ClientConnection, frame: Frame): void {
    const error = replyError(frameBody(frame), request, connection.label);
    if (error === undefined) {
      this.#onMalformed(request, connection, frame.type);
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    if (error.code === 'QUORUM_TIMEOUT') this.#slow.onTimeout(request, nowMs, this.timeouts);
    if (error.code === 'AUTH_REQUIRED') connection.node.onLoginRevoked(connection);
    if (request.isRead && request.isAtomic() && error.definite && !request.failures.isInDoubt) {
      request.onFailure(error, true);
      this.#rounds.unqueue(request);
      this.#sendInNextRound(request);
    } else this.#onAttemptFailed(request, error, nowMs);
    if (suggestsStaleRing(error)) this.#ring.onRingStale(nowMs, this.#unfinished > 0);
  }

  #onMalformed(request: Request, connection: ClientConnection, type: number): void {
    const message = `${connection.label} replied to ${showRequest(request)} with a malformed or unexpected ${typeName(type)}`;
    connection.fail(definite('PROTOCOL', message));
  }

  // Admission and sending.

  #hasRoom(request: Request): boolean {
    if (this.#inFlight - this.#aside >= this.#settings.inFlightMax) return false;
    return this.#inFlight === 0 || this.#inFlightBytes + request.bytes <= this.#settings.inFlightBytesMax;
  }

  #admit(request: Request, nowMs: number): void {
    if (!request.background) {
      this.#inFlight++;
      this.#inFlightBytes += request.bytes;
      this.#slow.steer(request, nowMs);
    }
    this.#table.add(request);
    if (request.wave?.pipeline !== undefined) request.wave.pipeline.active++;
    this.#dispatch(request, nowMs);
  }

  #dispatch(request: Request, nowMs: number): void {
    if (this.#rounds.stalls(request, nowMs)) {
      this.#setState(request, STALLED);
      this.#wakeAt(request, request.deadlineMs, nowMs);
      return this.#sendRound(request.wave!.pipeline!);
    }
    if (isOvertaken(request))
      return this.#fail(request, request.failures.lastError ?? overtakenError(request));
    const connection = this.#rounds.connectionFor(request, nowMs);
    if (connection === undefined) this.#park(request, nowMs);
    else if (!assignBound(request, connection, nowMs)) this.#fail(request, NO_BOUND);
    else this.#send(request, connection, nowMs);
  }

  #sendRound(pipeline: Pipeline): void {
    for (const request of pipeline.nextRound() as readonly Request[]) {
      if (request.state !== STALLED) continue;
      const nowMs = this.#clock.monotonicMs();
      this.#extendDeadline(request);
      this.#setState(request, PAUSED);
      pipeline.active++;
      if (request.signal?.aborted) this.#fail(request, abortedError(request));
      else this.#onDue(request, nowMs);
    }
  }

  #send(request: Request, connection: ClientConnection, nowMs: number): void {
    this.#setState(request, connection.sent);
    request.sentAtMs = nowMs;
    const idFields = this.#rounds.onSend(request, connection, nowMs);
    connection.inFlight++;
    if (request.type === BLOCK) request.deadlineMs = Number.POSITIVE_INFINITY;
    writeRequest(
      connection.outbox,
      request,
      request.deadlineMs - nowMs,
      idFields,
      this.#mayExtendDeadline(request) ? FLAG_PATIENT : 0,
    );
    this.#wakeAt(request, nowMs + this.timeouts.silenceMs, nowMs);
  }

  #mayExtendDeadline({ inheritsTimeout, background }: Request): boolean {
    return inheritsTimeout && !this.#settings.isTimeoutGiven && !background;
  }

  /** The node ends the requests that do not wait by their own budgets. One that has waited gets a fresh timeout there too. */
  #extendDeadline(request: Request): void {
    const { connection } = request;
    if (connection !== undefined)
      this.#lastWaitingMs = Math.max(this.#lastWaitingMs, connection.lastWaitingMs);
    const isBehind = request.state === HELD || request.state === STALLED;
    const waitingMs = isBehind ? this.#excusedUntilMs(request) : connection?.lastWaitingMs;
    if (waitingMs === undefined) return;
    if (this.#mayExtendDeadline(request))
      request.deadlineMs = Math.max(request.deadlineMs, waitingMs + request.timeoutMs);
  }

  /** A request may be behind one that waits for a transaction, behind a callback, or in a line that moves. A line of held ones needs a limit. */
  #excusedUntilMs(request: Request): number {
    if (request.state === STALLED) return Math.max(this.#lastWaitingMs, request.wave!.pipeline!.progressMs);
    const limitMs = this.#held.get(request)! + REQUEST_TIMEOUT_MS_MAX - request.timeoutMs;
    const progressMs = Math.max(this.#lastProgressMs, this.order.lastCallbackMs);
    return Math.max(this.#lastWaitingMs, Math.min(progressMs, limitMs));
  }

  /** No node is connected. Waits for a connection that is being opened, or for a reconnect backoff to end. */
  #park(request: Request, nowMs: number): void {
    const reachAtMs = this.#pool.openConnections(request, nowMs);
    const refusal = this.#pool.refusalOf(request);
    // A refused login is reported without waiting for the long backoff of a node that is down.
    if (
      refusal !== undefined &&
      (reachAtMs >= request.deadlineMs || reachAtMs > nowMs + RELOGIN_DELAY_MS_MAX)
    ) {
      this.#fail(request, refusalError(refusal));
      return;
    }
    if (reachAtMs >= request.deadlineMs) {
      const cause = request.pinned?.lastError ?? this.#pool.lastError();
      this.#fail(request, unreachableError(request, cause));
      return;
    }
    this.#setState(request, reachAtMs > nowMs ? PAUSED : PARKED);
    this.#wakeAt(request, reachAtMs > nowMs ? reachAtMs : request.deadlineMs, nowMs);
  }

  #onAttemptFailed(request: Request, error: KvError, nowMs: number): void {
    this.#extendDeadline(request);
    const { code, definite: isDefinite } = error;
    request.onFailure(error, isDefinite);
    const { isRepeatable } = request;
    const { count: failures, isInDoubt } = request.failures;
    const delayMs = retryDelayMs(failures, this.#random);
    const isRetryable = mayRetry({
      code,
      definite: isDefinite,
      isRepeatable,
      isInDoubt,
      failures,
      retries: this.#settings.retries,
    });
    if (!isRetryable || request.isSingleAttempt || nowMs + delayMs >= lastAttemptMs(request)) {
      this.#fail(request, error);
      return;
    }
    this.diagnostics?.onRetry(request, error, failures, request.connection?.node.address);
    this.#detach(request);
    this.#setState(request, PAUSED);
    this.#wakeAt(request, nowMs + delayMs, nowMs);
  }

  // Timeouts.

  #wakeAt(request: Request, atMs: number, nowMs: number): void {
    request.dueMs = Math.min(atMs, request.deadlineMs);
    this.#alarm.fireBy(request.dueMs, nowMs);
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const request of this.#waiting.expire(nowMs)) this.#fail(request, timeoutError(request));
    if (nowMs >= this.#heldDueMs) this.#expireHeld(nowMs);
    let nextMs = Math.min(this.#waiting.dueMs, this.#heldDueMs);
    this.#table.forEach((request) => {
      if (request.dueMs <= nowMs) this.#onDue(request, nowMs);
      if (request.state !== COMPLETED) nextMs = Math.min(nextMs, request.dueMs);
    });
    if (nextMs < Number.POSITIVE_INFINITY) this.#alarm.fireBy(nextMs, nowMs);
  }

  #expireHeld(nowMs: number): void {
    this.#heldDueMs = Number.POSITIVE_INFINITY;
    for (const request of this.#held.keys()) {
      this.#extendDeadline(request);
      if (nowMs >= request.deadlineMs) this.#fail(request, timeoutError(request));
      else this.#heldDueMs = Math.min(this.#heldDueMs, request.deadlineMs);
    }
  }

  #onDue(request: Request, nowMs: number): void {
    this.#extendDeadline(request);
    if (nowMs >= request.deadlineMs) this.#onDeadline(request, nowMs);
    else if (request.state.kind === 'sent') this.#onSilence(request, request.state.connection, nowMs);
    else this.#dispatch(request, nowMs);
  }

  /** If one node refused the login and the others never responded, the refusal is the error to act on. */
  #onDeadline(request: Request, nowMs: number): void {
    this.#slow.onTimeout(request, nowMs, this.timeouts);
    const refusal = request.state === PARKED ? this.#pool.refusalOf(request) : undefined;
    this.#fail(
      request,
      refusal === undefined
        ? timeoutError(request, this.#pool.pendingLookup(request))
        : refusalError(refusal),
    );
  }

  /** A reply is late. If the node has sent nothing at all, it may be stalled or partitioned. */
  #onSilence(request: Request, connection: ClientConnection, nowMs: number): void {
    const { silenceMs, pingMs } = this.timeouts;
    if (connection.lastWaitingMs > request.sentAtMs) this.#setAside(request);
    if (request.type === BLOCK)
      return this.#wakeAt(request, connection.keepAlive(nowMs, 2 * silenceMs), nowMs);
    const silentSinceMs = Math.max(request.sentAtMs, connection.lastReceivedMs);
    if (nowMs < silentSinceMs + silenceMs) {
      this.#wakeAt(request, silentSinceMs + silenceMs, nowMs);
      return;
    }
    connection.suspect();
    this.#wakeAt(request, nowMs + silenceMs, nowMs);
    if (!this.#canFailOver(request) && request.followUp !== 'expendable')
      return this.#giveWay(request, connection, nowMs);
    const failoverAtMs = failoverAt(request, silentSinceMs + silenceMs + pingMs, connection.inFlight - 1);
    if (nowMs < failoverAtMs) this.#wakeAt(request, failoverAtMs, nowMs);
    else if (this.#pool.hasBetter(request, connection.node)) this.#leaveWithRound(request, connection, nowMs);
    else this.#pool.openConnections(request, nowMs);
  }

  #canFailOver({ isRepeatable, isSingleAttempt, pinned, failures }: Request): boolean {
    return (
      isRepeatable && !isSingleAttempt && pinned === undefined && failures.count < this.#settings.retries
    );
  }

  /** If a later operation of its round still succeeded on that node, the request would count as overtaken, and could not be resent. */
  #leaveWithRound(request: Request, from: ClientConnection, nowMs: number): void {
    const { wave } = request;
    if (wave?.kind !== 'atomic' || wave.size === 1) return this.#failOver(request, from, nowMs);
    const leaving: Request[] = [];
    this.#table.forEach((each) => {
      if (each.wave === wave && each.connection === from && this.#canFailOver(each)) leaving.push(each);
    });
    for (const each of leaving) this.#failOver(each, from, nowMs);
  }

  /**
   * The request cannot be resent, and the later calls on its keys must not overtake it while it can still succeed. It fails once one of
   * them has just enough time left for another node. Such a call may be made at any time, so this polls.
   */
  #giveWay(request: Request, from: ClientConnection, nowMs: number): void {
    if (request.wave === undefined || request.pinned !== undefined) return;
    const { silenceMs, pingMs } = this.timeouts;
    // Common times let one sweep serve all requests.
    this.#wakeAt(request, nowMs - (nowMs % GIVE_WAY_POLL_MS) + GIVE_WAY_POLL_MS, nowMs);
    // If this process has stalled, the reply may be waiting in the socket.
    if (from.pingAgeMs(nowMs) <= pingMs) return;
    if (nowMs < firstDeadlineBehind(request) - silenceMs) return;
    if (this.#pool.hasBetter(request, from.node)) this.#fail(request, gaveWayError(request));
    else this.#pool.openConnections(request, nowMs);
  }

  /** Requests for other keys must not queue behind it. */
  #setAside(request: Request): void {
    if (request.isAside || this.#aside === this.#asideMax || !this.#mayExtendDeadline(request)) return;
    request.isAside = true;
    this.#aside++;
    this.#admitWaiting();
  }

  /** Resends a request to another node, and abandons the current attempt. */
  #failOver(request: Request, from: ClientConnection, nowMs: number): void {
    const error = definite('TIMEOUT', `${from.label} did not respond for ${this.timeouts.silenceMs} ms`);
    request.onFailure(error, false);
    if (request.followUp === 'expendable') return this.#fail(request, lostError(request, from.label, error));
    this.diagnostics?.onRetry(request, error, request.failures.count, from.node.address);
    this.#detach(request);
    this.#dispatch(request, nowMs);
  }

  // Completion.

  #onAbort(request: Request): void {
    if (request.type === BLOCK && request.state.kind === 'sent')
      request.state.connection.outbox.begin(UNBLOCK, 0, request.id, 0, 0);
    else this.#fail(request, abortedError(request));
  }

  #succeed(request: Request, result: unknown): void {
    // The reply to a request in doubt may come from a receipt, and then says nothing about the order.
    if (!request.failures.isInDoubt) request.wave?.pipeline?.onSucceeded(request, this.#clock.monotonicMs());
    if (request.wave?.next !== undefined) this.#lastProgressMs = this.#clock.monotonicMs();
    const overwritten = this.order.takeOverwritten(request);
    if (overwritten !== undefined) {
      const results = resultsOf(overwritten, request, result as Version);
      for (const [i, call] of overwritten.entries()) this.#onOverwritten(call, results[i]);
    }
    this.#release(request);
    const { receiver } = request;
    if (typeof receiver === 'function') receiver(result);
    else receiver?.onDone(request, result);
    this.#afterCompletion(request);
  }

  #onOverwritten(call: Request, result: unknown): void {
    if (result === undefined) return this.#fail(call, timeoutError(call));
    if (!call.isRead) return this.#succeed(call, result);
    fixResult(call, result);
    this.order.leave(call);
    this.#onReady(call);
  }

  #fail(request: Request, error: KvError): void {
    this.#release(request);
    this.#endOverwritten(request, reportedError(request, error));
    this.#reject(request, reportedError(request, error));
    this.#afterCompletion(request);
  }

  #endOverwritten(request: Request, error: KvError): void {
    const overwritten = this.order.takeOverwritten(request);
    if (overwritten === undefined) return;
    if (error.definite && OWN_ERRORS.includes(error.code)) return this.order.resume(overwritten);
    const { code, message, cause } = error;
    if (!error.definite) hideLaterSet(overwritten, request);
    for (const set of overwritten.filter(({ isRead }) => !isRead))
      this.#fail(set, new KvError(code, message, { definite: error.definite, cause }));
    this.order.resume(overwritten.filter(({ isRead }) => isRead));
  }

  /** Fails a request that has not started. */
  #refuse(request: Request, error: KvError): void {
    this.#endOverwritten(request, error);
    this.#reject(request, error);
    this.order.leave(request);
  }

  #reject(request: Request, error: KvError): void {
    const { receiver } = request;
    if (typeof receiver === 'function') rejectWithCallerStack(receiver, error);
    else receiver?.onFailed(request, error);
  }

  #release(request: Request): void {
    const pipeline = request.wave?.pipeline;
    if (pipeline !== undefined && request.index >= 0 && request.state !== STALLED) pipeline.active--;
    if (request.state === HELD) this.#held.delete(request);
    this.#leaveConnection(request);
    this.#setState(request, COMPLETED);
    if (request.isAtomic()) this.#ids.close(request);
    if (request.signal !== undefined) this.#aborts.remove(request.signal, request);
    if (!request.background) this.#unfinished--;
    if (request.index < 0) return;
    this.#table.remove(request);
    if (request.background) return;
    if (request.isAside) this.#aside--;
    this.#inFlight--;
    this.#inFlightBytes -= request.bytes;
  }

  /** Ends an attempt after which another follows. */
  #detach(request: Request): void {
    request.wave?.pipeline?.closeRound();
    this.#leaveConnection(request);
  }

  #leaveConnection(request: Request): void {
    const { connection } = request;
    if (connection === undefined) return;
    this.#setState(request, PAUSED);
    request.avoid = connection.node;
    // A new id ensures that a late reply to this attempt is ignored.
    this.#table.renew(request);
    connection.onRequestEnded();
  }

  #setState(request: Request, state: Request['state']): void {
    if (request.state === PARKED) this.#parked--;
    if (state === PARKED) this.#parked++;
    request.state = state;
  }

  #afterCompletion(request: Request): void {
    if (request.wave?.pipeline !== undefined) this.#sendRound(request.wave.pipeline);
    this.order.leave(request);
    if (request.background) return;
    this.#admitWaiting();
    if (this.#unfinished === 0) this.#onDrained?.();
  }

  /** Admits queued requests while there is room. A request that fails at once frees its room within the same loop. */
  #admitWaiting(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    for (let next = this.#waiting.first(); next !== undefined; next = this.#waiting.first()) {
      if (!this.#hasRoom(next)) break;
      this.#waiting.shift();
      // One signal may abort many requests. The room freed by the first must not let another of them be sent.
      if (next.signal?.aborted) this.#fail(next, abortedError(next));
      else this.#admit(next, this.#clock.monotonicMs());
    }
    this.#isAdmitting = false;
  }
}
