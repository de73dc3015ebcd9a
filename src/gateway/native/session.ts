/**
 * One client connection on the native protocol: parses each request, calls the service and writes the response.
 *
 * Responses are sent in completion order. For backpressure, the connection is paused while it has {@link IN_FLIGHT_MAX}
 * requests in flight or {@link UNREAD_BYTES_MAX} of unread responses, or fewer while the node's memory budget is full.
 */

import { toBytes } from '../../base/bytes.ts';
import { definite, type ErrorCode, OVERLOADED, requireKvError, stoppingError } from '../../base/errors.ts';
import { EXPIRY_MS_MAX, VALUE_BYTES_MAX } from '../../base/limits.ts';
import { FROM_FRAME } from '../../base/origin.ts';
import { typeCodeOf, typeWithCode } from '../../collections/types.ts';
import type { RequestTrace } from '../../features/load/request-trace.ts';
import type { Clock } from '../../ports/clock.ts';
import { ttlStartMs } from '../../ports/clock.ts';
import { KeyRef } from '../../ring/key-ref.ts';
import { UNRESERVED_BYTES_MAX } from '../../scheduling/memory/ledger.ts';
import type { Payer } from '../../scheduling/request-terms.ts';
import type { CallerAccess } from '../../service/access/caller-access.ts';
import { DEFAULT_PRINCIPAL } from '../../service/access/principal.ts';
import type { ClientClaims } from '../../service/client-claims.ts';
import { WriteOrder } from '../../service/execution/write-order.ts';
import type { FaultBoundary } from '../../service/fault-boundary.ts';
import type { ServiceSession } from '../../service/session.ts';
import { holdsCollection, isAbsent, valueStart } from '../../version/record.ts';
import { type Body, frameBody, writeBody } from '../../wire/body.ts';
import { valueCountOf } from '../../wire/body-shape.ts';
import {
  REQUEST_BODY_BYTES,
  readExpiryField,
  readQuorumField,
  readTimeMaxField,
  readTimeoutField,
  setValueOffset,
  writeAbsent,
  writeDone,
  writeValue,
} from '../../wire/client-messages.ts';
import { writeError } from '../../wire/error-message.ts';
import type { Frame } from '../../wire/frame.ts';
import type { FrameConnection, FrameConsumer } from '../../wire/frame-connection.ts';
import { CLIENT_HELLO, CREDENTIALS } from '../../wire/handshake-messages.ts';
import {
  BLOCK,
  CHANGE,
  COMMAND,
  DELETE,
  EVAL,
  FLAG_ANY_TYPE,
  FLAG_EXISTED,
  FLAG_EXPIRY_ABSOLUTE,
  FLAG_NO_VALUE,
  FLAG_PATIENT,
  GET,
  PING,
  PONG,
  RESULT,
  SET,
  SUBSCRIBE,
  TRANSACT,
  UNBLOCK,
  UNWATCH,
  WATCH,
} from '../../wire/message-type.ts';
import { BLOCK_RPC } from '../../wire/requests/commands.ts';
import { parse } from '../../wire/schema.ts';
import { ConnectionMemory } from '../connection-memory.ts';
import type { RedisHost } from '../redis/host.ts';
import { getAnyType, respond } from './any-type-get.ts';
import type { NativeCall } from './call.ts';
import { block, command } from './command.ts';
import type { Results } from './counted-responder.ts';
import { feedFrame } from './monitored.ts';
import { ParkedFrames, type Release } from './parked-frames.ts';
import { PlainCall } from './plain-call.ts';
import { newTrace } from './request-trace.ts';
import { NATIVE_REQUESTS, tracedRequest } from './requests.ts';
import { placeIn, type Rounds } from './rounds.ts';
import { ScriptLines } from './script-lines.ts';
import { NativeSubscriptions } from './subscriptions.ts';
import { WaitingNotices } from './waiting-notices.ts';
import { NativeWaits } from './waits.ts';
import { NativeWatches } from './watches.ts';

const IN_FLIGHT_MAX = 4096;
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;

/** A token is the frame id, plus the flags of a GET times this, plus its R times the next. */
const TOKEN_FLAGS_UNIT = 0x100000000;
const TOKEN_QUORUM_UNIT = 0x100 * TOKEN_FLAGS_UNIT;

