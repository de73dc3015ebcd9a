/**
 * TCP proxies on loopback that delay traffic by sender and receiver. `kvd dev --latency`, the torture test and the benchmark use them.
 *
 * Each server advertises its proxy's address. The proxy learns the dialler's name from the first bytes of a connection, so it
 * cannot carry TLS. The TCP handshake is not delayed.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { DelayedStream } from './delayed-stream.ts';
import { type DiallerOf, isClient, quoralDialler } from './dialler.ts';

/** The one-way delay in milliseconds. It is called for each chunk, so it may vary. */
export type LinkDelay = (from: string, to: string, chunk?: Buffer) => number;

const HOST = '127.0.0.1';

/** Delays each direction between two servers by half of their round trip. Clients are not delayed. */
export function betweenServers(roundTripMs: (from: string, to: string) => number): LinkDelay {
  return (from, to) => (from === to || isClient(from) || isClient(to) ? 0 : roundTripMs(from, to) / 2);
}

export class LinkProxy {
  readonly #delayMs: LinkDelay;
  readonly #diallerOf: DiallerOf;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #streams = new Set<DelayedStream>();

  /** @param diallerOf for servers of another protocol. */
  constructor(delayMs: LinkDelay, diallerOf: DiallerOf = quoralDialler) {
    this.#delayMs = delayMs;
    this.#diallerOf = diallerOf;
  }

  /** Both directions of every open connection. */
  get streams(): DelayedStream[] {
    return [...this.#streams];
  }

  /**
   * Forwards `proxyPort`, by default any free port, to `port` of the server `name`.
   * @returns the address for that server to advertise.
   */
  async expose(name: string, port: number, proxyPort = 0): Promise<string> {
    const server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket, name, port));
    this.#servers.push(server);
    await once(server.listen(proxyPort, HOST), 'listening');
    // A failed accept affects only that connection.
    server.on('error', () => {});
    return `${HOST}:${(server.address() as AddressInfo).port}`;
  }

  close(): void {
    for (const server of this.#servers) server.close();
    for (const stream of this.#streams) stream.reset();
    for (const socket of this.#sockets) socket.destroy();
  }

  #accept(inbound: Socket, name: string, port: number): void {
    let head = Buffer.alloc(0);
    const onEnd = () => inbound.destroy();
    const onHead = (bytes: Buffer) => {
      head = Buffer.concat([head, bytes]);
      const dialler = this.#diallerOf(head);
      if (dialler === undefined) return;
      inbound.off('data', onHead).off('end', onEnd);
      const outbound = this.#track(connect({ port, host: HOST, allowHalfOpen: true }));
      this.#forward(name, dialler, outbound, inbound);
      this.#forward(dialler, name, inbound, outbound).push(head);
    };
    this.#track(inbound).on('data', onHead).on('end', onEnd);
  }

  #forward(from: string, to: string, source: Socket, sink: Socket): DelayedStream {
    const delayMs = (chunk?: Buffer) => this.#delayMs(from, to, chunk);
    const stream = new DelayedStream({ from, to, source, sink, delayMs });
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
