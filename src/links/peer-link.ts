/**
 * The link to one other member: a single connection that carries requests and replies in both directions.
 *
 * States: down → connecting → handshake → up, and back to down with a jittered backoff. The member whose name sorts
 * first dials. The other one waits, and dials too if that takes long. While the link is up, the peer is live as long as
 * frames keep arriving and its storage works.
 */

import { definite, type KvError } from '../base/errors.ts';
import { FLOAT_ZERO } from '../base/float-zero.ts';
import { STORAGE_FAILED } from '../base/node-status.ts';
import { addressProblem, type Member } from '../membership/config/cluster-config.ts';
import { type LevelSupport, parseSupport } from '../membership/config/feature-level.ts';
import { isUnknownAddress, UNKNOWN_ADDRESS } from '../membership/config/fork.ts';
import {
  HEARTBEATS_PER_PONG,
  type Liveness,
  linkLiveness,
  reconnectDelayMs,
  SILENCE_LOST_MS,
  SILENCE_SUSPECT_MS,
} from '../membership/heartbeat.ts';
import { NO_REACH, type Reach } from '../membership/reach.ts';
import type { ClockReading } from '../membership/time/cluster-time.ts';
import { PeerClock } from '../membership/time/peer-clock.ts';
import type { Timer } from '../ports/clock.ts';
import { type Connection, LOOKUP_MS_MAX } from '../ports/network.ts';
import type { ReplicaPeer } from '../replication/peer.ts';
import { ReplyTimes } from '../replication/reply-times.ts';
import { decodeNotice, NO_EVICTION } from '../storage/space/eviction-notice.ts';
import type { Resource } from '../storage/space/space.ts';
import { type Body, decodeBody, writeBody } from '../wire/body.ts';
import { readError } from '../wire/error-message.ts';
import type { Frame } from '../wire/frame.ts';
import { FrameConnection, type FrameConsumer } from '../wire/frame-connection.ts';
import { FRAMES_AHEAD } from '../wire/frame-decoder.ts';
import { LINK_FIELDS, PEER_HELLO } from '../wire/handshake-messages.ts';
import { ERROR, FLAG_NOT_SERVING, HELLO, PONG, WELCOME } from '../wire/message-type.ts';
import type { Outbox } from '../wire/outbox.ts';
import type { PeerRpc } from '../wire/peer-rpc.ts';
import { readHashesAhead, readPingEvictionField, readPingWallField } from '../wire/replica-messages.ts';
import { parse } from '../wire/schema.ts';
import { DiallerLogin } from './dialler-login.ts';
import { clockVerdictIn, reachIn, shortageIn, writeHeartbeat } from './heartbeat-flags.ts';
import type { LinkContext } from './link-context.ts';
import { dispatchPeerFrame } from './peer-frames.ts';
import { notConnected, PendingRpcs } from './pending-rpcs.ts';
import { LinkClient } from './reply-frames.ts';
import { RoundTripEstimate } from './round-trip-estimate.ts';

const HANDSHAKE_TIMEOUT_MS = 5000;

/**
 * The waiting side dials too, at the first heartbeat after this long without a link, so once a second. The route may be
 * open in one direction only, or the peer may be a bootstrap node that lost its disk and has no member to dial.
 */
const PASSIVE_WAIT_MS_MAX = 600;

/** Connections that open within this time of each other count as dialled at once. */
const CROSSED_DIAL_MS = 2000;

/** A dial is abandoned and retried after this time, not counting the lookup of a host name. */
const DIAL_MS_MAX = 3000;

/** How long requests wait for the first connection to a member. */
const CONNECTING_MS_MAX = 1000;
const CONNECTING_ROUND_TRIPS = 10;

/** No peer RPC times out sooner. */
const RPC_ROUND_TRIPS = 3;