const NO_BYTES = new Uint8Array(0);
const OLD_CLIENT =
  'this node does not serve a library or kvcli of 0.5.0 or earlier: upgrade the package quoral';

/** Handles and answers frames of all other types, including unknown ones. */
export type OtherFrames = (session: NativeSession, frame: Frame) => void;

export class NativeSession implements FrameConsumer, Results {
  readonly waits = new NativeWaits();
  readonly channel: FrameConnection;
  readonly memory: ConnectionMemory;
  readonly #host: RedisHost;
  readonly #clock: Clock;
  readonly #store: ServiceSession;
  readonly #claims: ClientClaims;
  readonly #onOtherFrame: OtherFrames;
  readonly #notices: WaitingNotices;
  readonly #parked: ParkedFrames;
  readonly #rounds: Rounds = new Map();
  readonly #scriptLines = new ScriptLines(this.#rounds);
  readonly #key = new KeyRef();
  readonly #chosenCall: PlainCall;
  readonly #patientCall: PlainCall;
  /** The first WATCH or SUBSCRIBE decides, because the memory budget treats their events differently. */
  #streams: NativeWatches | NativeSubscriptions | undefined;
  #inFlight = 0;
  #isPaused = false;
  #isRecheckScheduled = false;
  /** The client has closed its side of the connection. */
  #hasEnded = false;
  #isShuttingDown = false;
  #knowsOrder = false;
  /** How long the input that is being parsed has waited for its turn. */
  #waitedMs = 0;

