/** HTTP as it comes over real sockets, also from clients that break its rules: what reaches a handler, and what they are told. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import type { KvError } from '../../src/base/errors.ts';
import { type HttpLimits, listenHttp } from '../../src/os/node-http.ts';
import type { HttpHandler, HttpRequest, HttpResponse } from '../../src/ports/http.ts';
import type { Listener } from '../../src/ports/network.ts';
import { meetAcceptErrors } from '../support/accept-errors.ts';
import { HOST } from './ports.ts';
import { until } from './program.ts';

const BODY_BYTES_MAX = 1_000_000;

/** Answers with what has come; its requests end when they are told to. */
class Echo implements HttpHandler {
  /** Connections that are taken. */
  connectionsMax = Number.POSITIVE_INFINITY;
  connections = 0;
  readonly seen: string[] = [];
  readonly refused: string[] = [];
  /** The requests whose client has closed its side before the response. */
  readonly left: string[] = [];
  /** Called before the answer to a request whose path is `/held`. */
  held: Promise<void> = Promise.resolve();
  chunks = 0;
  /** Endless answers that have ended. */
  ends = 0;

  onConnection(): (() => void) | undefined {
    if (this.connections >= this.connectionsMax) return undefined;
    this.connections++;
    return () => {
      this.connections--;
    };
  }

  async onRequest(request: HttpRequest): Promise<HttpResponse> {
    this.seen.push(`${request.method} ${request.target}`);
    request.client.onLeft(() => this.left.push(request.target));
    if (request.target === '/held') await this.held;
    if (request.target === '/unread') return answer(404, 'none');
    if (request.target === '/endless') return { ...answer(200, ''), body: this.#endless() };
    try {
      const body = await request.readBody(BODY_BYTES_MAX);
      return answer(200, body.length > 100 ? `${body.length} bytes` : Buffer.from(body).toString());
    } catch (error) {
      const { code } = error as KvError;
      this.refused.push(code);
      return answer(413, code);
    }
  }

  onMalformed(status: number, reason: string): HttpResponse {
    return answer(status, reason);
  }

  async *#endless(): AsyncGenerator<Uint8Array> {
    const chunk = new Uint8Array(64 * 1024);
    try {
      for (;;) {
        this.chunks++;
        yield chunk;
        await new Promise((resolve) => setImmediate(resolve));
      }
    } finally {
      this.ends++;
    }
  }
}

function answer(status: number, text: string): HttpResponse {
  return { status, headers: { 'Content-Type': 'text/plain' }, body: Buffer.from(text) };
}

async function serve(
  t: Test,
  limits?: Partial<HttpLimits>,
): Promise<{ echo: Echo; listener: Listener; port: number }> {
  const echo = new Echo();
  const listener = await listenHttp(`${HOST}:0`, echo, limits);
  t.teardown(() => listener.close());
  return { echo, listener, port: Number(listener.address.split(':')[1]) };
}

/** A connection, and what has come on it. */
class RawClient {
  received = '';
  isClosed = false;
  readonly #socket: Socket;

  constructor(t: Test, port: number) {
    this.#socket = connect({ port, host: HOST, allowHalfOpen: true });
    this.#socket.once('end', () => this.#socket.end());
    this.#socket.on('data', (bytes) => {
      this.received += bytes.toString('latin1');
    });
    this.#socket.on('close', () => {
      this.isClosed = true;
    });
    this.#socket.on('error', () => {});
    t.teardown(() => this.#socket.destroy());
  }

  send(text: string): void {
    this.#socket.write(Buffer.from(text, 'latin1'));
  }

  end(): void {
    this.#socket.end();
  }

  /** Bytes that the system has not taken yet. */
  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  pause(): void {
    this.#socket.pause();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  async gets(pattern: RegExp): Promise<void> {
    await until(`an answer like ${pattern}`, () => pattern.test(this.received)).catch((error) => {
      throw new Error(`${error}; got ${JSON.stringify(this.received)}`);
    });
  }

  async closed(): Promise<void> {
    await until('the connection has ended', () => this.isClosed);
  }
}