export class PeerLink implements ReplicaPeer, FrameConsumer {
  member: Member;
  readonly isSelf = false;
  readonly rpcs: PendingRpcs;
  readonly replyTimes: ReplyTimes;
  readonly #context: LinkContext<PeerLink>;
  #channel: FrameConnection | undefined;
  /** The login on the current connection, if this node dialled it. */
  #login: DiallerLogin | undefined;
  #isEstablished = false;
  /** From the peer's last handshake. */
  #features: readonly unknown[] = [];
  #liveness: Liveness = 'alive';
  #isServing = true;
  #attempts = 0;
  #redial: Timer | undefined;
  #dialling: DialHandler | undefined;
  #connectedAtMs = 0;
  /** When the last heartbeat that expects a PONG was sent. */
  #pingSentAtMs = 0;
  /** Heartbeats sent on this connection. */
  #pings = 0;
  /** When the link last went down, or a dial last failed. */
  #waitingSinceMs: number;
  #isClosed = false;
  /** Where the next dial goes instead of the configured address. */
  #foundAt: string | undefined;
  /** The address of the current connection's peer: the one that was dialled, or the one in its HELLO. */
  #peerAddress = '';
  readonly #createdAtMs: number;
  /** Whether the failure detector suspects the peer or has declared it faulty, regardless of the link's state. */
  isSuspect = false;
  /** Changes with every connect and disconnect, so that callers can discard state from an earlier connection. */
  generation = 0;
  heardAtMs = 0;
  /** Whether the peer opened the current connection. */
  isAccepted = false;
  /** Whether the peer has proved the cluster secret on the current connection. */
  isAuthenticated = false;
  /** The peer's epoch at the handshake. */
  handshakeEpoch = 0;
  /** The HTTP address from the peer's last handshake; empty if it has none. */
  httpAddress = '';
  client: LinkClient | undefined;
  latencyMs = 1;
  shortage: Resource | undefined;
  eviction = NO_EVICTION;
  /** From the peer's last heartbeat on this connection. */
  offeredReach: Reach = NO_REACH;
  /** The feature levels that the peer advertised in its last handshake. */
  levelSupport: LevelSupport | undefined;
  unsureUntilMs = FLOAT_ZERO;
  /** The round-trip time of the last acknowledged heartbeat; −1 until known. */
  rttMs = -1;
  readonly #roundTrip = new RoundTripEstimate();
  #peerClock = new PeerClock();
  /** Why the last attempt failed. */
  #lastProblem = '';

  constructor(member: Member, context: LinkContext<PeerLink>) {
    this.member = member;
    this.#context = context;
    this.replyTimes = new ReplyTimes(context.clock, context.coordinator.roundTrips);
    this.rpcs = new PendingRpcs(context.clock, member.name);
    this.#createdAtMs = context.clock.monotonicMs();
    this.#waitingSinceMs = this.#createdAtMs;
  }

  get name(): string {
    return this.member.name;
  }

  /** Where the member runs. While it is connected, that may be an address that the configuration lacks yet. */
  get address(): string {
    return this.#channel === undefined ? this.member.address : this.#peerAddress;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isUp(): boolean {
    return this.#isEstablished;
  }

  get isLive(): boolean {
    return this.#isEstablished && this.#isServing && this.#liveness === 'alive';
  }

  get hasFailedStorage(): boolean {
    return this.#isEstablished && !this.#isServing;
  }

