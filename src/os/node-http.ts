/** The HTTP port on Node's HTTP server. */
import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import { Server as NetServer, type Socket } from 'node:net';
import { definite, messageOf } from '../base/errors.ts';
import type { HttpHandler, HttpResponse } from '../ports/http.ts';
import type { Address, Listener } from '../ports/network.ts';
import { splitAddress } from '../ports/network.ts';
import { HttpExchange } from './http-exchange.ts';
import { listenError, TcpListener } from './tcp-network.ts';
import type { TlsAcceptor } from './tls/acceptor.ts';

/** A fully percent-encoded 8 KiB key takes 24 KiB. */
const HEADER_BYTES_MAX = 32 * 1024;

/** Limits on clients. Times are in milliseconds. */
export interface HttpLimits {
  /** Maximum number of connections. The handler may enforce a lower limit. */
  readonly connectionsMax: number;
  /** Timeouts from the first byte of a request to the end of its headers, and to the end of its body. */
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** Timeout for an idle keep-alive connection. */
  readonly keepAliveTimeoutMs: number;
  /** Timeout for a client that stops sending its request or reading its response. The node's own waits do not count. */
  readonly inactivityTimeoutMs: number;
  /** How often the header and request timeouts are checked. */
  readonly checkIntervalMs: number;
}

const LIMITS: HttpLimits = {
  connectionsMax: 10_000,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 60_000,
  // Load balancers usually close idle connections after 60 s, and they should be the side that closes.
  keepAliveTimeoutMs: 65_000,
  inactivityTimeoutMs: 60_000,
  checkIntervalMs: 5000,
};

function optionsOf({
  headersTimeoutMs,
  requestTimeoutMs,
  keepAliveTimeoutMs,
  checkIntervalMs,
}: HttpLimits): ServerOptions {
  return {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: headersTimeoutMs,
    requestTimeout: requestTimeoutMs,
    keepAliveTimeout: keepAliveTimeoutMs,
    connectionsCheckingInterval: checkIntervalMs,
    // Checked in this file instead, so that the response has our error format.
    requireHostHeader: false,
    noDelay: true,
  };
}

/** With this many requests in flight, a connection is not read. Node would parse any number of them into memory. */
const PIPELINED_MAX = 64;
/** Grace period for requests in flight at shutdown. */
const CLOSE_MS = 1000;
/** How long idle connections stay open at shutdown, for requests that are still in transit. */
const IN_TRANSIT_MS = 100;

/** After a malformed request, input is drained for this long so that the client can read the response. */
const LINGER_MS = 1000;

/**
 * Serves HTTP/1.1.
 * @param overrides limits that differ from the defaults.
 * @param tls serves HTTPS instead.
 * @throws KvError `CONNECT_FAILED`, naming the address, if it is in use or is not a local address.
 */
export function listenHttp(
  address: Address,
  handler: HttpHandler,
  overrides: Partial<HttpLimits> = {},
  tls?: TlsAcceptor,
): Promise<Listener> {
  const limits = { ...LIMITS, ...overrides };
  const server = createServer(optionsOf(limits));
  server.maxConnections = limits.connectionsMax;
  server.timeout = limits.inactivityTimeoutMs;
  // Otherwise Node drops the responses to a client that half-closes, as `nc` does. Node's types lack this field.
  Object.assign(server, { httpAllowHalfOpen: true });
  if (tls !== undefined) acceptThrough(tls, server, handler);
  server.on('connection', (socket) => {
    const onEnded = handler.onConnection();
    if (onEnded === undefined) socket.destroy();
    else socket.once('close', onEnded);
  });
  const requests = new Requests(handler);
  // With this listener, Node leaves it to us to close a silent connection.
  server.on('timeout', (socket) => requests.onSilent(socket, limits.inactivityTimeoutMs));
  server.on('request', (request, response) => requests.onRequest(request, response, false));
  server.on('checkContinue', (request, response) => requests.onRequest(request, response, true));
  server.on('checkExpectation', (request, response) => requests.onExpectation(request, response));
  server.on('clientError', (error, socket) => requests.onMalformed(error, socket as Socket));
  return new Promise((resolve, reject) => {
    // Once the server is listening, an error is a failed accept and is not fatal.
    server.on('error', (error) => {
      // Omit the cause: `kvd` would attribute a system error to the node's main listen address.
      reject(definite('CONNECT_FAILED', messageOf(listenError(address, error))));
    });
    server.listen(splitAddress(address), () => resolve(new HttpListener(server, tls)));
  });
}

/** Puts the TLS handshake between the accept and Node's HTTP parser. The connection limits count it as a connection. */
function acceptThrough(tls: TlsAcceptor, server: Server, handler: HttpHandler): void {
  const parse = server.listeners('connection')[0] as (this: Server, socket: Socket) => void;
  server.off('connection', parse).on('connection', (accepted) =>
    tls.accept(accepted, ({ socket, refusal }) => {
      if (refusal === undefined) parse.call(server, socket);
      else
        endWith(
          socket.on('error', () => {}),
          handler.onMalformed(400, refusal.message),
        );
      socket.resume();
    }),
  );
}

function endWith(socket: Socket, response: HttpResponse): void {
  socket.end(rawResponse(response));
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}

/** The running request of a connection, its newest, and their number. */
interface Pipeline {
  first: HttpExchange;
  readonly last: HttpExchange;
  count: number;
}

