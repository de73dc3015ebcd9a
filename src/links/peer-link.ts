/**
 * The link to one other member: a single connection that carries requests and replies in both directions.
 *
 * `link-state.ts` lists its states, and `link-dialler.ts` opens its connections. The member whose name sorts first dials. The other one
 * waits, and dials too if that takes long. While the link is up, the peer is live as long as frames keep arriving and its storage works.
 */

import { definite, type KvError } from '../base/errors.ts';
import { FLOAT_ZERO } from '../base/float-zero.ts';
import { STORAGE_FAILED } from '../base/node-status.ts';
import { addressProblem, type Member } from '../membership/config/cluster-config.ts';
import { type LevelSupport, parseSupport } from '../membership/config/feature-level.ts';
import { UNKNOWN_ADDRESS } from '../membership/config/fork.ts';
import {
  HEARTBEATS_PER_PONG,
  linkLiveness,
  SILENCE_LOST_MS,
  SILENCE_SUSPECT_MS,
} from '../membership/heartbeat.ts';
import { NO_REACH, type Reach } from '../membership/reach.ts';
import type { ClockReading } from '../membership/time/cluster-time.ts';
import { PeerClock } from '../membership/time/peer-clock.ts';
import type { ReplicaPeer } from '../replication/peer.ts';
import { ReplyTimes } from '../replication/reply-times.ts';
import { decodeNotice, NO_EVICTION } from '../storage/space/eviction-notice.ts';
import type { Resource } from '../storage/space/space.ts';
import { type Body, decodeBody, writeBody } from '../wire/body.ts';
import { readError } from '../wire/error-message.ts';
import type { Frame } from '../wire/frame.ts';
import type { FrameConnection, FrameConsumer } from '../wire/frame-connection.ts';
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
import { LinkDialler, NULL_CONSUMER } from './link-dialler.ts';
import type { LinkConnection, LinkHandshake, LinkState, LinkUp } from './link-state.ts';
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

/** How long requests wait for the first connection to a member. */
const CONNECTING_MS_MAX = 1000;
const CONNECTING_ROUND_TRIPS = 10;

/** No peer RPC times out sooner. */
const RPC_ROUND_TRIPS = 3;

/** The fields of a peer's HELLO or WELCOME that outlast its connection. */
interface Advertised {
  readonly features: readonly unknown[];
  readonly levelSupport: LevelSupport | undefined;
  readonly epoch: number;
  readonly httpAddress: string;
}

const NOTHING_ADVERTISED: Advertised = { features: [], levelSupport: undefined, epoch: 0, httpAddress: '' };

export class PeerLink implements ReplicaPeer, FrameConsumer {
  member: Member;
  readonly isSelf = false;
  readonly rpcs: PendingRpcs;
  readonly replyTimes: ReplyTimes;
  /** Whether the failure detector suspects the peer or has declared it faulty, regardless of the link's state. */
  isSuspect = false;
  /** Changes with every connect and disconnect, so that callers can discard state from an earlier connection. */
  generation = 0;
  heardAtMs = 0;
  latencyMs = 1;
  unsureUntilMs = FLOAT_ZERO;
  // These three come from the peer's last heartbeat. They outlast the connection, and the next handshake resets them.
  shortage: Resource | undefined;
  eviction = NO_EVICTION;
  offeredReach: Reach = NO_REACH;
  readonly #context: LinkContext<PeerLink>;
  readonly #dialler: LinkDialler;
  readonly #roundTrip = new RoundTripEstimate();
  readonly #createdAtMs: number;
  #state: LinkState;
  /** The state while it is `up`. The request path reads only this field, and so sees objects of one shape. */
  #up: LinkUp | undefined;
  /** Independent of the state, because a closed link keeps its connection until the peer has closed it too. */
  #isClosed = false;
  #advertised = NOTHING_ADVERTISED;

