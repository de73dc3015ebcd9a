/** One request to Node's HTTP server, and its response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { latin1 } from '../base/bytes.ts';
import { definite, type KvError } from '../base/errors.ts';
import type { BodyListener, HttpClient, HttpRequest, HttpResponse } from '../ports/http.ts';
import { unsentMarkOf } from './tcp-connection.ts';

const NO_CONTENT = 204;
const NOT_MODIFIED = 304;
/** Bodies up to this size are copied once more, so that headers and body go out in one write. */
const SMALL_BYTES = 16 * 1024;

export class HttpExchange implements HttpRequest, HttpClient {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  /** The client waits for `100 Continue` before it sends the body. */
  #expectsContinue: boolean;
  #leftListeners: (() => void)[] | undefined;
  /** The next pipelined request on the same connection. */
  next: HttpExchange | undefined;

  constructor(request: IncomingMessage, response: ServerResponse, expectsContinue: boolean) {
    this.#request = request;
    this.#response = response;
    this.#expectsContinue = expectsContinue;
  }

  get method(): string {
    return this.#request.method ?? '';
  }

  get target(): string {
    return this.#request.url ?? '';
  }

  get headers(): HttpRequest['headers'] {
    return this.#request.headers;
  }

  get remote(): string {
    const { remoteAddress, remotePort } = this.#request.socket;
    return `${remoteAddress}:${remotePort}`;
  }

  get client(): HttpClient {
    return this;
  }

  get sentBytes(): number {
    const { socket } = this.#request;
    return socket.bytesWritten - socket.writableLength - unsentMarkOf(socket);
  }

  get isCaughtUp(): boolean {
    return this.#response.writableLength === 0;
  }

  onEnded(listener: () => void): void {
    if (this.#response.destroyed) listener();
    else this.#response.once('close', listener);
  }

  onLeft(listener: () => void): void {
    if (this.#request.socket.readableEnded) return listener();
    this.#leftListeners ??= [];
    this.#leftListeners.push(listener);
  }

  /** The client has closed its side of the connection. */
  leave(): void {
    for (const listener of this.#leftListeners?.splice(0) ?? []) listener();
  }

  /** Whether a silent connection is the client's fault: it reads nothing, or owes a body that the node is reading. */
  get waitsForClient(): boolean {
    const request = this.#request;
    return request.socket.writableLength > 0 || (!request.complete && request.readableFlowing === true);
  }

  get isTls(): boolean {
    return 'encrypted' in this.#request.socket;
  }

  get isHttp11(): boolean {
    return this.#request.httpVersion === '1.1';
  }

  /** The request is incomplete, and its response would be the next one on the connection. */
  get isUnfinished(): boolean {
    const { socket, headersSent } = this.#response;
    return !this.#request.complete && !headersSent && socket !== null;
  }

  readBody(bytesMax: number, onReceived?: BodyListener): Promise<Uint8Array> {
    // Node has checked that the header is numeric and is not combined with chunked encoding.
    const contentLength = Number(this.headers['content-length'] ?? Number.NaN);
    if (contentLength > bytesMax) return Promise.reject(tooLarge(bytesMax));
    if (this.#request.destroyed) return Promise.reject(connectionLost());
    if (this.#expectsContinue) this.#response.writeContinue();
    this.#expectsContinue = false;
    return new Promise((resolve, reject) => {
      let chunks: Buffer[] = [];
      let bytes = 0;
      let isDone = false;
      const end = (): void => {
        isDone = true;
        chunks = [];
      };
      const fail = (error: KvError): void => {
        if (isDone) return;
        end();
        reject(error);
      };
      this.#request.on('data', (chunk: Buffer) => {
        // Keep draining a rejected body. Otherwise the client might never read the response.
        if (isDone) return;
        bytes += chunk.length;
        if (bytes > bytesMax) return fail(tooLarge(bytesMax));
        chunks.push(chunk);
        const room = bytes === contentLength ? undefined : onReceived?.(bytes);
        if (room === undefined) return;
        this.#request.pause();
        void room.then(() => this.#request.resume());
      });
      this.#request.once('end', () => {
        if (isDone) return;
        resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks));
        end();
      });
      this.#request.once('close', () => {
        // Every request emits 'close', and creating an error costs as much as serving a small request.
        if (!isDone) fail(connectionLost());
      });
    });
  }

  send({ status, headers, body }: HttpResponse): void {
    const response = this.#response;
    if (response.destroyed) return;
    const fields: string[] = [];
    for (const name in headers) fields.push(name, headers[name]!);
    // Without `100 Continue` the client may or may not send its body, so the next bytes on the connection are
    // ambiguous.
    if (this.#expectsContinue) fields.push('Connection', 'close');
    if (!(body instanceof Uint8Array)) {
      response.writeHead(status, fields);
      // A HEAD response has no body, so do not generate it.
      if (this.method === 'HEAD') this.#end();
      else void this.#stream(body);
      return;
    }
    if (status !== NO_CONTENT && status !== NOT_MODIFIED) fields.push('Content-Length', String(body.length));
    response.writeHead(status, fields);
    // Node sends a latin1 string in the same system call as the headers.
    this.#end(body.length <= SMALL_BYTES ? latin1(body) : body);
  }

  disconnect(): void {
    this.#response.destroy();
  }

  /**
   * Sends the last bytes at once, but ends the response only after the rest of the request has been discarded. Node may
   * close the connection when the response ends, and a client that is still sending would get a reset instead of the
   * response. nginx would count that as a failure of the node. The request timeout bounds the wait.
   */
  #end(last: string | Uint8Array = ''): void {
    const [request, response] = [this.#request, this.#response];
    if (request.complete || this.#expectsContinue) {
      response.end(last, 'latin1');
      return;
    }
    response.flushHeaders();
    response.write(last, 'latin1');
    request.once('end', () => response.end()).resume();
  }

  /** Streams the chunks, with backpressure. */
  async #stream(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const response = this.#response;
    try {
      for await (const chunk of chunks) {
        if (response.destroyed) return;
        if (chunk.length > 0 && !response.write(chunk)) await drained(response);
      }
      this.#end();
    } catch {
      // The client sees a truncated response. The producer of the chunks is responsible for reporting the cause.
      response.destroy();
    }
  }
}

function drained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done);
      response.off('close', done);
      resolve();
    };
    response.on('drain', done);
    response.on('close', done);
  });
}

function connectionLost(): KvError {
  return definite('CONNECTION_LOST', 'the client disconnected before sending the whole body');
}

function tooLarge(bytesMax: number): KvError {
  return definite('TOO_LARGE', `the request body exceeds ${bytesMax} bytes`);
}