/**
 * Requests in flight. Pipelined requests on one connection run one at a time, so a client cannot make the node buffer
 * more than one response, and a write completes before the read that follows it.
 */
class Requests {
  readonly #handler: HttpHandler;
  /** For each connection that has a request in flight. */
  readonly #pipelines = new Map<Socket, Pipeline>();
  /** The connections whose end is being listened for. */
  readonly #known = new WeakSet<Socket>();

  constructor(handler: HttpHandler) {
    this.#handler = handler;
  }

  onRequest(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void {
    const { socket } = request;
    const exchange = new HttpExchange(request, response, expectsContinue);
    response.once('close', () => this.#onEnded(exchange, socket));
    const earlier = this.#pipelines.get(socket);
    const count = (earlier?.count ?? 0) + 1;
    this.#pipelines.set(socket, { first: earlier?.first ?? exchange, last: exchange, count });
    if (!this.#known.has(socket)) {
      this.#known.add(socket);
      socket.once('end', () => this.#pipelines.get(socket)?.first.leave());
    }
    if (count === PIPELINED_MAX) socket.on('resume', pauseAgain).pause();
    if (earlier === undefined) this.#run(exchange);
    else earlier.last.next = exchange;
  }

  onExpectation(request: IncomingMessage, response: ServerResponse): void {
    const reply = this.#handler.onMalformed(417, 'the only supported Expect value is 100-continue');
    new HttpExchange(request, response, true).send(reply);
  }

  /** A request may wait for the node as long as `src/docs/waits.md` allows, and an event stream may be quiet. */
  onSilent(socket: Socket, timeoutMs: number): void {
    if (this.#pipelines.get(socket)?.first.waitsForClient === false) socket.setTimeout(timeoutMs);
    else socket.destroy();
  }

  /** Handles input that is not HTTP, or that ends in the middle of a request. */
  onMalformed(error: Error & { code?: string; reason?: string }, socket: Socket): void {
    const pipeline = this.#pipelines.get(socket);
    // The node itself has left the input unread. The timeout for a silent client still applies afterwards.
    if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT' && pipeline?.first.waitsForClient === false) return;
    // A client that is waiting for an earlier response would mistake the error for that response.
    const isNext = pipeline?.last.isUnfinished ?? true;
    if (!socket.writable || !isNext) {
      socket.destroy();
      return;
    }
    endWith(socket, this.#handler.onMalformed(...problemOf(error)));
  }

  #run(exchange: HttpExchange): void {
    if (exchange.headers.host === undefined && exchange.isHttp11)
      return exchange.send(this.#handler.onMalformed(400, 'the request has no Host header'));
    void this.#handler.onRequest(exchange).then((reply) => {
      try {
        exchange.send(reply);
      } catch (error) {
        this.#handler.onUnsendable?.(exchange, error);
        exchange.disconnect();
      }
    });
  }

  #onEnded(exchange: HttpExchange, socket: Socket): void {
    const pipeline = this.#pipelines.get(socket);
    if (pipeline === undefined || exchange.next === undefined || socket.destroyed)
      return void this.#pipelines.delete(socket);
    if (pipeline.count-- === PIPELINED_MAX) socket.off('resume', pauseAgain).resume();
    pipeline.first = exchange.next;
    this.#run(exchange.next);
  }
}

/** Node's HTTP server resumes a socket after each request that it has parsed. */
function pauseAgain(this: Socket): void {
  this.pause();
}

const STATUSES: Readonly<Record<string, readonly [status: number, reason: string]>> = {
  HPE_HEADER_OVERFLOW: [431, `the request line and headers exceed ${HEADER_BYTES_MAX} bytes`],
  ERR_HTTP_REQUEST_TIMEOUT: [408, 'timed out waiting for the rest of the request'],
  HPE_INVALID_URL: [400, 'the URL has a character that must be escaped, such as %20 for a space'],
};

function problemOf({ code = '', reason }: { code?: string; reason?: string }): readonly [number, string] {
  return STATUSES[code] ?? [400, `malformed HTTP request: ${reason ?? code}`];
}

/** Serializes a response for the cases in which Node provides no `ServerResponse`. */
function rawResponse({ status, headers, body }: HttpResponse): Buffer {
  const bytes = body as Uint8Array;
  const fields = { ...headers, Connection: 'close', 'Content-Length': String(bytes.length) };
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`);
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n`;
  return Buffer.concat([Buffer.from(head, 'latin1'), bytes]);
}

class HttpListener extends TcpListener {
  readonly #http: Server;
  readonly #tls: TlsAcceptor | undefined;

  constructor(server: Server, tls: TlsAcceptor | undefined) {
    super(server);
    this.#tls = tls;
    this.#http = server;
  }

  /** Also closes the connections, after a grace period for requests in flight or in transit. */
  override close(): Promise<void> {
    return new Promise((resolve) => {
      const timers = [
        setTimeout(() => this.#http.closeIdleConnections(), IN_TRANSIT_MS),
        setTimeout(() => this.#tls?.close(), IN_TRANSIT_MS),
        setTimeout(() => this.#http.closeAllConnections(), CLOSE_MS),
      ];
      // Unlike the HTTP server's own `close`, this leaves connections open that appear idle.
      NetServer.prototype.close.call(this.#http, () => {
        for (const timer of timers) clearTimeout(timer);
        // Stops the interval that checks request timeouts, which would keep the node in memory.
        this.#http.close();
        resolve();
      });
    });
  }
}