t.test('a malformed request gets an error, and reaches no handler', async (t) => {
  const { echo, port } = await serve(t);
  const cases: [bytes: string, status: number, reason: RegExp][] = [
    ['HELLO\r\n\r\n', 400, /malformed HTTP request/],
    ['GET / HTTP/1.1\r\n\r\n', 400, /no Host header/],
    ['GET /\xff HTTP/1.1\r\nHost: x\r\n\r\n', 400, /must be escaped/],
    ['GET / HTTP/1.1\r\nHost x\r\n\r\n', 400, /malformed HTTP request/],
    ['PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: ten\r\n\r\n', 400, /malformed HTTP request/],
    ['PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n', 400, /./],
    ['PUT / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nnope\r\n', 400, /chunk/],
    [`GET / HTTP/1.1\r\nHost: x\r\nX: ${'x'.repeat(40_000)}\r\n\r\n`, 431, /32768 bytes/],
    ['PUT / HTTP/1.1\r\nHost: x\r\nExpect: miracles\r\n\r\n', 417, /100-continue/],
  ];
  for (const [bytes, status, reason] of cases) {
    const client = new RawClient(t, port);
    client.send(bytes);
    await client.gets(new RegExp(`^HTTP/1.1 ${status} [\\s\\S]*\r\n\r\n.*${reason.source}`));
  }
  t.strictSame(
    echo.seen.filter((line) => !line.startsWith('PUT')),
    [],
  );
  t.strictSame(echo.refused, ['CONNECTION_LOST'], 'a body that breaks off is no body');
});

t.test('requests of one connection are run in turn, also when all come at once', async (t) => {
  const { echo, port } = await serve(t);
  let release = (): void => {};
  echo.held = new Promise((resolve) => {
    release = resolve;
  });
  const client = new RawClient(t, port);
  const put = (path: string) => `PUT ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhi`;
  client.send(['/held', '/b', '/c'].map(put).join(''));
  await until('the first one runs', () => echo.seen.length === 1);
  const other = new RawClient(t, port);
  other.send('GET /other HTTP/1.1\r\nHost: x\r\n\r\n');
  await other.gets(/200 OK/);
  t.strictSame(echo.seen, ['PUT /held', 'GET /other']);
  release();
  await client.gets(/200 OK[\s\S]*200 OK[\s\S]*200 OK/);
  t.strictSame(echo.seen, ['PUT /held', 'GET /other', 'PUT /b', 'PUT /c']);
});

t.test('a long pipeline is not read ahead without bound, and is answered in full', async (t) => {
  const { echo, port } = await serve(t);
  let release = (): void => {};
  echo.held = new Promise((resolve) => {
    release = resolve;
  });
  const client = new RawClient(t, port);
  // 48 MB is more than the system buffers.
  const [count, padding] = [3000, 'x'.repeat(16_000)];
  client.send(`GET /held HTTP/1.1\r\nHost: a\r\nPadding: ${padding}\r\n\r\n`.repeat(count));
  client.end();
  await until('the first request has arrived', () => echo.seen.length > 0);
  await delay(1500);
  t.ok(client.unsentBytes > 0);
  release();
  await client.closed();
  t.equal(client.received.split('HTTP/1.1 200').length - 1, count);
});

t.test('100 Continue is sent only if the handler wants the body', async (t) => {
  const { echo, port } = await serve(t);
  const head = (path: string, bytes: number) =>
    `PUT ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${bytes}\r\nExpect: 100-continue\r\n\r\n`;
  const client = new RawClient(t, port);
  client.send(head('/a', 2));
  await client.gets(/^HTTP\/1.1 100 Continue\r\n\r\n$/);
  client.send('hi');
  await client.gets(/200 OK[\s\S]*\r\n\r\nhi$/);
  for (const [path, bytes] of [
    ['/a', BODY_BYTES_MAX + 1],
    ['/unread', 1],
  ] as const) {
    const refused = new RawClient(t, port);
    refused.send(head(path, bytes));
    await refused.gets(/^HTTP\/1.1 4\d\d [\s\S]*Connection: close/);
    await refused.closed();
  }
  t.strictSame(echo.refused, ['TOO_LARGE']);
});

