/** The life cycle that the connections of all protocols share: new → opening → open → closed. */
import { definite, KvError } from '../../src/base/errors.ts';
import { isLoginRefusal } from '../../src/client/transport/login.ts';
import type { Address, Connection, ConnectionHandler, Network } from '../../src/ports/network.ts';
import { Flusher, type Outbox } from '../../src/wire/outbox.ts';
import type { Shell } from '../harness/shell.ts';
import { Payload } from '../load/payload.ts';
import type { Kind } from '../load/workload.ts';

/** A connection of any protocol that a driver can send load over. */
export interface DrivenConnection {
  /** Set before the first request. */
  owner: ConnectionOwner | undefined;
  /** Whether one more request may be sent now. */
  readonly canSend: boolean;
  readonly isOpen: boolean;
  /** Requires {@link canSend}. `startMs` is passed back with the outcome. */
  send(kind: Kind, key: number, startMs: number): void;
  /** Ends the connection; requests in flight are not reported. */
  close(): void;
}

/** Receives the outcome of each request. Times are {@link Clock.monotonicMs}. */
export interface ConnectionOwner {
  onSuccess(connection: DrivenConnection, kind: Kind, startMs: number, nowMs: number): void;
  /** `code` is the server's error code, or ABSENT, WRONG_SIZE, WRONG_VALUE, PROTOCOL or CONNECTION_LOST. */
  onFailure(connection: DrivenConnection, key: number, code: string, nowMs: number): void;
}

/** Shared by all connections of a load. */
export interface ConnectionSettings extends Pick<Shell, 'clock' | 'network' | 'login'> {
  readonly flusher: Flusher;
  readonly payload: Payload;
  /** The most requests in flight per connection. */
  readonly pipeline: number;
  /** Quorums in the native protocol; 0 for the cluster default. */
  readonly r: number;
  readonly w: number;
  /** The TTL of a write. Default: none. */
  readonly ttlMs?: number | undefined;
}

export function connectionSettings(
  load: { valueBytes: number; seed: number; valuesMax?: number; pipeline?: number; r?: number; w?: number },
  { clock, network, login }: Pick<Shell, 'clock' | 'network' | 'login'>,
): ConnectionSettings {
  const { valueBytes, seed, pipeline = 1, r = 0, w = 0 } = load;
  const payload = new Payload(valueBytes, seed, load.valuesMax);
  return { clock, network, login, flusher: new Flusher(clock), payload, pipeline, r, w };
}

export abstract class ClientConnection implements ConnectionHandler {
  readonly address: Address;
  isOpen = false;
  /** Set while a driver sends load over the connection. */
  owner: ConnectionOwner | undefined;
  protected socket: Connection | undefined;
  /** Set by the protocols that batch their writes. */
  protected outbox: Outbox | undefined;
  protected isClosed = false;
  /** The error that ended the connection. */
  protected failure: Error | undefined;
  readonly #network: Network;
  #opening: { resolve(): void; reject(error: Error): void } | undefined;

  constructor(address: Address, network: Network) {
    this.address = address;
    this.#network = network;
  }

  /** @throws KvError `CONNECT_FAILED`, or the node's error code if it refuses the login. */
  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#opening = { resolve, reject };
      this.#network.connect(this.address, this, (socket) => {
        this.socket = socket;
        if (this.isClosed) socket.destroy();
        else this.onConnect(socket);
      });
    });
  }

  close(): void {
    this.owner = undefined;
    this.isOpen = false;
    this.isClosed = true;
    this.outbox?.close();
    this.socket?.destroy();
  }

  abstract onData(bytes: Uint8Array): void;

  onDrain(): void {}

  onClose(error?: Error): void {
    this.isOpen = false;
    this.outbox?.close();
    this.failure ??= error;
    this.failPending();
    const cause = this.failure;
    const reason = cause?.message ?? 'connection closed by the server';
    const code = cause instanceof KvError && isLoginRefusal(cause) ? cause.code : 'CONNECT_FAILED';
    this.#opening?.reject(definite(code, `cannot connect to ${this.address}: ${reason}`, cause));
  }

  /** Starts the protocol's handshake, which ends with {@link markOpen}. */
  protected abstract onConnect(socket: Connection): void;

  /** Fails the requests in flight, after the socket has closed. */
  protected abstract failPending(): void;

  protected markOpen(): void {
    this.isOpen = true;
    this.#opening?.resolve();
    this.#opening = undefined;
  }

  protected abort(error: Error): void {
    this.failure ??= error;
    this.socket?.destroy();
  }
}

/** Opens `count` connections, spread evenly over `addresses`. If one fails, all are closed. */
export async function openEach<C extends { open(): Promise<void>; close(): void }>(
  addresses: readonly Address[],
  count: number,
  create: (address: Address) => C,
): Promise<C[]> {
  const connections = Array.from({ length: count }, (_, i) => create(addresses[i % addresses.length]!));
  try {
    await Promise.all(connections.map((connection) => connection.open()));
  } catch (error) {
    for (const connection of connections) connection.close();
    throw error;
  }
  return connections;
}
