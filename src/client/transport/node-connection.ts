/**
 * One connection to a node:
 *
 *     connecting ──▶ handshake ──▶ up ──▶ closed       (any state can close)
 *
 * The client sends HELLO with its credentials, and sends requests once WELCOME arrives. A protocol violation closes the connection. A silent
 * node is pinged and stays suspect until it sends any bytes. If it never does, the connection is closed, because TCP
 * alone takes about 15 minutes to detect a dead machine.
 */

import { definite, type KvError } from '../../base/errors.ts';
import { REQUEST_TIMEOUT_MS_MAX } from '../../base/limits.ts';
import { SOFTWARE } from '../../base/software.ts';
import type { Clock, Timer } from '../../ports/clock.ts';
import type { Address, Connection, ConnectionHandler, Network } from '../../ports/network.ts';
import { type Body, frameBody, writeBody } from '../../wire/body.ts';
import type { Frame } from '../../wire/frame.ts';
import { FrameDecoder, type FrameHandler } from '../../wire/frame-decoder.ts';
import { type CLIENT_HELLO, CLIENT_WELCOME } from '../../wire/handshake-messages.ts';
import {
  ERROR,
  HELLO,
  PING,
  PONG,
  PROTOCOL_VERSION,
  typeName,
  WAITING,
  WELCOME,
} from '../../wire/message-type.ts';
import { type Flusher, Outbox } from '../../wire/outbox.ts';
import { CLIENT_FEATURES, CLIENT_HELLO_FLAGS } from '../../wire/previous-release.ts';
import { parseClock } from '../../wire/request-id.ts';
import { type Infer, parse } from '../../wire/schema.ts';
import { networkReason, parseError } from './connection-errors.ts';
import { isLoginRefusal, type Login } from './login.ts';
import { NodeClock } from './node-clock.ts';
import { type Sent, sentOn } from './request-state.ts';

/** How long a suspect connection may stay silent before it is closed. No request can wait longer than this. */
export const SILENCE_MS_MAX = REQUEST_TIMEOUT_MS_MAX;

const HELLO_BODY = {
  protocol: PROTOCOL_VERSION,
  role: 'client',
  software: SOFTWARE,
  ...CLIENT_HELLO_FLAGS,
  fieldOrder: true,
} satisfies Infer<typeof CLIENT_HELLO> & Body;

/** The contents of a node's WELCOME. */
export interface Welcome {
  /** The node's name. */
  readonly node: string;
  /** Empty until the node belongs to a cluster. */
  readonly clusterId: string;
  /** The epoch of the node's configuration; 0 if it has none. */
  readonly epoch: number;
}

/** Shared by all connections of a client. */
export interface ConnectionIo {
  readonly clock: Clock;
  readonly network: Network;
  readonly flusher: Flusher;
  readonly connectTimeoutMs: number;
  readonly login: Login | undefined;
}

/** The node that a connection leads to, and reports to. */
export interface ConnectionOwner {
  readonly address: Address;
  checkWelcome(welcome: Welcome): KvError | undefined;
  onWelcome(connection: NodeConnection<this>, welcome: Welcome): void;
  onReply(connection: NodeConnection<this>, frame: Frame): void;
  onPong(elapsedMs: number): void;
  onConnectionIdle(connection: NodeConnection<this>): void;
  onConnectionClosed(connection: NodeConnection<this>, error: KvError, wasUp: boolean): void;
}