t.test('a body without a length is cut off at the limit, and the client gets to the answer', async (t) => {
  const { echo, port } = await serve(t);
  const chunk = new Uint8Array(100_000);
  const stream = (count: number) =>
    new ReadableStream({
      pull(controller) {
        if (count-- > 0) controller.enqueue(chunk);
        else controller.close();
      },
    });
  const put = async (chunks: number) => {
    const init = { method: 'PUT', body: stream(chunks), duplex: 'half' } as RequestInit;
    const response = await fetch(`http://${HOST}:${port}/a`, init);
    return [response.status, await response.text()];
  };
  t.strictSame(await put(10), [200, '1000000 bytes']);
  t.strictSame(await put(30), [413, 'TOO_LARGE']);
  t.strictSame(echo.refused, ['TOO_LARGE']);
});

t.test('a connection closes only after the body of a rejected request has been sent', async (t) => {
  const { port } = await serve(t);
  // More than the socket buffers hold.
  const body = new Uint8Array(32 * 1024 * 1024);
  for (const [path, status] of [
    ['/a', 413],
    ['/unread', 404],
  ] as const) {
    const socket = connect(port, HOST);
    t.teardown(() => socket.destroy());
    socket.write(`PUT ${path} HTTP/1.0\r\nContent-Length: ${body.length}\r\n\r\n`);
    t.matchStrict(String(await once(socket, 'data')), new RegExp(`^HTTP/1.1 ${status} `));
    const closed = once(socket.resume(), 'close');
    const error = await new Promise((resolve) => socket.write(body, resolve));
    t.strictSame([error ?? null, await closed], [null, [false]], path);
  }
});

t.test('an endless response follows backpressure, and ends when its reader leaves', async (t) => {
  const { echo, port } = await serve(t);
  const client = new RawClient(t, port);
  client.send('GET /endless HTTP/1.1\r\nHost: x\r\n\r\n');
  await client.gets(/200 OK/);
  client.pause();
  // Nothing else can tell that no more is made: it has stalled for many turns of the event loop.
  await until('it waits for its reader', async () => {
    const before = echo.chunks;
    for (let i = 0; i < 50; i++) await new Promise((resolve) => setImmediate(resolve));
    return echo.chunks === before;
  });
  const made = echo.chunks;
  t.ok(made < 1000, `${made} chunks`);
  client.destroy();
  await until('nothing more is made', () => echo.ends === 1);
  const head = new RawClient(t, port);
  head.send('HEAD /endless HTTP/1.1\r\nHost: x\r\n\r\nHEAD /a HTTP/1.1\r\nHost: x\r\n\r\n');
  await head.gets(/200 OK[\s\S]*200 OK/);
  t.equal(echo.ends, 1, 'HEAD generates no body');
});

t.test('slow clients time out', async (t) => {
  const { echo, port } = await serve(t, {
    headersTimeoutMs: 200,
    requestTimeoutMs: 400,
    keepAliveTimeoutMs: 100,
    inactivityTimeoutMs: 1000,
    checkIntervalMs: 50,
  });
  const cases: [what: string, bytes: string, answer: RegExp][] = [
    [
      'half a head',
      'GET / HTTP/1.1\r\nHost: x\r\n',
      /^HTTP\/1.1 408 [\s\S]*timed out waiting for the rest of the request/,
    ],
    ['half a body', 'PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf', /^HTTP\/1.1 408 /],
    ['one request, and no more', 'GET / HTTP/1.1\r\nHost: x\r\n\r\n', /^HTTP\/1.1 200 /],
    ['nothing', '', /^/],
  ];
  for (const [what, bytes, expected] of cases) {
    const client = new RawClient(t, port);
    client.send(bytes);
    await client.closed();
    t.matchStrict(client.received, expected, what);
  }
  t.strictSame(echo.refused, ['CONNECTION_LOST'], 'half a body is none');
  const reader = new RawClient(t, port);
  reader.send('GET /endless HTTP/1.1\r\nHost: x\r\n\r\n');
  await reader.gets(/200 OK/);
  reader.pause();
  await until('the client that does not read is dropped', () => echo.ends === 1);
  await until('nothing is left of them', () => echo.connections === 0);
});