  constructor(channel: FrameConnection, host: RedisHost, faults: FaultBoundary, onOtherFrame: OtherFrames) {
    this.channel = channel;
    this.#host = host;
    this.#store = host.service.open(host.service.newCaller(FROM_FRAME, channel.connection.remote), faults);
    this.#claims = host.service.openClaims(this.#store);
    const { connection, outbox } = channel;
    const disconnect = (): void => {
      if (this.#streams instanceof NativeSubscriptions) host.notify.pubsub.counters.slowSubscribers++;
      outbox.close();
      connection.destroy();
    };
    this.memory = new ConnectionMemory(host.service.memory, {
      connection,
      outbox,
      disconnect,
      unsentBytesMax: UNREAD_BYTES_MAX,
    });
    const { account } = this.memory;
    this.#store.terms = this.#store.terms.with({ account });
    this.#store.writeOrder = new WriteOrder();
    this.#chosenCall = this.#newCall(this.#store.terms);
    this.#patientCall = this.#newCall(this.#store.terms.with({ timeout: 'patient' }));
    this.#clock = faults.guardClock(host.clock);
    this.#parked = new ParkedFrames(host.service, account, this.#clock, faults, (frame, release) => {
      if (release.isOverdue) this.refuse(frame, 'BUSY', OVERLOADED);
      else this.#start(frame, release);
      this.#endIfDone();
    });
    this.#notices = new WaitingNotices(this.#clock, outbox);
    this.memory.account.presence.onWaiting = (isWaiting) => this.#notices.onWaiting(isWaiting);
    // The outbox may end in half a frame.
    faults.addCleanup(() => channel.onClose());
    this.#onOtherFrame = onOtherFrame;
  }

  #newCall(terms: Payer): PlainCall {
    return new PlainCall(this.#host, this.#store, terms, this);
  }

  #callOf({ flags }: Frame, release: Release | undefined): PlainCall {
    const call = (flags & FLAG_PATIENT) === 0 ? this.#chosenCall : this.#patientCall;
    if (release === undefined && this.#waitedMs === 0) return call;
    const { stage = 'new', waitedMs = this.#waitedMs } = release ?? {};
    return this.#newCall(call.context.terms.with({ stage, waitedMs }));
  }

  get access(): CallerAccess {
    return this.#store.access;
  }

  /** Whether requests are in flight or wait. */
  get isBusy(): boolean {
    return this.#inFlight > 0 || this.waits.count > 0 || this.#parked.count > 0;
  }

  /** For graceful shutdown: rejects new requests, and closes with an error frame once those in flight are answered. */
  finish(): void {
    this.#parked.releaseAll();
    this.#isShuttingDown = true;
    this.#streams?.closeAll();
    this.#endIfDone();
  }

  /** The input that was held back follows. */
  onReleased(waitedMs: number): void {
    this.#waitedMs = waitedMs;
  }

  /** All input that was held back has been processed. */
  onCaughtUp(): void {
    this.#waitedMs = 0;
  }

  onFrame(frame: Frame): void {
    if (this.#isShuttingDown || !this.#parked.park(frame, this.#waitedMs)) this.#start(frame);
    // Checked after every frame type, because any unread response uses memory.
    this.#pauseIfFull();
  }

  #start(frame: Frame, release?: Release): void {
    this.#notices.areWanted ||= (frame.flags & FLAG_PATIENT) !== 0;
    if (!this.#isShuttingDown || frame.type === PING || frame.type === UNBLOCK)
      this.#dispatch(frame, this.#callOf(frame, release), release?.budgetMs);
    // An error with id 0 applies to the whole connection, and would close it while requests may still be in flight.
    else if (frame.id !== 0) this.refuse(frame, 'BUSY', stoppingError().message);
    // The key would otherwise pin the buffer of a large frame for as long as the connection is idle.
    this.#key.bytes = NO_BYTES;
  }

  #dispatch(frame: Frame, call: PlainCall, budgetMs?: number): void {
    if (this.#host.notify.feed.isActive) feedFrame(this.#host.notify.feed, this.access, frame);
    switch (frame.type) {
      case GET:
        return this.#onGet(frame, call);
      case SET:
        return this.#onSet(frame, call);
      case DELETE:
        return this.#onDelete(frame, call);
      case PING:
        if (this.#refuseWithoutLogin(frame)) return;
        if (this.#streams instanceof NativeSubscriptions) this.#streams.review();
        this.channel.outbox.begin(PONG, 0, frame.id, 0, 0);
        return;
      case WATCH:
      case SUBSCRIBE:
        return this.#onStreamRequest(frame);
      case UNWATCH:
        if (!this.#refuseWithoutLogin(frame)) this.#streams?.close(frame.id);
        return;
      case BLOCK:
        return this.#onBlock(frame, call);
      case UNBLOCK:
        // An error with this id would be taken for the wait's reply, so a revoked login may still end its waits.
        if (this.waits.count > 0 || !this.#refuseWithoutLogin(frame)) this.waits.unblock(frame.id);
        return;
      default:
        this.#onRequest(frame, call, budgetMs);
    }
  }

  #onStreamRequest(frame: Frame): void {
    if (this.#refuseWithoutLogin(frame)) return;
    const isWatch = frame.type === WATCH;
    this.#streams ??= isWatch
      ? new NativeWatches(
          this.channel,
          (...watch) => this.#host.notify.watch(this.#store, ...watch),
          this.#clock,
          this.memory,
          this.#knowsOrder,
        )
      : new NativeSubscriptions(this.#host, this.channel.outbox, this.#store, this.memory);
    if (isWatch && this.#streams instanceof NativeWatches) this.#streams.onWatch(frame);
    else if (!isWatch && this.#streams instanceof NativeSubscriptions) this.#streams.onSubscribe(frame);
    else this.refuse(frame, 'BAD_REQUEST', 'watches and subscriptions need separate connections');
  }

  #onBlock(frame: Frame, call: PlainCall): void {
    if (this.#refuseWithoutLogin(frame)) return;
    if (this.#hasEnded) return this.refuse(frame, 'ABORTED', 'a half-closed connection cannot wait');
    const { id } = frame;
    try {
      const trace = newTrace(frame);
      const request = tracedRequest({ host: this.#host, frame, trace }, BLOCK_RPC);
      const reply = this.waits.add(id, () => block(call, request));
      if (reply === undefined) return this.respond(frame, () => command(call, request, false), trace);
      this.#writeOutcome(id, reply)
        .then((hasFailed) => {
          // The wait does not count as latency.
          this.#host.load.clients.record(trace, this.#store, 0, hasFailed);
          this.waits.remove(id);
          this.#endIfDone();
        })
        .catch(this.#store.faults.onFault);
    } catch (error) {
      const { code, message } = requireKvError(error);
      this.refuse(frame, code, message);
    }
  }

  #onRequest(frame: Frame, { context }: PlainCall, budgetMs?: number): void {
    const handle = NATIVE_REQUESTS.get(frame.type);
    if (handle === undefined) return this.#onOtherFrame(this, frame);
    if (this.#refuseWithoutLogin(frame)) return;
    const mayTransact = frame.type === TRANSACT || frame.type === EVAL || frame.type === COMMAND;
    const problem = mayTransact ? this.#host.service.admission.transactionProblem() : undefined;
    if (problem !== undefined) return this.refuse(frame, problem.code, problem.message);
    this.respond(frame, (trace) =>
      handle({
        host: this.#host,
        store: this.#store,
        context,
        claims: this.#claims,
        rounds: this.#rounds,
        scriptLines: this.#scriptLines,
        frame,
        trace,
        budgetMs,
        knowsOrder: this.#knowsOrder,
      }),
    );
  }

  /**
   * Checks the credentials in a client's HELLO, and then calls `welcome`. Later frames wait for the outcome. A failure
   * closes the connection.
   */
  logIn(id: number, hello: Body, welcome: () => void): void {
    const { access, channel } = this;
    const { fieldTtls, fieldOrder } = parse(CLIENT_HELLO, hello)!;
    if (fieldTtls !== true) return channel.refuse(id, definite('PROTOCOL', OLD_CLIENT));
    this.#knowsOrder = fieldOrder === true;
    if (hello.password === undefined) {
      const problem = access.loginProblem();
      return problem === undefined ? welcome() : channel.refuse(id, problem);
    }
    const credentials = parse(CREDENTIALS, hello);
    if (credentials === undefined)
      return channel.refuse(id, definite('BAD_REQUEST', 'malformed credentials in HELLO'));
    this.#inFlight++;
    this.#isPaused = true;
    channel.pause();
    access
      .logIn(credentials.username ?? DEFAULT_PRINCIPAL.name, toBytes(credentials.password))
      .then(
        () => {
          welcome();
          this.#onResponded();
        },
        (error: unknown) => {
          this.#inFlight--;
          channel.refuse(id, requireKvError(error));
          // Reads on, so that the connection notices when the client closes it.
          channel.connection.resume();
        },
      )
      .catch(this.#store.faults.onFault);
  }

  #refuseWithoutLogin(frame: Frame): boolean {
    const problem = this.access.loginProblem();
    if (problem !== undefined) this.refuse(frame, problem.code, problem.message);
    return problem !== undefined;
  }

  /** Responds with the result or the error of `run`. */
  respond(frame: Frame, run: (trace: RequestTrace) => Promise<Body>, trace = newTrace(frame)): void {
    const { id } = frame;
    const { clock, service } = this.#host;
    const startMs = clock.monotonicMs();
    this.#inFlight++;
    const requestBytes =
      frame.bodyLength > UNRESERVED_BYTES_MAX
        ? frame.bodyLength + service.memory.ledger.argumentBytes(valueCountOf(frame.body()))
        : 0;
    if (requestBytes > 0) this.memory.account.addRunning(requestBytes);
    this.#writeOutcome(id, run(trace))
      .then((hasFailed) => {
        if (requestBytes > 0) this.memory.account.addRunning(-requestBytes);
        this.#host.load.clients.record(trace, this.#store, clock.monotonicMs() - startMs, hasFailed);
        this.#onResponded();
      })
      .catch(this.#store.faults.onFault);
  }

  /** @returns whether the outcome was an error. */
  #writeOutcome(id: number, outcome: Promise<Body>): Promise<boolean> {
    return outcome.then(
      (result) => {
        writeBody(this.channel.outbox, RESULT, id, result);
        return false;
      },
      (error: unknown) => {
        const known = requireKvError(error);
        writeError(this.channel.outbox, id, known.code, known.message, known.definite);
        return true;
      },
    );
  }

  onDrain(): void {
    this.memory.measureSent();
    this.#resumeIfIdle();
    if (this.#streams instanceof NativeWatches) this.#streams.onDrain();
  }

  /** The client has half-closed the connection. It is closed once all requests are answered. */
  onEnd(): void {
    this.#hasEnded = true;
    this.waits.endAll('gone');
    this.memory.account.presence.leave();
    this.#endIfDone();
  }

  onClosed(): void {
    // Requests in flight continue, and the outbox drops their responses. Reads that wait for memory are dropped.
    this.memory.close();
    this.waits.endAll('gone');
    this.#claims.close();
    this.#parked.close();
    this.#streams?.closeAll();
  }

  // Responder callbacks, called by the service.

  onRead(token: number, bytes: Uint8Array, start: number, length: number): void {
    const id = token % TOKEN_FLAGS_UNIT;
    const flags = (token - id) / TOKEN_FLAGS_UNIT;
    const noValue = (flags & FLAG_NO_VALUE) !== 0;
    const { outbox } = this.channel;
    if (isAbsent(bytes, start, length)) writeAbsent(outbox, id);
    else {
      const typeCode = holdsCollection(bytes, start) ? typeCodeOf(bytes[valueStart(bytes, start)]!) : 0;
      if ((flags & FLAG_ANY_TYPE) !== 0) writeValue(outbox, id, bytes, start, length, noValue, typeCode);
      else if (typeCode === 0 || noValue) writeValue(outbox, id, bytes, start, length, noValue);
      else
        writeError(outbox, id, 'WRONG_TYPE', `the key holds a ${typeWithCode(typeCode)}, not a string`, true);
    }
    this.#onResponded();
  }

  onPagedString(token: number, { host, context }: NativeCall, key: Uint8Array, record: Uint8Array): void {
    if ((Math.floor(token / TOKEN_FLAGS_UNIT) & FLAG_NO_VALUE) !== 0)
      return this.onRead(token, record, 0, record.length);
    const request = { terms: context.terms, r: Math.floor(token / TOKEN_QUORUM_UNIT), timeoutMs: 0 };
    respond(host.service.reads.readFrom(key, record, { op: 'get' }, request), this, token).catch(
      this.#store.faults.onFault,
    );
  }

  onWritten(token: number, time: number, node: number, existed: boolean): void {
    writeDone(this.channel.outbox, token, time, node, existed ? FLAG_EXISTED : 0);
    this.#onResponded();
  }

  onError(token: number, code: ErrorCode, message: string, definite: boolean): void {
    writeError(this.channel.outbox, token % TOKEN_FLAGS_UNIT, code, message, definite);
    this.#onResponded();
  }

  /** Responds with a definite error. */
  refuse(frame: Frame, code: ErrorCode, message: string): void {
    if (frame.type === CHANGE || frame.type === EVAL) placeIn(this.#rounds, frameBody(frame))?.onFailed();
    this.#host.load.clients.totals[newTrace(frame).kind].count(FROM_FRAME, true);
    writeError(this.channel.outbox, frame.id, code, message, true);
  }

  #onGet(frame: Frame, call: PlainCall): void {
    if (!this.#parseKey(frame, REQUEST_BODY_BYTES, false)) return;
    const flags = frame.flags & (FLAG_NO_VALUE | FLAG_ANY_TYPE);
    const r = readQuorumField(frame);
    const token = (flags | r) === 0 ? frame.id : frame.id + flags * TOKEN_FLAGS_UNIT + r * TOKEN_QUORUM_UNIT;
    this.#inFlight++;
    const timeoutMs = readTimeoutField(frame);
    if (flags === FLAG_ANY_TYPE)
      getAnyType(call, { key: this.#key, r, timeoutMs, token }, this.#knowsOrder, call.gets);
    else this.#store.get(this.#key, r, timeoutMs, call.gets, token);
  }

  #onSet(frame: Frame, call: PlainCall): void {
    const valueOffset = setValueOffset(frame.flags);
    if (!this.#parseKey(frame, valueOffset, true)) return;
    const valueLength = frame.bodyLength - valueOffset;
    if (valueLength > VALUE_BYTES_MAX) {
      const message = `a value of ${valueLength} bytes is over the limit of ${VALUE_BYTES_MAX}`;
      return this.refuse(frame, 'TOO_LARGE', message);
    }
    const expiryMs = this.#expiryOf(frame);
    if (expiryMs > EXPIRY_MS_MAX) {
      return this.refuse(
        frame,
        'BAD_REQUEST',
        `the expiry is too far in the future: at most ${EXPIRY_MS_MAX} ms since 1970`,
      );
    }
    this.#inFlight++;
    this.#store.put(
      this.#key,
      frame.bytes,
      frame.bodyStart + valueOffset,
      valueLength,
      expiryMs,
      readQuorumField(frame),
      readTimeoutField(frame),
      call.sets,
      frame.id,
      readTimeMaxField(frame),
    );
  }

  #onDelete(frame: Frame, { deletes }: PlainCall): void {
    if (!this.#parseKey(frame, REQUEST_BODY_BYTES, false)) return;
    const w = readQuorumField(frame);
    this.#inFlight++;
    this.#store.delete(this.#key, w, readTimeoutField(frame), deletes, frame.id);
  }

  /** The expiry of a SET as Unix time in ms, or 0 for none. */
  #expiryOf(frame: Frame): number {
    const expiry = readExpiryField(frame);
    const isAbsolute = (frame.flags & FLAG_EXPIRY_ABSOLUTE) !== 0;
    return expiry === 0 || isAbsolute ? expiry : ttlStartMs(this.#host.clock) + expiry;
  }

  #parseKey(frame: Frame, bodyBytes: number, orMore: boolean): boolean {
    if (frame.bodyLength < bodyBytes || (!orMore && frame.bodyLength > bodyBytes)) {
      const expected = `${bodyBytes}${orMore ? ' or more' : ''}`;
      this.refuse(frame, 'BAD_REQUEST', `the body has ${frame.bodyLength} bytes, expected ${expected}`);
      return false;
    }
    const { hasher } = this.#host;
    hasher.hashRange(frame.bytes, frame.keyStart, frame.keyLength);
    this.#key.set(frame.bytes, frame.keyStart, frame.keyLength, hasher.hi, hasher.lo);
    return true;
  }

  #onResponded(): void {
    this.#inFlight--;
    if (this.#isPaused) this.#resumeIfIdle();
    this.#endIfDone();
  }

  #endIfDone(): void {
    // This is the final frame. The client may resend any unanswered request to another node.
    if (this.#isShuttingDown && !this.isBusy) return this.channel.refuse(0, stoppingError());
    if (!this.#hasEnded || this.#isPaused || this.isBusy) return;
    this.#streams?.closeAll();
    this.channel.outbox.flush();
    this.channel.connection.end();
  }

  #pauseIfFull(): void {
    if (this.#isPaused || !this.#isFull()) return;
    this.#isPaused = true;
    this.channel.pause();
    this.#scheduleRecheck();
  }

  #isFull(): boolean {
    if (this.#inFlight >= IN_FLIGHT_MAX || this.memory.account.isBackedUp(this.channel.outbox.pendingBytes))
      return true;
    // With no request in flight, nothing would resume the session. The next request is parked or refused.
    return this.#inFlight > 0 && this.#host.service.isFull;
  }

  #resumeIfIdle(): void {
    if (!this.#isPaused || this.#inFlight > IN_FLIGHT_MAX / 2 || this.access.pendingLogin !== undefined)
      return;
    if (this.memory.account.isBackedUp(2 * this.channel.outbox.pendingBytes)) return this.#scheduleRecheck();
    // The next response resumes the session.
    if (this.#isFull()) return;
    this.#isPaused = false;
    this.channel.resume();
    this.#endIfDone();
  }

  /**
   * Checks again after the outbox is flushed at the end of the turn. If the socket accepts everything, no drain event
   * or response may follow to resume the session.
   */
  #scheduleRecheck(): void {
    if (this.channel.connection.bufferedBytes > 0 || this.#isRecheckScheduled || !this.channel.outbox.isOpen)
      return;
    this.#isRecheckScheduled = true;
    this.#clock.defer(() => {
      this.#isRecheckScheduled = false;
      this.#resumeIfIdle();
    });
  }
}
