/**
 * The client's view of one node: its address, connections and reconnect backoff. Connections are opened on demand,
 * never by a timer, so an idle client does no work.
 */

import { definite, type KvError } from '../../base/errors.ts';
import type { Address } from '../../ports/network.ts';
import type { Random } from '../../ports/random.ts';
import type { Frame } from '../../wire/frame.ts';
import { noClusterError } from './connection-errors.ts';
import { isLoginRefusal } from './login.ts';
import { type ConnectionIo, type ConnectionOwner, NodeConnection, type Welcome } from './node-connection.ts';
import { RELOGIN_DELAY_MS_MAX, reconnectDelayMs } from './retry.ts';
import type { NodeHealth, RouteNode } from './routing.ts';

/** A connection that lasts this long resets the reconnect backoff. */
const STABLE_MS = 5000;
/** One sample is taken per refresh of the ring, so these cover about five minutes. */
const SAMPLES_MAX = 30;
/** The first samples are taken in a row, because a program that has just started is slow. */
const SAMPLES_MIN = 3;

export type ClientConnection = NodeConnection<ClientNode>;

/** Receives the connection events of all nodes. */
export interface NodeListener {
  /** Validates a node's WELCOME. Returning an error rejects the connection. */
  checkWelcome(node: ClientNode, welcome: Welcome): KvError | undefined;
  /** Whether the client knows its cluster, and this node has none. The node may yet join another one. */
  isOutsider?(welcome: Welcome): boolean;
  /** A connection to the node has completed its handshake. */
  onNodeUp(node: ClientNode, welcome: Welcome): void;
  onReply(connection: ClientConnection, frame: Frame): void;
  onRoundTrip?(node: ClientNode): void;
  /** An established connection has closed, possibly with requests in flight. */
  onConnectionLost(node: ClientNode, connection: ClientConnection, error: KvError): void;
  onConnectFailed(node: ClientNode, error: KvError): void;
}

/** `failed`: a connection could not be opened. `lost`: it broke later. `closed`: the client no longer needed it. */
export type ConnectionState = 'connected' | 'failed' | 'lost' | 'closed';

/** Reports the state of connections to the application. */
export interface ConnectionObserver {
  onConnection(state: ConnectionState, node: ClientNode, error?: KvError): void;
}

export interface NodeSettings {
  readonly io: ConnectionIo;
  readonly random: Random;
  readonly connectionsPerNode: number;
  readonly diagnostics: ConnectionObserver | undefined;
}

export class ClientNode implements RouteNode, ConnectionOwner {
  readonly address: Address;
  /** From the last WELCOME or the cluster configuration; empty until either is known. */
  name = '';
  zone = '';
  /** The shortest recent round trip, since queues and pauses only lengthen a sample. Infinite until measured. */
  roundTripMs = Number.POSITIVE_INFINITY;
  isLive = true;
  /** It still coordinates reads, but soon refuses writes. */
  hasFailedStorage = false;
  /** Not a ring member. Used only when no member is reachable. */
  isStandby = false;
  /** Why the last connection failed or closed. */
  lastError: KvError | undefined;
  /** When an attempt to connect last failed (monotonic). */
  failedAtMs = Number.NEGATIVE_INFINITY;
  /** The error of the last attempt to connect, if it was a refused login. */
  refusal: KvError | undefined;
  readonly #settings: NodeSettings;
  readonly #listener: NodeListener;
  readonly #up: ClientConnection[] = [];
  readonly #opening: ClientConnection[] = [];
  /** Connections that take no more requests, until their last reply arrives. */
  readonly #revoked: ClientConnection[] = [];
  /** A connection from when the node had no cluster. It is never routed to, and the next connection replaces it. */
  #outsider: ClientConnection | undefined;
  readonly #samplesMs: number[] = [];
  #next = 0;
  #failures = 0;
  #upSinceMs = 0;
  #openAtMs = 0;
  #isRetired = false;
  #isClosed = false;

  constructor(address: Address, settings: NodeSettings, listener: NodeListener) {
    this.address = address;
    this.#settings = settings;
    this.#listener = listener;
  }