  constructor(member: Member, context: LinkContext<PeerLink>) {
    this.member = member;
    this.#context = context;
    this.replyTimes = new ReplyTimes(context.clock, context.coordinator.roundTrips);
    this.rpcs = new PendingRpcs(context.clock, member.name);
    this.#createdAtMs = context.clock.monotonicMs();
    this.#state = { kind: 'down', sinceMs: this.#createdAtMs, problem: '' };
    this.#dialler = new LinkDialler(context, {
      configuredAddress: () => this.member.address,
      needsConnection: () => !this.#isClosed && this.#state.kind === 'down',
      onConnected: (channel, address) => this.#onDialled(channel, address),
      onFailed: (problem) => this.#onDialFailed(problem),
      onTimeout: () => this.#down('connection attempt timed out'),
      onUnknownAddress: () => this.#onUnknownAddress(),
    });
  }

  get name(): string {
    return this.member.name;
  }

  /** Where the member runs. While it is connected, that may be an address that the configuration lacks yet. */
  get address(): string {
    return this.#connection()?.peerAddress ?? this.member.address;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isUp(): boolean {
    return this.#up !== undefined;
  }

  get isLive(): boolean {
    const up = this.#up;
    return up?.isServing === true && up.liveness === 'alive';
  }

  get hasFailedStorage(): boolean {
    return this.#up?.isServing === false;
  }

  /** Why the link is not live; empty while it is. `monitoring/broken-links.ts` classifies these messages. */
  get problem(): string {
    const state = this.#state;
    if (state.kind !== 'up') return state.problem || 'not connected yet';
    if (state.liveness !== 'alive') return 'no heartbeat';
    return state.isServing ? '' : STORAGE_FAILED;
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

  /** The round-trip time of the last acknowledged heartbeat on this connection; −1 until known. */
  get rttMs(): number {
    return this.#up?.rttMs ?? -1;
  }

  get outbox(): Outbox {
    return this.#up!.outbox;
  }

  get client(): LinkClient | undefined {
    return this.#up?.client;
  }

  /** The peer's wall time; undefined until its first heartbeat on this connection. */
  get clockReading(): ClockReading | undefined {
    return this.#up?.peerClock.read(this.#context.clock.monotonicMs());
  }

  /** Whether the peer opened the current connection. */
  get isAccepted(): boolean {
    return this.#connection()?.isAccepted === true;
  }

  /** Whether the link is up, and the peer has proved the cluster secret. */
  get isAuthenticated(): boolean {
    return this.#up?.isAuthenticated === true;
  }

  /** The peer's epoch at its last handshake; 0 before the first. */
  get handshakeEpoch(): number {
    return this.#advertised.epoch;
  }

  /** The HTTP address from the peer's last handshake; empty if it has none. */
  get httpAddress(): string {
    return this.#advertised.httpAddress;
  }

  /** The feature levels that the peer advertised in its last handshake. */
  get levelSupport(): LevelSupport | undefined {
    return this.#advertised.levelSupport;
  }

  /** Whether this side dials first. A node whose address has changed always does, because the peer cannot find it. */
  get isDialer(): boolean {
    return this.#context.name < this.member.name || this.#context.hasAddressChanged();
  }

  start(): void {
    if (this.isDialer) this.#dialler.dial();
  }

  /** The member has been seen at this address. Unless the link is up, the next dial goes there, at once if possible. */
  dialAt(address: string): void {
    if (this.isUp || !this.#dialler.redirect(address) || this.#state.kind !== 'down') return;
    this.#dialler.cancelBackoff();
    this.#dialler.dial();
  }

  /** Closes the link permanently. */
  close(): void {
    this.#isClosed = true;
    this.rpcs.close();
    this.#context.coordinator.roundTrips.delete(this);
    this.#dialler.cancelBackoff();
    this.#connection()?.channel.outbox.flush();
    this.#connection()?.channel.connection.end();
  }

  /** Closes the link because this node no longer serves. Frames that still arrive are ignored: its storage may be closed by then. */
  stop(): void {
    this.close();
    const channel = this.#connection()?.channel;
    if (channel !== undefined) channel.consumer = { onFrame() {}, onClosed: (error) => this.onClosed(error) };
  }

  /** Drops the connection, also during its handshake. The link then connects again. */
  disconnect(problem: string): void {
    if (this.#state.kind !== 'down') this.#drop(definite('CONNECTION_LOST', problem));
  }

  /** Whether to refuse the peer's connection because both sides dialled at once. If each accepted the other's, both would be closed. */
  get keepsOwnConnection(): boolean {
    const connection = this.#connection();
    if (connection === undefined || connection.isAccepted || this.#context.name > this.member.name)
      return false;
    return this.#context.clock.monotonicMs() - connection.openedAtMs < CROSSED_DIAL_MS;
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
    this.disconnect('the peer reconnected');
    const { address = '' } = parse(PEER_HELLO, hello)!;
    const peerAddress = addressProblem(address) === undefined ? address : this.member.address;
    this.#establish(this.#adopt(channel, peerAddress, undefined), hello, isAuthenticated);
  }

  /** Sends a peer RPC. Not for the request path. */
  call<Q, R>(rpc: PeerRpc<Q, R>, request: NoInfer<Q>, timeoutMs: number): Promise<R> {
    if (!this.isUp) return Promise.reject(notConnected(this.name));
    if (!this.supports(rpc))
      return Promise.reject(
        definite('UNKNOWN_TYPE', `${rpc.name} cannot be sent to ${this.name} until it is upgraded`),
      );
    if (rpc.mayWait !== true) this.replyTimes.onAsked();
    return this.rpcs.send(this.outbox, rpc, request, Math.max(timeoutMs, RPC_ROUND_TRIPS * this.roundTripMs));
  }

  supports({ feature, level }: PeerRpc): boolean {
    if (feature !== undefined && !this.#advertised.features.includes(feature)) return false;
    return level === undefined || level <= this.#context.featureLevel();
  }

  /** Checks timeouts and sends a heartbeat. Called at every heartbeat interval. */
  onTick(nowMs: number, ownLagMs: number): void {
    this.rpcs.sweep();
    if (nowMs - this.heardAtMs > SILENCE_LOST_MS) this.#context.coordinator.roundTrips.delete(this);
    const state = this.#state;
    switch (state.kind) {
      case 'down':
        return this.#dialler.isDialling
          ? this.#dialler.checkTimeout(nowMs)
          : this.#dialIfOverdue(nowMs - state.sinceMs);
      case 'handshake':
        if (nowMs - state.connection.openedAtMs > HANDSHAKE_TIMEOUT_MS)
          this.#drop(definite('TIMEOUT', 'handshake timed out'));
        return;
      case 'up':
        return this.#checkLiveness(state, nowMs, ownLagMs);
    }
  }

  /** The peer should dial, but may be unable to. If both dial at once, the name that sorts first wins. */
  #dialIfOverdue(waitedMs: number): void {
    if (!this.isDialer && waitedMs > PASSIVE_WAIT_MS_MAX) this.#dialler.dial();
  }

  #checkLiveness(up: LinkUp, nowMs: number, ownLagMs: number): void {
    const before = up.liveness;
    up.liveness = linkLiveness(nowMs - this.heardAtMs, ownLagMs, before);
    if (up.liveness === 'lost') return this.#drop(definite('TIMEOUT', 'heartbeat timed out'));
    if (up.liveness !== before) this.#onLivenessChanged(up.liveness === 'alive');
    this.#sendPing(up, nowMs);
  }

  /** Prefetches the cache entries of the upcoming frames, so that their memory accesses overlap. */
  onFramesAhead(view: DataView, at: number, end: number): void {
    const count = readHashesAhead(view, at, end, hashesAhead);
    if (count >= HASHES_AHEAD_MIN) this.#context.heldVersions.touch(hashesAhead, 0, count);
  }

  onFrame(frame: Frame): void {
    this.heardAtMs = this.#context.clock.monotonicMs();
    this.replyTimes.onFrame();
    if (this.#up !== undefined) return dispatchPeerFrame(this, this.#context, frame);
    if (this.#state.kind === 'handshake') this.#onHandshakeFrame(this.#state, frame);
  }

  #onHandshakeFrame(handshake: LinkHandshake, frame: Frame): void {
    if (handshake.login?.isPending === true) return handshake.login.onFrame(frame);
    if (frame.type === WELCOME) return this.#onWelcome(handshake, decodeBody(frame.body()));
    const problem = frame.type === ERROR ? readError(frame) : definite('PROTOCOL', 'expected WELCOME');
    if (problem.code === 'NOT_A_MEMBER') this.#context.onNotAMember(this);
    this.#drop(problem);
  }

  onClosed(error?: Error): void {
    this.#down(error?.message ?? 'connection closed');
  }

  onPong(frame: Frame): void {
    const up = this.#up;
    if (up === undefined) return;
    const { clock, coordinator } = this.#context;
    up.rttMs = clock.monotonicMs() - up.pingSentAtMs;
    this.onPing(frame);
    if (this.#isClosed) return;
    const { lag } = this.replyTimes;
    lag.onSample(up.rttMs, false);
    this.#roundTrip.onPong(up.rttMs, coordinator.isQueueing || lag.isLagging);
    coordinator.roundTrips.set(this, this.roundTripMs);
    if (this.#roundTrip.needsConfirmation) this.#measureRoundTrip();
  }

  /** Records the peer's clock and storage state from a PING or PONG. */
  onPing(frame: Frame): void {
    const up = this.#up;
    if (up === undefined) return;
    const { clock } = this.#context;
    const [wallMs, verdict] = [readPingWallField(frame), clockVerdictIn(frame.flags)];
    if (up.peerClock.onHeartbeat(wallMs, verdict, frame.type === PONG, clock.monotonicMs())) clock.check();
    this.shortage = shortageIn(frame.flags);
    const { pace } = this.eviction;
    this.eviction = decodeNotice(readPingEvictionField(frame));
    if (this.eviction.pace !== pace) this.#context.coordinator.admission.cache.refresh();
    this.offeredReach = reachIn(frame.flags);
    this.#onServing(up, (frame.flags & FLAG_NOT_SERVING) === 0);
  }

  /** The peer has reported whether its storage works. */
  #onServing(up: LinkUp, isServing: boolean): void {
    if (isServing === up.isServing) return;
    up.isServing = isServing;
    if (!isServing) this.#context.coordinator.onPeerDown(this);
    this.#context.log.info(isServing ? 'peer storage recovered' : 'peer reports failed storage', {
      peer: this.name,
    });
  }

  #onDialled(channel: FrameConnection, address: string): void {
    const login = new DiallerLogin({
      auth: this.#context.auth,
      channel,
      to: this.name,
      purpose: HELLO,
      onReady: () => writeBody(channel.outbox, HELLO, 0, this.#context.hello(this.member)),
      onFailed: (error) => this.#drop(error),
    });
    this.#adopt(channel, address, login);
    login.start();
  }

  #onDialFailed(problem: string): void {
    if (this.#state.kind !== 'down') return;
    this.#down(problem);
    this.#context.onDialFailed(this);
  }

  #onUnknownAddress(): void {
    if (this.#state.kind === 'down') this.#enter({ ...this.#state, problem: UNKNOWN_ADDRESS });
  }

  /** @param login undefined if the peer opened the connection. */
  #adopt(channel: FrameConnection, peerAddress: string, login: DiallerLogin | undefined): LinkConnection {
    const openedAtMs = this.#context.clock.monotonicMs();
    const connection = { channel, peerAddress, isAccepted: login === undefined, openedAtMs };
    const problem = this.#state.kind === 'up' ? '' : this.#state.problem;
    this.#enter({ kind: 'handshake', connection, login, problem });
    channel.consumer = this;
    this.generation++;
    this.heardAtMs = openedAtMs;
    return connection;
  }

  #onWelcome({ connection, login }: LinkHandshake, body: Body | undefined): void {
    const problem = this.#context.welcomeProblem(this.member, body);
    if (problem !== undefined) return this.#drop(definite('NOT_A_MEMBER', problem));
    const proved = login?.proved;
    if (proved !== undefined && proved.identity !== this.member.identity)
      return this.#drop(definite('AUTH_FAILED', 'the WELCOME does not match the peer login before it'));
    this.#establish(connection, body!, proved !== undefined);
  }

  #establish(connection: LinkConnection, body: Body, isAuthenticated: boolean): void {
    const { time, features, epoch, http } = parse(LINK_FIELDS, body)!;
    this.#context.onHandshake(this.member, body);
    // Requests that wait for this link take their versions before the first heartbeat arrives.
    this.#context.hybridClock.observe(time);
    const httpAddress = addressProblem(http) === undefined ? http : '';
    this.#advertised = { features, levelSupport: parseSupport(body), epoch, httpAddress };
    this.shortage = undefined;
    this.eviction = NO_EVICTION;
    this.offeredReach = NO_REACH;
    this.#enterUp(connection, isAuthenticated);
    this.#dialler.onLinkUp();
    this.#context.log.info('peer connected', { peer: this.name, address: this.address });
    this.#roundTrip.onConnected();
    this.#measureRoundTrip();
    this.#context.onLinkUp(this);
  }

  #enterUp(connection: LinkConnection, isAuthenticated: boolean): void {
    const { outbox } = connection.channel;
    const client = new LinkClient(outbox, this.#context.hybridClock);
    client.peer = this;
    this.#enter({
      kind: 'up',
      connection,
      outbox,
      client,
      isAuthenticated,
      peerClock: new PeerClock(),
      liveness: 'alive',
      isServing: true,
      pings: 0,
      pingSentAtMs: 0,
      rttMs: -1,
    });
  }

  /** Sends the flags of this node's heartbeat now, instead of at the next heartbeat. */
  announce(): void {
    if (this.#up !== undefined) this.#sendPing(this.#up, this.#context.clock.monotonicMs());
  }

  /** Measures the peer's clock anew. */
  measureClock(): void {
    this.#up?.peerClock.dropUpperBound();
    // Deferred, because the caller may be reading the time in the middle of writing a frame.
    this.#context.clock.defer(() => this.#isClosed || this.#measureRoundTrip());
  }

  #measureRoundTrip(): void {
    if (this.#up !== undefined) this.#up.pings = 0;
    this.announce();
  }

  #sendPing(up: LinkUp, nowMs: number): void {
    const isProbe = this.replyTimes.lag.needsSamples && !this.#roundTrip.awaitsPong;
    const expectsPong = up.pings++ % HEARTBEATS_PER_PONG === 0 || isProbe;
    if (expectsPong) {
      up.pingSentAtMs = nowMs;
      this.#roundTrip.onPing();
      up.peerClock.onAsked(nowMs);
    }
    writeHeartbeat(up.outbox, this.#context, { isUnanswered: !expectsPong });
  }

  #onLivenessChanged(isAlive: boolean): void {
    if (!isAlive) this.#context.coordinator.onPeerDown(this);
    this.#context.log.info(isAlive ? 'peer is responding again' : 'peer is not responding', {
      peer: this.name,
    });
  }

  #drop(error: KvError): void {
    const channel = this.#connection()?.channel;
    this.#down(error.message);
    if (channel === undefined) return;
    channel.consumer = NULL_CONSUMER;
    channel.connection.destroy();
  }

  #down(problem: string): void {
    const before = this.#state;
    this.#enter({ kind: 'down', sinceMs: this.#context.clock.monotonicMs(), problem });
    this.generation++;
    if (before.kind === 'up' || before.problem !== problem) {
      this.#context.log.info('peer is not connected', { peer: this.name, problem });
    }
    if (before.kind === 'up') {
      this.#context.coordinator.onPeerDown(this);
      this.rpcs.failAll();
      this.#context.onLinkDown(this);
    }
    if (!this.#isClosed && this.isDialer) this.#dialler.dialAfterBackoff();
  }

  #enter(state: LinkState): void {
    this.#state = state;
    this.#up = state.kind === 'up' ? state : undefined;
  }

  #connection(): LinkConnection | undefined {
    return this.#state.kind === 'down' ? undefined : this.#state.connection;
  }
}

/** Prefetching does not pay off for fewer records. */
const HASHES_AHEAD_MIN = 3;
const hashesAhead = new Int32Array(FRAMES_AHEAD);
