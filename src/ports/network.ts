/** Byte streams as a port: TCP in `os/`, an emulated network in the simulator. */
import type { KvError } from '../base/errors.ts';

/** `host:port`, as in `127.0.0.1:7400` or `[::1]:7400`. */
export type Address = string;

/** A connection failed because the TLS settings or certificates of its two ends do not match. A retry would fail too. */
export class TlsMismatchError extends Error {}

/** The events of a connection. They are never re-entrant: no method of the connection calls a handler synchronously. */
export interface ConnectionHandler {
  /** The array is reused after the call, so the handler must copy any bytes that it keeps. */
  onData(bytes: Uint8Array): void;
  /** All bytes that {@link Connection.write} had to buffer have been sent. */
  onDrain(): void;
  /**
   * The remote side has half-closed and may still read. A handler that defines this must close the connection itself.
   * By default the connection closes once pending writes are flushed.
   */
  onEnd?(): void;
  /** The last event. `error` is absent after a clean close. */
  onClose(error?: Error): void;
}

/** What the TLS policy forbids on an inbound connection. Its owner reports the error in the caller's protocol, and closes it. */
export interface Refusals {
  /** The connection may not be used at all: it lacks TLS, or a required certificate. */
  readonly refusal?: KvError | undefined;
  /** The caller may not act as a peer, because it has not presented a node's certificate. */
  readonly peerRefusal?: KvError | undefined;
}

export interface Connection extends Refusals {
  /** The remote address, for logs. */
  readonly remote: Address;
  /** The address of this end, if it is known. Reading it may take a system call. */
  readonly local?: Address | undefined;
  /** A value that both ends of this TLS session share, and no other session has. Undefined without TLS. */
  readonly channelBinding?: Uint8Array | undefined;
  /**
   * Sends `bytes`. Returns true if the array may be reused immediately, and false if the connection holds it until
   * `onDrain`.
   */
  write(bytes: Uint8Array): boolean;
  /** A cheaper {@link write} of the first `length` bytes, which buffers nothing. Returns how many of them it has sent. */
  tryWrite?(bytes: Uint8Array, length: number): number;
  /** {@link write} for bytes that many connections send, if that would make a copy of them for each. */
  writeShared?(bytes: Uint8Array): boolean;
  /** Bytes written but not yet accepted by the network. */
  readonly bufferedBytes: number;
  /**
   * Changes whenever buffered bytes are sent, whereas `bufferedBytes` counts an array until all of it is sent. Absent
   * if `bufferedBytes` is exact.
   */
  readonly unsentMark?: number;
  /** Stops `onData` until {@link resume}, which applies backpressure to the sender. */
  pause(): void;
  resume(): void;
  /**
   * From now on, a reset loses no input that has arrived: like a half-close, `onClose` follows the last byte, and waits for {@link resume}.
   * @param onBroken called at most once, if the reset is noticed earlier. From then on, writes are discarded.
   */
  readToEnd?(onBroken: () => void): void;
  /** Closes the connection after flushing pending writes. */
  end(): void;
  /** Closes the connection immediately. `onClose` still follows. */
  destroy(): void;
}

export interface Listener {
  readonly address: Address;
  /** Stops accepting. Existing connections stay open. */
  close(): Promise<void>;
}

/** A `lookupTimeoutMs` that lets the system's resolver get past unresponsive DNS servers, which cost 5 s each. */
export const LOOKUP_MS_MAX = 30_000;

/** Limits on a connection attempt. */
export interface ConnectBounds {
  /** Timeout in milliseconds. Default: 10 s. The operating system would keep trying for minutes. */
  readonly timeoutMs?: number;
  /** A separate timeout for the lookup of a host name, after which `timeoutMs` starts. By default, `timeoutMs` covers both. */
  readonly lookupTimeoutMs?: number;
  /** Called with true when the lookup of a host name starts, possibly before `connect` returns, and with false when it ends. */
  readonly onLookup?: (isPending: boolean) => void;
  /** Aborts the attempt. Has no effect on an established connection. */
  readonly signal?: AbortSignal;
}

export interface Network {
  /**
   * Accepts connections. `onConnection` returns the handler for each.
   * @throws KvError `CONNECT_FAILED`, naming the address, if it is in use or is not a local address.
   */
  listen(address: Address, onConnection: (connection: Connection) => ConnectionHandler): Promise<Listener>;
  /**
   * Opens a connection. On success, `onConnect` is called once, before any data. On failure, the only event is
   * `onClose` with the error.
   */
  connect(
    address: Address,
    handler: ConnectionHandler,
    onConnect: (connection: Connection) => void,
    bounds?: ConnectBounds,
  ): void;
}

/** Splits `host:port`, and strips the brackets from an IPv6 host. */
export function splitAddress(address: Address): { host: string; port: number } {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  return { host, port: Number(address.slice(colon + 1)) };
}

/** Whether the host is `0.0.0.0` or `[::]`. A node can listen there, but a client that dials it reaches its own machine. */
export function isWildcard(address: Address): boolean {
  return /^(?:[0.]+|\[[0:]+\]):\d+$/.test(address);
}

/** Replaces a wildcard host with the host of `reached`, an address at which a client has reached the same node. */
export function withReachedHost(address: Address, reached: Address | undefined): Address {
  if (reached === undefined || !isWildcard(address)) return address;
  return reached.slice(0, reached.lastIndexOf(':')) + address.slice(address.lastIndexOf(':'));
}
