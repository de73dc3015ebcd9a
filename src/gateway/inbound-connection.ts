/**
 * An inbound connection, whose first byte selects the protocol:
 *
 * - 0 or 1: the native protocol. A frame starts with the high byte of a length of at most about 16 MiB.
 * - Printable ASCII or whitespace: the Redis protocol.
 * - Anything else is rejected immediately (TLS, on a node without it, starts with 22; memcached's binary protocol with 128).
 *
 * This class also applies the connection limit and the limits before a login, and holds back client input during overload, after a stall,
 * or while the memory budget has no room for a large request.
 * It owns the connection's {@link FaultBoundary}, which does not cover a peer link.
 */

import { copyBytes } from '../base/bytes.ts';
import { definite, FatalError } from '../base/errors.ts';
import { FROM_REDIS } from '../base/origin.ts';
import type { Connection, ConnectionHandler } from '../ports/network.ts';
import type { CallerAccess } from '../service/access/caller-access.ts';
import { FaultBoundary } from '../service/fault-boundary.ts';
import { type Frame, TYPE_OFFSET } from '../wire/frame.ts';
import { FrameConnection, type FrameConsumer } from '../wire/frame-connection.ts';
import { isClientOnly, PEER_CHALLENGE, PEER_PROOF } from '../wire/message-type.ts';
import type { Flusher } from '../wire/outbox.ts';
import { opensLink } from '../wire/peer-login-messages.ts';
import type { ClientScheduler } from './client-scheduler.ts';
import type { Admission } from './connection-limit.ts';
import { LoginGate } from './login-gate.ts';
import { NativeSession, type OtherFrames } from './native/session.ts';
import { ReadProgress, STUCK_CHECKS_MAX } from './read-progress.ts';
import { NO_MASTER } from './redis/commands/sentinel.ts';
import { RedisSession } from './redis/connection/session.ts';
import type { RedisHost } from './redis/host.ts';
import type { StallGuard } from './stall-guard.ts';

const FRAME_FIRST_BYTE_MAX = 1;
const SPACE = 0x20;
const DELETE = 0x7f;
const WHITESPACE = new Set([0x09, 0x0a, 0x0d]);
const UNKNOWN_PROTOCOL = 'this port accepts only the Quoral and Redis protocols, without TLS';
/** Matches Redis's error text. */
const TOO_MANY_CLIENTS = 'max number of clients reached';
const ONLY_REDIS = {
  sentinel: definite('PROTOCOL', "this is a sentinel port; connect to the node's main port"),
  cluster: definite('PROTOCOL', "this port is for Redis Cluster clients; connect to the node's main port"),
};
const CUT_OFF = definite('QUORUM_UNAVAILABLE', 'this node is cut off from its peers; wait on another');

/** An optional port that speaks only the Redis protocol. */
export interface RedisPort {
  readonly kind: 'sentinel' | 'cluster';
  /** The advertised one. */
  readonly address: string;
}

export interface InboundOptions {
  readonly flusher: Flusher;
  readonly host: RedisHost;
  readonly onOtherFrame: OtherFrames;
  readonly stallGuard: StallGuard;
  readonly scheduler: ClientScheduler;
  /** Undefined for the main port. */
  readonly port?: RedisPort | undefined;
  readonly onEnded: (inbound: InboundConnection) => void;
}

export class InboundConnection implements ConnectionHandler {
  readonly #connection: Connection;
  readonly #options: InboundOptions;
  readonly #faults: FaultBoundary;
  #frames: FrameConnection | undefined;
  #redis: RedisSession | undefined;
  #client: NativeSession | undefined;
  /** The consumer of a connection that may only become a link, and the periodic checks that have found it in place. */
  #handshake: FrameConsumer | undefined;
  #handshakeChecks = 0;
  #isRefused = false;
  /** The type of the first frame, once that byte has arrived. */
  #firstType: number | undefined;
  /** Input received while the client is queued. */
  #held: Uint8Array[] = [];
  readonly #admission: Admission;
  /** Only on a node that requires a login. */
  readonly #gate: LoginGate | undefined;
  readonly #readProgress = new ReadProgress();
  #unreadChecks = 0;