  /** Why the link is not live; empty while it is. `monitoring/broken-links.ts` classifies these messages. */
  get problem(): string {
    if (!this.#isEstablished) return this.#lastProblem || 'not connected yet';
    if (this.#liveness !== 'alive') return 'no heartbeat';
    return this.#isServing ? '' : STORAGE_FAILED;
  }

  /** Stricter than {@link isLive}, which a starved node keeps up although the peer is silent. */
  get isHeard(): boolean {
    return this.isLive && this.#context.clock.monotonicMs() - this.heardAtMs < SILENCE_SUSPECT_MS;
  }

  get isConnecting(): boolean {
    const hasConnected = this.levelSupport !== undefined;
    const { clock, coordinator } = this.#context;
    const waitMs = coordinator.roundTrips.waitMs(CONNECTING_MS_MAX, CONNECTING_ROUND_TRIPS);
    return !hasConnected && clock.monotonicMs() - this.#createdAtMs < waitMs;
  }

  get roundTripMs(): number {
    return this.#roundTrip.ms;
  }

  get outbox(): Outbox {
    return this.#channel!.outbox;
  }

  /** The peer's wall time; undefined until its first heartbeat on this connection. */
  get clockReading(): ClockReading | undefined {
    return this.#peerClock.read(this.#context.clock.monotonicMs());
  }

  /** Whether this side dials first. A node whose address has changed always does, because the peer cannot find it. */
  get isDialer(): boolean {
    return this.#context.name < this.member.name || this.#context.hasAddressChanged();
  }

  start(): void {
    if (this.isDialer) this.#dial();
  }

  /** The member has been seen at this address. Unless the link is up, the next dial goes there, at once if possible. */
  dialAt(address: string): void {
    if (this.#isEstablished || this.#dialling?.address === address) return;
    this.#foundAt = address;
    if (this.#channel !== undefined) return;
    if (this.#redial !== undefined) this.#context.clock.clearTimer(this.#redial);
    this.#dial();
  }

  /** Closes the link permanently. */
  close(): void {
    this.#isClosed = true;
    this.rpcs.close();
    this.#context.coordinator.roundTrips.delete(this);
    if (this.#redial !== undefined) this.#context.clock.clearTimer(this.#redial);
    this.#channel?.outbox.flush();
    this.#channel?.connection.end();
  }

  /** Closes the link because this node no longer serves. Frames that still arrive are ignored: its storage may be closed by then. */
  stop(): void {
    this.close();
    if (this.#channel !== undefined)
      this.#channel.consumer = { onFrame() {}, onClosed: (error) => this.onClosed(error) };
  }

  /** Drops the connection, also during its handshake. The link then connects again. */
  disconnect(problem: string): void {
    if (this.#channel !== undefined) this.#drop(definite('CONNECTION_LOST', problem));
  }

  /** Whether to refuse the peer's connection because both sides dialled at once. If each accepted the other's, both would be closed. */
  get keepsOwnConnection(): boolean {
    if (this.#channel === undefined || this.isAccepted || this.#context.name > this.member.name) return false;
    return this.#context.clock.monotonicMs() - this.#connectedAtMs < CROSSED_DIAL_MS;
  }

  /**
   * Why to refuse a HELLO from this address, if another process has the same identity. Only the process at the
   * configured address may take over a live link.
   */
  rivalProblem(address = this.member.address): string | undefined {
    if (this.#isClosed) return `${this.#context.name} has closed its links`;
    if (!this.isLive || address === this.address || address === this.member.address) return undefined;
    return `${this.name} is already connected from ${this.address}`;
  }

  /** Adopts a connection on which the peer has sent HELLO, replacing any existing one. */
  accept(channel: FrameConnection, hello: Body, isAuthenticated: boolean): void {
    if (this.#channel !== undefined) this.#drop(definite('CONNECTION_LOST', 'the peer reconnected'));
    const { address = '' } = parse(PEER_HELLO, hello)!;
    this.#adopt(channel, addressProblem(address) === undefined ? address : this.member.address);
    this.isAccepted = true;
    this.isAuthenticated = isAuthenticated;
    this.#establish(hello);
  }

  /** Sends a peer RPC. Not for the request path. */
  call<Q, R>(rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R> {
    if (!this.#isEstablished) return Promise.reject(notConnected(this.name));
    if (!this.supports(rpc))
      return Promise.reject(
        definite('UNKNOWN_TYPE', `${rpc.name} cannot be sent to ${this.name} until it is upgraded`),
      );
    if (rpc.mayWait !== true) this.replyTimes.onAsked();
    return this.rpcs.send(this.outbox, rpc, request, Math.max(timeoutMs, RPC_ROUND_TRIPS * this.roundTripMs));
  }

  supports({ feature, level }: PeerRpc): boolean {
    if (feature !== undefined && !this.#features.includes(feature)) return false;
    return level === undefined || level <= this.#context.featureLevel();
  }

  /** Checks timeouts and sends a heartbeat. Called at every heartbeat interval. */
  onTick(nowMs: number, ownLagMs: number): void {
    this.rpcs.sweep();
    if (nowMs - this.heardAtMs > SILENCE_LOST_MS) this.#context.coordinator.roundTrips.delete(this);
    if (this.#channel === undefined)
      return this.#dialling === undefined
        ? this.#dialIfOverdue(nowMs)
        : this.#checkDialTimeout(this.#dialling, nowMs);
    if (!this.#isEstablished) {
      if (nowMs - this.#connectedAtMs > HANDSHAKE_TIMEOUT_MS)
        this.#drop(definite('TIMEOUT', 'handshake timed out'));
      return;
    }
    const before = this.#liveness;
    this.#liveness = linkLiveness(nowMs - this.heardAtMs, ownLagMs, before);
    if (this.#liveness === 'lost') return this.#drop(definite('TIMEOUT', 'heartbeat timed out'));
    if (this.#liveness !== before) this.#onLivenessChanged();
    this.#sendPing(nowMs);
  }

  /** The peer should dial, but may be unable to. If both dial at once, the name that sorts first wins. */
  #dialIfOverdue(nowMs: number): void {
    if (!this.isDialer && nowMs - this.#waitingSinceMs > PASSIVE_WAIT_MS_MAX) this.#dial();
  }

  /** The operating system may keep trying for minutes, long after the route has recovered. */
  #checkDialTimeout(dial: DialHandler, nowMs: number): void {
    if (dial.isLookingUp || nowMs - dial.startMs <= DIAL_MS_MAX) return;
    this.#dialling = undefined;
    this.#down('connection attempt timed out');
  }

  /** Prefetches the cache entries of the upcoming frames, so that their memory accesses overlap. */
  onFramesAhead(view: DataView, at: number, end: number): void {
    const count = readHashesAhead(view, at, end, hashesAhead);
    if (count >= HASHES_AHEAD_MIN) this.#context.heldVersions.touch(hashesAhead, 0, count);
  }

  onFrame(frame: Frame): void {
    this.heardAtMs = this.#context.clock.monotonicMs();
    this.replyTimes.onFrame();
    if (this.#isEstablished) return dispatchPeerFrame(this, this.#context, frame);
    if (this.#login?.isPending === true) return this.#login.onFrame(frame);
    if (frame.type === WELCOME) return this.#onWelcome(decodeBody(frame.body()));
    const problem = frame.type === ERROR ? readError(frame) : definite('PROTOCOL', 'expected WELCOME');
    if (problem.code === 'NOT_A_MEMBER') this.#context.onNotAMember(this);
    this.#drop(problem);
  }

  onClosed(error?: Error): void {
    this.#down(error?.message ?? 'connection closed');
  }

  onPong(frame: Frame): void {
    const { clock, coordinator } = this.#context;
    this.rttMs = clock.monotonicMs() - this.#pingSentAtMs;
    this.onPing(frame);
    if (this.#isClosed) return;
    const { lag } = this.replyTimes;
    lag.onSample(this.rttMs, false);
    this.#roundTrip.onPong(this.rttMs, coordinator.isQueueing || lag.isLagging);
    coordinator.roundTrips.set(this, this.roundTripMs);
    if (this.#roundTrip.needsConfirmation) this.#measureRoundTrip();
  }

  /** Records the peer's clock and storage state from a PING or PONG. */
  onPing(frame: Frame): void {
    const { clock } = this.#context;
    const [wallMs, verdict] = [readPingWallField(frame), clockVerdictIn(frame.flags)];
    if (this.#peerClock.onHeartbeat(wallMs, verdict, frame.type === PONG, clock.monotonicMs())) clock.check();
    this.shortage = shortageIn(frame.flags);
    const { pace } = this.eviction;
    this.eviction = decodeNotice(readPingEvictionField(frame));
    if (this.eviction.pace !== pace) this.#context.coordinator.admission.cache.refresh();
    this.offeredReach = reachIn(frame.flags);
    this.onServing((frame.flags & FLAG_NOT_SERVING) === 0);
  }

  /** The peer has reported whether its storage works. */
  onServing(isServing: boolean): void {
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    if (!isServing) this.#context.coordinator.onPeerDown(this);
    this.#context.log.info(isServing ? 'peer storage recovered' : 'peer reports failed storage', {
      peer: this.name,
    });
  }

  #dial(): void {
    this.#redial = undefined;
    if (this.#isClosed || this.#channel !== undefined) return;
    const context = this.#context;
    const address = this.#foundAt ?? this.member.address;
    this.#foundAt = undefined;
    if (isUnknownAddress(address)) {
      this.#lastProblem = UNKNOWN_ADDRESS;
      return;
    }
    const handler = new DialHandler(this, address, context.clock.monotonicMs());
    this.#dialling = handler;
    const onConnect = (connection: Connection): void => {
      const channel = new FrameConnection(connection, context.flusher, NULL_CONSUMER);
      handler.channel = channel;
      if (this.#isClosed || this.#channel !== undefined || this.#dialling !== handler) {
        return connection.destroy();
      }
      this.#dialling = undefined;
      this.#adopt(channel, address);
      this.#logIn(channel);
    };
    context.network.connect(address, handler, onConnect, {
      timeoutMs: DIAL_MS_MAX,
      lookupTimeoutMs: LOOKUP_MS_MAX,
      onLookup: (isPending) => {
        handler.isLookingUp = isPending;
        handler.startMs = context.clock.monotonicMs();
      },
    });
  }

  #logIn(channel: FrameConnection): void {
    this.#login = new DiallerLogin({
      auth: this.#context.auth,
      channel,
      to: this.name,
      purpose: HELLO,
      onReady: () => writeBody(channel.outbox, HELLO, 0, this.#context.hello(this.member)),
      onFailed: (error) => this.#drop(error),
    });
    this.#login.start();
  }

  onDialFailed(handler: DialHandler, error: Error | undefined): void {
    if (this.#dialling !== handler) return; // Already abandoned.
    this.#dialling = undefined;
    if (this.#channel !== undefined) return;
    this.#down(error?.message ?? 'connection closed');
    this.#context.onDialFailed(this);
  }

  #adopt(channel: FrameConnection, peerAddress: string): void {
    this.#peerAddress = peerAddress;
    this.#channel = channel;
    channel.consumer = this;
    this.generation++;
    this.#connectedAtMs = this.#context.clock.monotonicMs();
    this.heardAtMs = this.#connectedAtMs;
  }

  #onWelcome(body: Body | undefined): void {
    const problem = this.#context.welcomeProblem(this.member, body);
    if (problem !== undefined) return this.#drop(definite('NOT_A_MEMBER', problem));
    const proved = this.#login?.proved;
    if (proved !== undefined && proved.identity !== this.member.identity)
      return this.#drop(definite('AUTH_FAILED', 'the WELCOME does not match the peer login before it'));
    this.isAuthenticated = proved !== undefined;
    this.#establish(body!);
  }

  #establish(body: Body): void {
    const { time, features, epoch, http } = parse(LINK_FIELDS, body)!;
    this.#context.onHandshake(this.member, body);
    // Requests that wait for this link take their versions before the first heartbeat arrives.
    this.#context.hybridClock.observe(time);
    this.#features = features;
    this.levelSupport = parseSupport(body);
    this.handshakeEpoch = epoch;
    this.httpAddress = addressProblem(http) === undefined ? http : '';
    const channel = this.#channel!;
    this.#isEstablished = true;
    this.#foundAt = undefined;
    this.#attempts = 0;
    this.#isServing = true;
    this.shortage = undefined;
    this.eviction = NO_EVICTION;
    this.offeredReach = NO_REACH;
    this.#liveness = 'alive';
    this.#lastProblem = '';
    this.client = new LinkClient(channel.outbox, this.#context.hybridClock);
    this.client.peer = this;
    this.#context.log.info('peer connected', { peer: this.name, address: this.address });
    this.#roundTrip.onConnected();
    this.#measureRoundTrip();
    this.#context.onLinkUp(this);
  }

  /** Sends the flags of this node's heartbeat now, instead of at the next heartbeat. */
  announce(): void {
    if (this.#isEstablished) this.#sendPing(this.#context.clock.monotonicMs());
  }

  /** Measures the peer's clock anew. */
  measureClock(): void {
    this.#peerClock.dropUpperBound();
    // Deferred, because the caller may be reading the time in the middle of writing a frame.
    this.#context.clock.defer(() => this.#isClosed || this.#measureRoundTrip());
  }

  #measureRoundTrip(): void {
    this.#pings = 0;
    this.announce();
  }

  #sendPing(nowMs: number): void {
    const isProbe = this.replyTimes.lag.needsSamples && !this.#roundTrip.awaitsPong;
    const expectsPong = this.#pings++ % HEARTBEATS_PER_PONG === 0 || isProbe;
    if (expectsPong) {
      this.#pingSentAtMs = nowMs;
      this.#roundTrip.onPing();
      this.#peerClock.onAsked(nowMs);
    }
    writeHeartbeat(this.outbox, this.#context, { isUnanswered: !expectsPong });
  }

  #onLivenessChanged(): void {
    const isAlive = this.#liveness === 'alive';
    if (!isAlive) this.#context.coordinator.onPeerDown(this);
    this.#context.log.info(isAlive ? 'peer is responding again' : 'peer is not responding', {
      peer: this.name,
    });
  }

  #drop(error: KvError): void {
    const channel = this.#channel;
    this.#down(error.message);
    if (channel === undefined) return;
    channel.consumer = NULL_CONSUMER;
    channel.connection.destroy();
  }

  #down(problem: string): void {
    const wasUp = this.#isEstablished;
    this.#channel = undefined;
    this.#isEstablished = false;
    this.#login = undefined;
    this.isAccepted = false;
    this.isAuthenticated = false;
    this.client = undefined;
    this.#waitingSinceMs = this.#context.clock.monotonicMs();
    this.rttMs = -1;
    this.#peerClock = new PeerClock();
    this.generation++;
    if (wasUp || this.#lastProblem !== problem) {
      this.#context.log.info('peer is not connected', { peer: this.name, problem });
    }
    this.#lastProblem = problem;
    if (wasUp) {
      this.#context.coordinator.onPeerDown(this);
      this.rpcs.failAll();
      this.#context.onLinkDown(this);
    }
    this.#scheduleDial();
  }

  #scheduleDial(): void {
    if (this.#isClosed || !this.isDialer || this.#redial !== undefined) return;
    const delay = reconnectDelayMs(this.#attempts++, this.#context.random.next());
    this.#redial = this.#context.clock.setTimer(delay, () => this.#dial());
  }
}

/** Prefetching does not pay off for fewer records. */
const HASHES_AHEAD_MIN = 3;
const hashesAhead = new Int32Array(FRAMES_AHEAD);

const NULL_CONSUMER: FrameConsumer = { onFrame() {}, onClosed() {} };

/** Stands in for the channel until the dialled connection is open. */
class DialHandler {
  channel: FrameConnection | undefined;
  isLookingUp = false;
  /** When the dial started, or its name lookup ended. */
  startMs: number;
  readonly address: string;
  readonly #link: PeerLink;

  constructor(link: PeerLink, address: string, startMs: number) {
    this.address = address;
    this.startMs = startMs;
    this.#link = link;
  }

  onData(bytes: Uint8Array): void {
    this.channel?.onData(bytes);
  }

  onDrain(): void {
    this.channel?.onDrain();
  }

  onClose(error?: Error): void {
    if (this.channel === undefined) this.#link.onDialFailed(this, error);
    else this.channel.onClose(error);
  }
}