export class NodeConnection<Node extends ConnectionOwner = ConnectionOwner>
  implements ConnectionHandler, FrameHandler
{
  readonly node: Node;
  readonly address: Address;
  /** Identifies the node in messages: its address, and its name once known. */
  label: string;
  /** The state of every request that awaits a reply on this connection. */
  readonly sent: Sent<NodeConnection<Node>> = sentOn(this);
  /** Requests awaiting a reply on this connection. */
  inFlight = 0;
  /** When bytes last arrived (monotonic). */
  lastReceivedMs = 0;
  /** When the node last said that requests wait for a transaction, or are large (monotonic). */
  lastWaitingMs = Number.NEGATIVE_INFINITY;
  /** Undefined until the node has sent its clock. */
  nodeClock: NodeClock | undefined;
  /** A reply has shown that the node keeps the order of pipelined scripts. */
  ordersScripts = false;
  /** Whether the attempt is waiting for the lookup of the host name. */
  isLookingUp = false;
  #state: 'connecting' | 'handshake' | 'up' | 'closed' = 'connecting';
  #isSuspect = false;
  #isAwaitingPassword = false;
  /** When the unanswered PING was sent (monotonic). */
  #pingedAtMs: number | undefined;
  readonly #io: ConnectionIo;
  readonly #decoder = new FrameDecoder(this);
  #connection: Connection | undefined;
  #outbox: Outbox | undefined;
  /** The connect timeout until WELCOME arrives; afterwards, the silence timeout of a suspect connection. */
  #timer: Timer | undefined;
  readonly #attempt = new AbortController();

  constructor(node: Node, io: ConnectionIo) {
    this.node = node;
    this.address = node.address;
    this.label = node.address;
    this.#io = io;
  }

  get isUp(): boolean {
    return this.#state === 'up';
  }

  get isSuspect(): boolean {
    return this.#isSuspect;
  }

  /** Available only while the connection is up. */
  get outbox(): Outbox {
    if (this.#outbox === undefined)
      throw new Error('assertion failed: a connection without an outbox is used');
    return this.#outbox;
  }

  open(): void {
    const { clock, network, connectTimeoutMs } = this.#io;
    this.#timer = clock.setTimer(connectTimeoutMs, () => {
      this.fail(definite('CONNECT_FAILED', `${this.#overdueStep()} within ${connectTimeoutMs} ms`));
    });
    network.connect(this.address, this, (connection) => this.#onConnect(connection), {
      timeoutMs: connectTimeoutMs,
      signal: this.#attempt.signal,
      onLookup: (isPending) => {
        this.isLookingUp = isPending;
      },
    });
  }

  /** How long the latest ping has been unanswered. */
  pingAgeMs(nowMs: number): number {
    return nowMs - (this.#pingedAtMs ?? nowMs);
  }

  /** Marks the connection as suspect and pings the node, which has {@link SILENCE_MS_MAX} to respond. */
  suspect(): void {
    if (this.#isSuspect || this.#state !== 'up') return;
    this.#isSuspect = true;
    this.ping();
    this.#timer = this.#io.clock.setTimer(SILENCE_MS_MAX, () => {
      this.fail(definite('CONNECTION_LOST', `${this.label} stopped responding`));
    });
  }

  /**
   * For a request whose reply may take any time. Pings a node that has been silent for `silenceMs`, and suspects it only if the
   * ping stays unanswered for as long. @returns when to call it again (monotonic).
   */
  keepAlive(nowMs: number, silenceMs: number): number {
    const dueMs = Math.max(this.lastReceivedMs, this.#pingedAtMs ?? -Infinity) + silenceMs;
    if (nowMs < dueMs) return dueMs;
    if (this.#pingedAtMs === undefined) this.ping();
    else this.suspect();
    return nowMs + silenceMs;
  }

  /** Measures the round trip, unless a PING is unanswered. */
  ping(): void {
    if (this.#pingedAtMs !== undefined) return;
    this.#pingedAtMs = this.#io.clock.monotonicMs();
    this.outbox.begin(PING, 0, 0, 0, 0);
  }

  /** A request on this connection has completed or failed over. */
  onRequestEnded(): void {
    this.inFlight--;
    if (this.inFlight === 0) this.node.onConnectionIdle(this);
  }

  /** Closes the connection. Its in-flight requests get `error` as their cause. */
  fail(error: KvError): void {
    if (this.#state === 'closed') return;
    const wasUp = this.#state === 'up';
    this.#state = 'closed';
    this.#clearTimer();
    this.#decoder.stop();
    this.#outbox?.close();
    // A pending connect attempt would keep the process alive.
    if (this.#connection === undefined) this.#attempt.abort();
    else this.#connection.destroy();
    this.node.onConnectionClosed(this, error, wasUp);
  }

  onData(bytes: Uint8Array): void {
    this.lastReceivedMs = this.#io.clock.monotonicMs();
    if (this.#isSuspect) this.#clearSuspicion();
    this.#decoder.push(bytes);
  }

  onDrain(): void {
    // No backpressure is needed here: the client's in-flight limits bound the socket's buffer.
  }

  onClose(error?: Error): void {
    const reason = networkReason(error);
    if (this.#state === 'up') {
      this.fail(definite('CONNECTION_LOST', `the connection to ${this.label} was lost: ${reason}`, error));
    } else {
      this.fail(definite('CONNECT_FAILED', `cannot connect to ${this.address}: ${reason}`, error));
    }
  }

  onFrame(frame: Frame): void {
    if (frame.type === ERROR && frame.id === 0) {
      const error = parseError(frameBody(frame)) ?? this.#malformed(ERROR);
      const isRefusal = this.#state === 'handshake' && isLoginRefusal(error);
      this.fail(isRefusal ? definite(error.code, `${error.message} [login at ${this.address}]`) : error);
    } else if (this.#state === 'handshake') {
      this.#onHandshake(frame);
    } else if (frame.type === WAITING) {
      this.lastWaitingMs = this.lastReceivedMs;
    } else if (frame.type !== PONG) {
      this.node.onReply(this, frame);
    } else if (this.#pingedAtMs !== undefined) {
      const elapsedMs = this.lastReceivedMs - this.#pingedAtMs;
      this.#pingedAtMs = undefined;
      this.node.onPong(elapsedMs);
    }
  }

  onRefused(error: KvError): void {
    this.fail(
      definite('PROTOCOL', `${this.label} does not use the Quoral protocol: ${error.message}`, error),
    );
  }

  #overdueStep(): string {
    if (this.isLookingUp) return `the DNS lookup for ${this.address} did not finish`;
    return this.#isAwaitingPassword
      ? 'the password function did not return'
      : `${this.address} did not respond`;
  }

  #onConnect(connection: Connection): void {
    if (this.#state === 'closed') {
      connection.destroy();
      return;
    }
    this.#connection = connection;
    this.#state = 'handshake';
    this.#outbox = new Outbox(connection, this.#io.flusher);
    const { login } = this.#io;
    if (login === undefined) {
      writeBody(this.#outbox, HELLO, 0, HELLO_BODY);
      return;
    }
    this.#isAwaitingPassword = true;
    login().then(
      (fields) => {
        this.#isAwaitingPassword = false;
        if (this.#state === 'handshake') writeBody(this.outbox, HELLO, 0, { ...HELLO_BODY, ...fields });
      },
      (error: KvError) => this.fail(error),
    );
  }

  #onHandshake(frame: Frame): void {
    const body = frame.type === WELCOME ? frameBody(frame) : undefined;
    const welcome = parse(CLIENT_WELCOME, body);
    if (welcome === undefined) {
      this.fail(this.#malformed(frame.type));
      return;
    }
    const problem = this.#releaseProblem(welcome) ?? this.node.checkWelcome(welcome);
    if (problem !== undefined) {
      this.fail(problem);
      return;
    }
    const reading = parseClock(body!);
    this.nodeClock = reading && new NodeClock(reading, this.lastReceivedMs);
    this.label = `${welcome.node} (${this.address})`;
    this.#clearTimer();
    this.#state = 'up';
    this.node.onWelcome(this, welcome);
  }

  #releaseProblem({ node, features }: Infer<typeof CLIENT_WELCOME>): KvError | undefined {
    if (CLIENT_FEATURES.every((feature) => features.includes(feature))) return undefined;
    const remedy = 'upgrade it, or use the library and kvcli of its release';
    return definite('PROTOCOL', `${node} (${this.address}) runs Quoral 0.6.0 or earlier: ${remedy}`);
  }

  #malformed(type: number): KvError {
    return definite(
      'PROTOCOL',
      `${this.label} sent a malformed or unexpected ${typeName(type)}; is it a Quoral node?`,
    );
  }

  #clearSuspicion(): void {
    this.#isSuspect = false;
    this.#clearTimer();
  }

  #clearTimer(): void {
    if (this.#timer !== undefined) this.#io.clock.clearTimer(this.#timer);
    this.#timer = undefined;
  }
}