t.test('a request that waits for the node outlasts the limits on its client', async (t) => {
  const { echo, port } = await serve(t, {
    headersTimeoutMs: 200,
    requestTimeoutMs: 300,
    inactivityTimeoutMs: 400,
    checkIntervalMs: 50,
  });
  const held = Promise.withResolvers<void>();
  echo.held = held.promise;
  const put = (path: string) =>
    `PUT ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${BODY_BYTES_MAX}\r\n\r\n${'x'.repeat(BODY_BYTES_MAX)}`;
  const get = 'GET /held HTTP/1.1\r\nHost: x\r\n\r\n';
  const [plain, unread, pipelined] = [get, put('/held'), get + put('/next')].map((bytes) => {
    const client = new RawClient(t, port);
    client.send(bytes);
    return client;
  });
  await until('they wait', () => echo.seen.length === 3);
  // Two silent connections in a row show that the limits have passed.
  for (let i = 0; i < 2; i++) await new RawClient(t, port).closed();
  held.resolve();
  await plain!.gets(/^HTTP\/1.1 200 /);
  await unread!.gets(/^HTTP\/1.1 200 .*1000000 bytes$/s);
  await pipelined!.gets(/^HTTP\/1.1 200 .*HTTP\/1.1 200 .*1000000 bytes$/s);
});

t.test('connections over the limit are refused, and the others continue', async (t) => {
  const { echo, port } = await serve(t);
  echo.connectionsMax = 2;
  const clients = [1, 2].map(() => new RawClient(t, port));
  await until('they are connected', () => echo.connections === 2);
  await new RawClient(t, port).closed();
  for (const client of clients) {
    client.send('GET /a HTTP/1.1\r\nHost: x\r\n\r\n');
    await client.gets(/200 OK/);
  }
  clients[0]!.destroy();
  await until('there is room again', () => echo.connections === 1);
  const next = new RawClient(t, port);
  next.send('GET /a HTTP/1.1\r\nHost: x\r\n\r\n');
  await next.gets(/200 OK/);
});

t.test('closing the server closes its connections', async (t) => {
  const echo = new Echo();
  const listener = await listenHttp(`${HOST}:0`, echo);
  const port = Number(listener.address.split(':')[1]);
  await t.rejects(listenHttp(listener.address, echo), {
    code: 'CONNECT_FAILED',
    message: /is taken by another/,
  });
  const idle = connect(port, HOST);
  await once(idle, 'connect');
  const client = new RawClient(t, port);
  client.send('GET /a HTTP/1.1\r\nHost: x\r\n\r\n');
  await client.gets(/200 OK/);
  await listener.close();
  await client.closed();
  idle.destroy();
});

t.test('a request in flight at shutdown gets its response', async (t) => {
  const { port, listener } = await serve(t);
  const client = new RawClient(t, port);
  client.send('GET /first HTTP/1.1\r\nHost: x\r\n\r\n');
  await client.gets(/200 OK/);
  const closing = listener.close();
  client.send('GET /second HTTP/1.1\r\nHost: x\r\n\r\n');
  await client.gets(/200 OK[\s\S]*200 OK/);
  await closing;
  await client.closed();
});

t.test('a half-closed client gets its responses, and then the close', async (t) => {
  const { echo, port } = await serve(t);
  let goOn = (): void => {};
  echo.held = new Promise((resolve) => {
    goOn = resolve;
  });
  const client = new RawClient(t, port);
  client.send('GET /held HTTP/1.1\r\nHost: x\r\n\r\n');
  client.send('PUT /next HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nnext');
  client.end();
  await until('the first request is there', () => echo.seen.length > 0);
  await until('it learns of the half-close', () => echo.left.length > 0);
  goOn();
  await client.closed();
  t.matchStrict(client.received, /^HTTP\/1.1 200 .*HTTP\/1.1 200 .*next$/s);
  t.strictSame(echo.left, ['/held', '/next']);
});

t.test('the server survives accept errors', async (t) => {
  await meetAcceptErrors(t, () => serve(t));
});

t.test('a response that cannot be sent is reported, and drops its connection', async (t) => {
  const reported: string[] = [];
  const handler = Object.assign(new Echo(), {
    onRequest: async () => ({ ...answer(200, ''), headers: { Location: 'two\nlines' } }),
    onUnsendable: ({ target }: HttpRequest) => void reported.push(target),
  });
  const listener = await listenHttp(`${HOST}:0`, handler);
  t.teardown(() => listener.close());
  await t.rejects(fetch(`http://${listener.address}/bad`));
  t.strictSame(reported, ['/bad']);
});
