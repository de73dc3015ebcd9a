/** HTTP/1.1 as a port: Node's server in `os/`, plain function calls in tests. */
import type { Address } from './network.ts';

/** The connection of a request. */
export interface HttpClient {
  /** Grows with the bytes that the network accepts. */
  readonly sentBytes: number;
  /** The network has accepted everything that was written. */
  readonly isCaughtUp: boolean;
  /** Calls `listener` once the response has been sent or the connection has closed, or now if that has happened. */
  onEnded(listener: () => void): void;
  /** Calls `listener` if the client closes its side before the response has ended, or now if it has. It may still be reading. */
  onLeft(listener: () => void): void;
  disconnect(): void;
}

/** Learns how much of a body has arrived. If it returns a promise, reading pauses until that resolves. */
export type BodyListener = (receivedBytes: number) => Promise<void> | undefined;

export interface HttpRequest {
  readonly client: HttpClient;
  /** In upper case. */
  readonly method: string;
  /** Path and query as received, still percent-encoded. ASCII. */
  readonly target: string;
  /** Keyed by lower-case name. The values of a repeated header are joined with commas. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The client's address, for logs. */
  readonly remote: Address;
  /** The request came over TLS. */
  readonly isTls?: boolean;
  /**
   * Reads the whole body, which the caller may keep. Call it at most once. It sends `100 Continue` if the client
   * expects that.
   * @throws KvError, always definite: `TOO_LARGE` above `bytesMax`, `CONNECTION_LOST` if the client disconnects first.
   */
  readBody(bytesMax: number, onReceived?: BodyListener): Promise<Uint8Array>;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Bytes, or chunks that are pulled as fast as the client reads. They must not be modified afterwards. */
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
}

/** The application behind an HTTP server. */
export interface HttpHandler {
  /** Admits a new connection. @returns a callback to run when it closes, or undefined to refuse it. */
  onConnection(): (() => void) | undefined;
  /** Rejects only with an error that must end the process. */
  onRequest(request: HttpRequest): Promise<HttpResponse>;
  /** The response was invalid, for example in a header. The connection is dropped afterwards. */
  onUnsendable?(request: HttpRequest, error: unknown): void;
  /**
   * Builds the response to a malformed request. The connection is closed afterwards.
   * @param status 400, 408 (request timeout), 417 (unsupported `Expect`) or 431 (headers too large).
   * @param reason a short description of the problem.
   */
  onMalformed(status: number, reason: string): HttpResponse;
}