  get health(): NodeHealth {
    if (!this.hasFailedStorage)
      for (let i = 0; i < this.#up.length; i++) if (!this.#up[i]!.isSuspect) return 'ready';
    return this.#up.length > 0 ? 'suspect' : 'down';
  }

  get isOpening(): boolean {
    return this.#opening.length > 0;
  }

  get isLookingUp(): boolean {
    return this.#opening.some((connection) => connection.isLookingUp);
  }

  /** The node has fewer connections than configured, and none is being opened. */
  get needsConnections(): boolean {
    return this.#opening.length === 0 && this.#up.length < this.#settings.connectionsPerNode;
  }

  get needsSamples(): boolean {
    return this.#samplesMs.length < SAMPLES_MIN;
  }

  /** When the reconnect backoff ends for a request that has no other node (monotonic). */
  get urgentOpenAtMs(): number {
    if (this.refusal === undefined) return this.#openAtMs;
    return Math.min(this.#openAtMs, this.failedAtMs + RELOGIN_DELAY_MS_MAX);
  }

  canOpen(nowMs: number, openAtMs = this.#openAtMs): boolean {
    return this.needsConnections && !this.#isClosed && nowMs >= openAtMs;
  }

  /** Starts opening the missing connections. */
  open(): void {
    this.#isRetired = false;
    const missing = this.#settings.connectionsPerNode - this.#up.length - this.#opening.length;
    for (let i = 0; i < missing; i++) {
      const connection = new NodeConnection(this, this.#settings.io);
      this.#opening.push(connection);
      connection.open();
    }
  }

  /** Picks an established connection round-robin, preferring those that are not suspect. */
  connection(): ClientConnection | undefined {
    const count = this.#up.length;
    if (count <= 1) return this.#up[0];
    for (let i = 0; i < count; i++) {
      const connection = this.#up[this.#next++ % count]!;
      if (!connection.isSuspect) return connection;
    }
    return this.#up[0];
  }

  /** Whether the connection responds, and still takes new requests. */
  isReadyOn(connection: ClientConnection): boolean {
    return !connection.isSuspect && this.#up.includes(connection);
  }

  /** For a request that names this node, such as for its status while it joins. */
  pinnedConnection(): ClientConnection | undefined {
    return this.connection() ?? this.#outsider;
  }

  /** Closes each connection as soon as it is idle. Called when the node is no longer a member. */
  retire(): void {
    this.#isRetired = true;
    this.#revokeOutsider();
    for (const connection of [...this.#up, ...this.#opening]) {
      if (connection.inFlight === 0) connection.fail(retired(this.address));
    }
  }

  /**
   * The connection's user was deleted or disabled. The connection is closed once it is idle, so that writes in flight get
   * definite errors. The user may come back, but only for a new login.
   */
  onLoginRevoked(connection: ClientConnection): void {
    if (connection === this.#outsider) this.#revokeOutsider();
    else if (removeItem(this.#up, connection)) this.#revoked.push(connection);
  }

  #revokeOutsider(): void {
    const connection = this.#outsider;
    if (connection === undefined) return;
    this.#outsider = undefined;
    this.#revoked.push(connection);
    if (connection.inFlight === 0) this.onConnectionIdle(connection);
  }

  onConnectionIdle(connection: ClientConnection): void {
    if (this.#isRetired && connection.isUp) connection.fail(retired(this.address));
    else if (this.#revoked.length > 0 && this.#revoked.includes(connection))
      connection.fail(definite('CONNECTION_LOST', `the login at ${this.address} was revoked`));
  }

  /** Closes all connections permanently. */
  close(reason: KvError): void {
    this.#isClosed = true;
    this.#outsider?.fail(reason);
    for (const connection of [...this.#up, ...this.#opening, ...this.#revoked]) connection.fail(reason);
  }

  checkWelcome(welcome: Welcome): KvError | undefined {
    return this.#listener.checkWelcome(this, welcome);
  }

  /** The connection has completed its handshake. */
  onWelcome(connection: ClientConnection, welcome: Welcome): void {
    removeItem(this.#opening, connection);
    this.#revokeOutsider();
    if (this.#listener.isOutsider?.(welcome) === true) {
      this.#outsider = connection;
      this.lastError = noClusterError(connection.label);
      this.#backOff(false);
    } else this.#up.push(connection);
    this.name = welcome.node;
    this.refusal = undefined;
    this.#upSinceMs = this.#settings.io.clock.monotonicMs();
    this.#settings.diagnostics?.onConnection('connected', this);
    this.#listener.onNodeUp(this, welcome);
  }

  /** `frame` is valid only during this call. */
  onReply(connection: ClientConnection, frame: Frame): void {
    this.#listener.onReply(connection, frame);
  }

  onPong(elapsedMs: number): void {
    if (this.#samplesMs.push(elapsedMs) > SAMPLES_MAX) this.#samplesMs.shift();
    this.roundTripMs = Math.min(...this.#samplesMs);
    this.#listener.onRoundTrip?.(this);
  }

  /** The final callback of a connection. `wasUp` is true if it had completed its handshake. */
  onConnectionClosed(connection: ClientConnection, error: KvError, wasUp: boolean): void {
    removeItem(wasUp ? this.#up : this.#opening, connection);
    if (connection === this.#outsider) this.#outsider = undefined;
    const isUnwanted = removeItem(this.#revoked, connection) || this.#isRetired;
    // Connections that the client closed on purpose are not failures.
    if (this.#isClosed || (isUnwanted && wasUp && connection.inFlight === 0)) {
      if (wasUp) this.#settings.diagnostics?.onConnection('closed', this);
      return;
    }
    this.#settings.diagnostics?.onConnection(wasUp ? 'lost' : 'failed', this, error);
    this.lastError = error;
    this.#backOff(wasUp);
    if (wasUp) return this.#listener.onConnectionLost(this, connection, error);
    this.failedAtMs = this.#settings.io.clock.monotonicMs();
    this.refusal = isLoginRefusal(error) ? error : undefined;
    this.#listener.onConnectFailed(this, error);
  }

  /** Doubles the backoff for a node that fails repeatedly, including one that fails soon after each handshake. */
  #backOff(wasUp: boolean): void {
    const nowMs = this.#settings.io.clock.monotonicMs();
    if (wasUp && nowMs - this.#upSinceMs >= STABLE_MS) this.#failures = 0;
    this.#failures++;
    this.#openAtMs = nowMs + reconnectDelayMs(this.#failures, this.#settings.random);
  }
}

function retired(address: Address): KvError {
  return definite('CONNECTION_LOST', `${address} is no longer a member of the cluster`);
}

/** Returns whether the item was there. */
function removeItem<T>(items: T[], item: T): boolean {
  const at = items.indexOf(item);
  if (at >= 0) items.splice(at, 1);
  return at >= 0;
}