  constructor(connection: Connection, options: InboundOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#faults = new FaultBoundary(options.host.log, connection.remote);
    this.#faults.addCleanup(() => {
      this.#isRefused = true;
      connection.destroy();
    });
    this.#admission = options.host.connectionLimit.enter();
    if (this.#admission === 'none') this.#rejectOverLimit();
    const { service, clock } = options.host;
    if (service.authenticator.initialPrincipal.grants !== undefined) return;
    this.#gate = new LoginGate({
      connection,
      clock: this.#faults.guardClock(clock),
      access: () => this.#access(),
      deliver: (bytes) => this.#deliver(bytes),
      refuse: (reason) => this.#refuseLogin(reason),
    });
  }

  /** Bytes not yet sent. */
  get outboxBytes(): number {
    return this.#frames?.outbox.pendingBytes ?? this.#redis?.unreadBytes ?? 0;
  }

  /** Whether this is a client that has not logged in. */
  get isAnonymousClient(): boolean {
    return this.#isClient() && this.#access()?.hasProvedIdentity === false;
  }

  #access(): CallerAccess | undefined {
    return this.#redis?.store.access ?? this.#client?.access;
  }

  onData(bytes: Uint8Array): void {
    try {
      if (!this.#isClient() || !this.#holdIfNeeded(bytes)) this.#dispatch(bytes);
    } catch (error) {
      this.#onFault(error);
    }
  }

  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#onFault(error);
    }
  }

  #onFault(error: unknown): void {
    const consumer = this.#frames?.consumer;
    const isLink = consumer !== undefined && consumer !== this.#client && consumer !== this.#handshake;
    this.#faults.onFault(isLink ? new FatalError(error) : error);
  }

  #dispatch(bytes: Uint8Array): void {
    if (this.#frames === undefined && this.#redis === undefined) this.#selectProtocol(bytes);
    else if (this.#gate === undefined) this.#deliver(bytes);
    else this.#gate.onData(bytes);
  }

  #deliver(bytes: Uint8Array): void {
    try {
      if (this.#frames === undefined) return this.#redis!.onData(bytes);
      this.#frames.onData(bytes);
      this.#client!.memory.account.setReceiving(this.#frames.pendingBytes);
    } catch (error) {
      // The login gate also calls this later, when a link may have taken over.
      this.#onFault(error);
    }
  }

  #selectProtocol(bytes: Uint8Array): void {
    if (bytes.length === 0 || this.#isRefused) return;
    const { flusher, host, port } = this.#options;
    const first = bytes[0]!;
    const isWrongPort = port !== undefined && first <= FRAME_FIRST_BYTE_MAX;
    const refusal = this.#connection.refusal ?? (isWrongPort ? ONLY_REDIS[port.kind] : undefined);
    if (refusal !== undefined) {
      if (first > FRAME_FIRST_BYTE_MAX) return this.#refuse(refusal.message);
      this.#isRefused = true;
      return new FrameConnection(this.#connection, flusher, NO_CONSUMER).refuse(0, refusal);
    }
    if (first <= FRAME_FIRST_BYTE_MAX) {
      this.#frames = this.#startNativeProtocol();
      // A client may send a request with a TTL before any HELLO.
      const mustWait = !this.#mayBePeer(bytes) && this.#options.stallGuard.awaitsTime;
      return mustWait ? this.onData(bytes) : this.#dispatch(bytes);
    }
    if (first >= DELETE || (first < SPACE && !WHITESPACE.has(first))) return this.#refuse(UNKNOWN_PROTOCOL);
    if (this.#admission !== 'all') {
      host.connectionLimit.onRejected();
      return this.#refuse(TOO_MANY_CLIENTS);
    }
    // Lettuce asks only the first sentinel that accepts its connection.
    if (port?.kind === 'sentinel' && host.commonMaster.ask() === undefined) return this.#refuse(NO_MASTER);
    const caller = host.service.newCaller(FROM_REDIS, this.#connection.remote);
    this.#redis = new RedisSession(this.#connection, flusher, host, caller, this.#faults);
    if (port?.kind === 'sentinel') this.#redis.restrictToSentinel(port.address);
    if (port?.kind === 'cluster') this.#redis.enterClusterMode(port.address);
    this.#redis.onEnded = () => this.#onEnded();
    this.#redis.hasHeldInput = () => this.#held.length > 0;
    this.onData(bytes);
  }

  /** False before the first byte, and once a link or its handshake has taken the connection over. */
  #isClient(): boolean {
    return this.#frames === undefined ? this.#redis !== undefined : this.#frames.consumer === this.#client;
  }

  /** Whether `bytes` begin or continue a first frame that may be a peer's handshake. Clients may be waiting for that link. */
  #mayBePeer(bytes: Uint8Array): boolean {
    if (this.#frames === undefined || this.#frames.hasFrame) return false;
    this.#firstType ??= bytes[TYPE_OFFSET - this.#frames.pendingBytes];
    return this.#firstType === undefined || !isClientOnly(this.#firstType);
  }

  /** Queues the input if clients must wait. It is copied, because the read buffer is reused. */
  #holdIfNeeded(bytes: Uint8Array): boolean {
    const { stallGuard, scheduler } = this.#options;
    const { account } = (this.#redis ?? this.#client!).memory;
    const isWaiting = this.#held.length > 0;
    const hasTurn = !isWaiting && (this.#mayBePeer(bytes) || (!stallGuard.mustWait && !scheduler.mustWait));
    if (hasTurn && account.mayReceive) return false;
    this.#held.push(copyBytes(bytes));
    this.#connection.pause();
    if (isWaiting) return true;
    if (account.mayReceive) this.#waitForTurn();
    else account.waitToReceive(() => this.#waitForTurn());
    return true;
  }

  #waitForTurn(): void {
    const { stallGuard, scheduler } = this.#options;
    const proceed = (waitedMs: number): void => this.#guard(() => this.#releaseHeld(waitedMs));
    scheduler.wait((waitedMs) => {
      if (stallGuard.mustWait) stallGuard.wait(() => proceed(0));
      else proceed(waitedMs);
    });
  }

  #releaseHeld(waitedMs: number): void {
    // The clients ahead may have filled the budget, and these bytes may complete another large request.
    const account = (this.#redis ?? this.#client)?.memory.account;
    if (account?.mayReceive === false) return account.waitToReceive(() => this.#waitForTurn());
    // A Redis command carries no timeout, so its deadline starts when it is admitted.
    this.#client?.onReleased(waitedMs);
    this.#connection.resume();
    for (const bytes of this.#held.splice(0)) this.#dispatch(bytes);
    this.#client?.onCaughtUp();
  }

  onDrain(): void {
    this.#guard(() => (this.#frames ?? this.#redis)?.onDrain());
  }

  onEnd(): void {
    this.#guard(() => {
      if (this.#redis !== undefined) this.#redis.onEnd();
      else if (this.#isClient()) this.#client!.onEnd();
      else this.end();
    });
  }

  onClose(error?: Error): void {
    this.#held = [];
    this.#gate?.onClose();
    this.#guard(() => this.#frames?.onClose(error));
    // A link may have taken the connection over from a session that had watches.
    if (!this.#isClient()) this.#guard(() => this.#client?.onClosed());
    if (this.#redis === undefined) this.#onEnded();
    else this.#guard(() => this.#redis!.onClose());
  }

  /** A Redis session may end after its connection. Until then it counts against the limit, and a shutdown waits for it. */
  #onEnded(): void {
    this.#options.host.connectionLimit.leave();
    this.#options.onEnded(this);
  }

  /** Whether the client has requests in flight. */
  get isBusy(): boolean {
    return this.#redis?.isBusy ?? this.#client?.isBusy ?? false;
  }

  /**
   * For graceful shutdown: accepts no new client requests, and closes once those in flight are answered. Peer links
   * stay open.
   */
  finish(): void {
    this.#guard(() => {
      if (this.#redis !== undefined) this.#redis.closeAfterReplies();
      else if (this.#frames === undefined) this.#isRefused = true;
      else if (this.#isClient()) this.#client!.finish();
    });
  }

  /** This node would not see a push, so the library should wait on another. */
  onCutOff(): void {
    this.#guard(() => this.#client?.waits.endAll(CUT_OFF));
  }

  /** Flushes pending output, then closes the connection. */
  end(): void {
    this.#frames?.outbox.flush();
    this.#redis?.outbox.flush();
    this.#connection.end();
  }

  destroy(): void {
    this.#connection.destroy();
  }

  /**
   * Called periodically. Closes the connection if the remote side has stopped sending mid-request or stopped reading.
   */
  checkStuck(): void {
    this.#guard(() => {
      const isSilent = this.#frames === undefined && this.#redis === undefined;
      if (isSilent && this.#admission !== 'all') this.#connection.destroy();
      if (this.#held.length === 0 && this.#frames?.isStuck()) {
        this.#frames.refuse(0, definite('PROTOCOL', 'timed out waiting for the rest of a frame'));
      }
      const isInHandshake = this.#handshake !== undefined && this.#frames?.consumer === this.#handshake;
      if (isInHandshake && ++this.#handshakeChecks > 1) this.#connection.destroy();
      this.#redis?.checkStuck();
      this.#checkUnread();
    });
  }

  /** Applies to native clients only. Peer links have their own heartbeat. */
  #checkUnread(): void {
    const frames = this.#frames;
    if (frames === undefined || !this.#isClient()) return;
    const isUnread = this.#readProgress.isStalled(frames.outbox, this.#connection);
    this.#unreadChecks = isUnread ? this.#unreadChecks + 1 : 0;
    if (this.#unreadChecks < STUCK_CHECKS_MAX) return;
    const details = { from: this.#connection.remote, reason: 'it is not reading its replies' };
    this.#options.host.log.warn('disconnected a client', details);
    this.#connection.destroy();
  }

  #startNativeProtocol(): FrameConnection {
    const { flusher, host, onOtherFrame } = this.#options;
    const frames = new FrameConnection(this.#connection, flusher, NO_CONSUMER);
    this.#client = new NativeSession(frames, host, this.#faults, (session, frame) => {
      if (frame.type === PEER_CHALLENGE && opensLink(frame)) this.#restrictToHandshake(frames);
      try {
        onOtherFrame(session, frame);
      } catch (error) {
        throw opensLink(frame) ? new FatalError(error) : error;
      }
    });
    frames.consumer = this.#client;
    if (this.#admission !== 'all') this.#restrictToHandshake(frames);
    return frames;
  }

  /**
   * Accepts only a link's handshake, until the link takes over the connection. In return the connection is not queued
   * like a client's, and may use the members' reserve.
   */
  #restrictToHandshake(frames: FrameConnection): void {
    const onFrame = (frame: Frame): void => {
      if (opensLink(frame) || frame.type === PEER_PROOF) return this.#client!.onFrame(frame);
      if (this.#admission === 'all')
        return frames.refuse(frame.id, definite('PROTOCOL', 'expected the handshake of a peer link'));
      this.#options.host.connectionLimit.onRejected();
      frames.refuse(frame.id, definite('BUSY', TOO_MANY_CLIENTS));
    };
    this.#handshake = { onFrame, onClosed: () => {} };
    frames.consumer = this.#handshake;
  }

  /** The close is deferred, because the owner has not registered this connection yet. */
  #rejectOverLimit(): void {
    this.#isRefused = true;
    this.#options.host.connectionLimit.onRejected();
    this.#faults.guardClock(this.#options.host.clock).defer(() => this.#connection.destroy());
  }

  #refuseLogin(reason: string): void {
    this.#frames?.refuse(0, definite('AUTH_REQUIRED', reason));
    this.#redis?.closeWithError(`NOAUTH ${reason}`);
  }

  #refuse(reason: string): void {
    this.#isRefused = true;
    this.#connection.write(new TextEncoder().encode(`-ERR ${reason}\r\n`));
    this.#connection.end();
  }
}

const NO_CONSUMER = { onFrame(): void {}, onClosed(): void {} };
