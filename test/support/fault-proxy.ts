/**
 * TCP proxies in front of real nodes, which delay, hold, drop or reset traffic by sender and receiver.
 *
 * A connection between two nodes carries requests of both, so the proxy reads the dialling node's name from its HELLO and treats
 * each direction as a stream of its own. Like TCP, a stream never reorders bytes and never continues after a gap.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { decodeBody } from '../../src/wire/body.js';
import { HEADER_BYTES, LENGTH_BYTES, TYPE_OFFSET } from '../../src/wire/frame.js';
import { HELLO } from '../../src/wire/message-type.js';
import { HOST } from '../process/ports.js';

/** The names of endpoints that are not members: a client of the native protocol, and one of Redis or HTTP. */
export const LIBRARY = '(library)';
const OTHER_CLIENT = '(other client)';

export function isClient(name: string): boolean {
  return name === LIBRARY || name === OTHER_CLIENT;
}

/** Selects directions of traffic by the names of sender and receiver. */
export type Route = (from: string, to: string) => boolean;

/** Ends a fault. */
export type Heal = () => void;

/** A close that was held follows the held bytes after this time, so that the receiver acts on them first. */
const LINGER_MS = 100;

export class FaultProxy {
  /** Socket reads that {@link drop} has discarded. */
  droppedChunks = 0;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #streams = new Set<Stream>();
  readonly #delays = new Set<{ readonly route: Route; readonly ms: number }>();

  /** Opens a port that forwards to `port` of the node `name`. @returns its address. */
  async expose(name: string, port: number): Promise<string> {
    const server = createServer((socket) => this.#accept(socket, name, port));
    this.#servers.push(server);
    await once(server.listen(0, HOST), 'listening');
    return `${HOST}:${(server.address() as AddressInfo).port}`;
  }

  /** Adds latency to current and future connections. */
  delay(route: Route, ms: number): Heal {
    const delay = { route, ms };
    this.#delays.add(delay);
    return () => this.#delays.delete(delay);
  }

  /** Buffers the traffic of current connections until healed, even after the sender has closed. New connections work. */
  hold(route: Route): Heal {
    const streams = this.#select(route);
    for (const stream of streams) stream.hold();
    return () => {
      for (const stream of streams) stream.release();
    };
  }

  /** Discards the traffic of current connections. Healing resets them. */
  drop(route: Route): Heal {
    const streams = this.#select(route);
    for (const stream of streams) stream.divert(() => this.droppedChunks++);
    return () => {
      for (const stream of streams) stream.reset();
    };
  }

  /** Ends current connections at once. Buffered bytes are lost. */
  reset(route: Route): void {
    for (const stream of this.#select(route)) stream.reset();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const stream of this.#streams) stream.reset();
    for (const socket of this.#sockets) socket.destroy();
  }

  #select(route: Route): Stream[] {
    return [...this.#streams].filter(({ from, to }) => route(from, to));
  }

  #accept(inbound: Socket, name: string, port: number): void {
    this.#track(inbound);
    let head = Buffer.alloc(0);
    const onHead = (bytes: Buffer) => {
      head = Buffer.concat([head, bytes]);
      const dialler = diallerOf(head);
      if (dialler === undefined) return;
      inbound.off('data', onHead);
      const outbound = this.#track(connect(port, HOST));
      this.#forward(name, dialler, outbound, inbound);
      this.#forward(dialler, name, inbound, outbound).push(head);
    };
    inbound.on('data', onHead);
  }

  #forward(from: string, to: string, source: Socket, sink: Socket): Stream {
    const delayMs = () =>
      Math.max(0, ...[...this.#delays].map(({ route, ms }) => (route(from, to) ? ms : 0)));
    const stream = new Stream({ from, to, source, sink, delayMs });
    this.#streams.add(stream);
    sink.on('close', () => this.#streams.delete(stream));
    return stream;
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.setNoDelay(true);
    // A 'close' follows every error, and is forwarded.
    socket.on('error', () => {});
    socket.on('close', () => this.#sockets.delete(socket));
    return socket;
  }
}

interface StreamEnds {
  readonly from: string;
  readonly to: string;
  readonly source: Socket;
  readonly sink: Socket;
  readonly delayMs: () => number;
}

/** One direction of one connection. */
class Stream {
  readonly from: string;
  readonly to: string;
  readonly #ends: StreamEnds;
  /** Null stands for the close. */
  readonly #queue: { readonly bytes: Buffer | null; readonly dueMs: number }[] = [];
  #deliver: (bytes: Buffer) => void;
  #holds = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(ends: StreamEnds) {
    this.from = ends.from;
    this.to = ends.to;
    this.#ends = ends;
    this.#deliver = (bytes) => ends.sink.write(bytes);
    ends.source.on('data', (bytes: Buffer) => this.push(bytes));
    ends.source.on('close', () => this.push(null));
  }

  push(bytes: Buffer | null): void {
    this.#queue.push({ bytes, dueMs: performance.now() + this.#ends.delayMs() });
    this.#flush();
  }

  hold(): void {
    this.#holds++;
  }

  release(): void {
    this.#holds--;
    const last = this.#queue.length - 1;
    if (this.#queue[last]?.bytes === null)
      this.#queue[last] = { bytes: null, dueMs: performance.now() + LINGER_MS };
    this.#flush();
  }

  divert(deliver: (bytes: Buffer) => void): void {
    this.#deliver = deliver;
  }

  reset(): void {
    this.#queue.length = 0;
    this.#ends.source.destroy();
    this.#ends.sink.destroy();
  }

  #flush(): void {
    clearTimeout(this.#timer);
    while (this.#holds === 0 && this.#queue.length > 0) {
      const { bytes, dueMs } = this.#queue[0]!;
      const waitMs = dueMs - performance.now();
      if (waitMs > 0) {
        this.#timer = setTimeout(() => this.#flush(), waitMs);
        return;
      }
      this.#queue.shift();
      if (bytes === null) this.#ends.sink.destroySoon();
      else this.#deliver(bytes);
    }
  }
}

/** The name of the endpoint that opened a connection with these bytes; undefined while more bytes are needed. */
function diallerOf(head: Buffer): string | undefined {
  // Redis and HTTP requests begin with a printable character.
  if (head[0] !== 0) return OTHER_CLIENT;
  if (head.length < HEADER_BYTES) return undefined;
  const end = LENGTH_BYTES + head.readUInt32BE(0);
  if (head.length < end) return undefined;
  const hello = head[TYPE_OFFSET] === HELLO ? decodeBody(head.subarray(HEADER_BYTES, end)) : undefined;
  return hello?.role === 'peer' ? String(hello.name) : LIBRARY;
}
