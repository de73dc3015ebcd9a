/** One request to Node's HTTP server, and its answer. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { latin1 } from '../base/bytes.js';
import { definite, type KvError } from '../base/errors.js';
import type { HttpAnswer, HttpRequest } from '../ports/http.js';
import type { Backlog } from './backlog.js';

const NO_CONTENT = 204;
const NOT_MODIFIED = 304;
/** Answers up to here are copied once more, so that they need one write. */
const SMALL_BYTES = 16 * 1024;

/** What requests of all connections share. */
export interface ExchangeBounds {
  readonly unfinishedBodies: Backlog<HttpExchange>;
  readonly unreadAnswers: Backlog<HttpExchange>;
}

export class HttpExchange implements HttpRequest {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #bounds: ExchangeBounds;
  /** The client sends its body only when it is told to go on. */
  #isAwaited: boolean;
  #failBody: (error: KvError) => void = () => {};
  /** The next one on its connection, which has come before this one was answered. */
  next: HttpExchange | undefined;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    bounds: ExchangeBounds,
    isAwaited: boolean,
  ) {
    this.#request = request;
    this.#response = response;
    this.#bounds = bounds;
    this.#isAwaited = isAwaited;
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

  get isHttp11(): boolean {
    return this.#request.httpVersion === '1.1';
  }

  /** The request has not come in full, and is the one that would be answered next. */
  get isUnfinished(): boolean {
    const { socket, headersSent } = this.#response;
    return !this.#request.complete && !headersSent && socket !== null;
  }

  readBody(bytesMax: number): Promise<Uint8Array> {
    // Checked by Node: digits, and not together with chunks.
    const announced = Number(this.headers['content-length'] ?? Number.NaN);
    if (announced > bytesMax) return Promise.reject(tooLarge(bytesMax));
    if (this.#request.destroyed) return Promise.reject(cutOff());
    if (this.#isAwaited) this.#response.writeContinue();
    this.#isAwaited = false;
    const { unfinishedBodies } = this.#bounds;
    return new Promise((resolve, reject) => {
      let chunks: Buffer[] = [];
      let bytes = 0;
      let isOver = false;
      const end = (): void => {
        isOver = true;
        chunks = [];
        unfinishedBodies.release(this);
      };
      this.#failBody = (error) => {
        if (isOver) return;
        end();
        reject(error);
      };
      this.#request.on('data', (chunk: Buffer) => {
        // What is not wanted any more is read all the same, or the client would not get to the answer.
        if (isOver) return;
        bytes += chunk.length;
        if (bytes > bytesMax) return this.#failBody(tooLarge(bytesMax));
        chunks.push(chunk);
        if (bytes !== announced) unfinishedBodies.hold(this, chunk.length);
      });
      this.#request.once('end', () => {
        if (isOver) return;
        resolve(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks));
        end();
      });
      this.#request.once('close', () => {
        // Every request closes in the end, and an error costs as much as the rest of a small one.
        if (!isOver) this.#failBody(cutOff());
      });
    });
  }

  /** Others need the memory that its body takes. */
  refuseBody(): void {
    this.#failBody(definite('BUSY', 'this node is taking too many large bodies at a time; try again'));
  }

  send({ status, headers, body }: HttpAnswer): void {
    const response = this.#response;
    if (response.destroyed) return;
    const fields: string[] = [];
    for (const name in headers) fields.push(name, headers[name]!);
    // A client that was not told to send its body may do so or not: what follows on the connection could be either.
    if (this.#isAwaited) fields.push('Connection', 'close');
    if (!(body instanceof Uint8Array)) {
      response.writeHead(status, fields);
      // Nobody would read what is made.
      if (this.method === 'HEAD') response.end();
      else void this.#pour(body);
      return;
    }
    if (status !== NO_CONTENT && status !== NOT_MODIFIED) fields.push('Content-Length', String(body.length));
    response.writeHead(status, fields);
    // As text of one byte a character it leaves in one piece with the head, which costs the system less than two.
    if (body.length <= SMALL_BYTES) response.end(latin1(body), 'latin1');
    else response.end(body);
    const unread = response.writableLength;
    if (unread > 0) this.#bounds.unreadAnswers.hold(this, unread);
  }

  /** Drops the connection. */
  destroy(): void {
    this.#response.destroy();
  }

  /** Sends chunks as fast as they are read. */
  async #pour(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const response = this.#response;
    try {
      for await (const chunk of chunks) {
        if (response.destroyed) return;
        if (chunk.length === 0 || response.write(chunk)) continue;
        this.#bounds.unreadAnswers.hold(this, response.writableLength);
        await drained(response);
        this.#bounds.unreadAnswers.release(this);
      }
      response.end();
    } catch {
      // The client sees that it is cut. Whoever makes the chunks has said why, if it can.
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

function cutOff(): KvError {
  return definite('CONNECTION_LOST', 'the client went away before all of the body had come');
}

function tooLarge(bytesMax: number): KvError {
  return definite('TOO_LARGE', `the body has more than ${bytesMax} bytes`);
}
