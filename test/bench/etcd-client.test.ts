/** The benchmark's gRPC and etcd clients, against Node's own HTTP/2 server. */
import { once } from 'node:events';
import {
  createServer,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { Payload } from '../../bench/load/payload.ts';
import { type Kind, READ, WRITE, WRITE_2 } from '../../bench/load/workload.ts';
import { EtcdClient } from '../../bench/protocols/etcd-client.ts';
import { EtcdConnection } from '../../bench/protocols/etcd-connection.ts';
import {
  PUT,
  putRequest,
  RANGE,
  rangeRequest,
  rangeValue,
  roleOf,
} from '../../bench/protocols/etcd-messages.ts';
import { GrpcConnection, type GrpcOutcome } from '../../bench/protocols/grpc-connection.ts';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Network } from '../../src/ports/network.ts';
import { Flusher } from '../../src/wire/outbox.ts';

const clock = new SystemClock();
const settings = { clock, network: new TcpNetwork(), flusher: new Flusher(clock) };
/** Long enough that a slow host cannot reach it. */
const NO_TIMEOUT_MS = 600_000;

const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');
const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
/** A length-delimited field of less than 128 bytes. */
const field = (number: number, bytes: Uint8Array) => Buffer.from([(number << 3) | 2, bytes.length, ...bytes]);
const HEADER = field(1, hex('18 07')); // Revision 7.
const found = (value: Uint8Array) => Buffer.concat([HEADER, field(2, field(5, value))]);

type Handler = (stream: ServerHttp2Stream, request: Buffer, headers: IncomingHttpHeaders) => void;

async function startServer(t: Test, handler: Handler): Promise<string> {
  const server = createServer();
  const sessions: Http2Session[] = [];
  server.on('session', (session) => sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    const chunks: Buffer[] = [];
    stream.on('error', () => {});
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('end', () => handler(stream, Buffer.concat(chunks).subarray(5), headers));
  });
  t.teardown(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function respond(stream: ServerHttp2Stream, message: Uint8Array, length = message.length): void {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(Buffer.concat([prefix, message]));
}

function respondUnavailable(stream: ServerHttp2Stream): void {
  stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '14' }, { endStream: true });
}

async function openGrpc(t: Test, handler: Handler, network: Network = settings.network) {
  const connection = new GrpcConnection(await startServer(t, handler), { ...settings, network });
  t.teardown(() => connection.close());
  await connection.open();
  return (method: string, request: Uint8Array) =>
    new Promise<GrpcOutcome>((resolve) => connection.call(method, request, resolve));
}

t.test('requests are encoded as Protocol Buffers, and a range is not marked serializable', async (t) => {
  t.equal(hexOf(rangeRequest(hex('6b'))), '0a016b');
  t.equal(hexOf(putRequest(hex('6b'), new Uint8Array(300))), `0a016b12ac02${'00'.repeat(300)}`);
});

t.test('a range response gives its value, and null if it has none or is truncated', async (t) => {
  t.equal(hexOf(rangeValue(found(hex('abcd')))!), 'abcd');
  t.equal(rangeValue(Buffer.concat([HEADER, field(2, field(1, hex('6b')))]))?.length, 0);
  t.equal(rangeValue(HEADER), null);
  t.equal(rangeValue(found(hex('abcd')).subarray(0, -1)), null);
});

t.test('member ids are compared with all 64 bits', async (t) => {
  const status = (leader: string) => Buffer.concat([field(1, hex('10 81ffffffffffffffff01')), hex(leader)]);
  t.equal(roleOf(status('20 81ffffffffffffffff01')), 'leader');
  t.equal(roleOf(status('20 82ffffffffffffffff01')), 'follower');
  t.equal(roleOf(status('')), 'leaderless');
});

t.test('headers reach the server when methods alternate and responses arrive byte by byte', async (t) => {
  const byteByByte: Network = {
    listen: () => Promise.reject(new Error('unused')),
    connect(address, handler, onConnect) {
      const onData = (bytes: Uint8Array) => {
        for (let at = 0; at < bytes.length; at++) handler.onData(bytes.subarray(at, at + 1));
        bytes.fill(0);
      };
      settings.network.connect(
        address,
        { onData, onDrain() {}, onClose: () => handler.onClose() },
        onConnect,
      );
    },
  };
  const echoHeaders: Handler = (stream, _request, headers) =>
    respond(
      stream,
      Buffer.from([':method', ':path', 'content-type', 'te'].map((name) => headers[name]).join(' ')),
    );
  const call = await openGrpc(t, echoHeaders, byteByByte);
  for (const method of [RANGE, RANGE, PUT, RANGE, PUT])
    t.equal(`${Buffer.from(await call(method, hex('00')))}`, `POST ${method} application/grpc trailers`);
});

t.test('calls keep flowing after both flow-control windows are used up', async (t) => {
  const call = await openGrpc(t, (stream, request) => respond(stream, request));
  let echoed = 0;
  // 19 MB in each direction, in batches larger than the initial send window.
  for (let batch = 0; batch < 60; batch++) {
    const requests = Array.from({ length: 20 }, (_, i) => Buffer.alloc(16_000, batch + i));
    const responses = await Promise.all(requests.map((request) => call(PUT, request)));
    echoed += responses.filter((response, i) => requests[i]!.equals(Buffer.from(response))).length;
  }
  t.equal(echoed, 1200);
});

t.test('pings are acknowledged', async (t) => {
  const call = await openGrpc(t, (stream) =>
    stream.session!.ping((error) => error ?? respond(stream, hex('01'))),
  );
  t.equal(hexOf(Buffer.from(await call(PUT, hex('00')))), '01');
});

t.test('only a correct response counts as an operation', async (t) => {
  const payload = new Payload(8, 1);
  const cases: [kind: Kind, handler: Handler, expected: string][] = [
    [READ, (stream) => respond(stream, found(payload.value(3))), 'ok'],
    [READ, (stream) => respond(stream, found(payload.value(4))), 'WRONG_VALUE'],
    [READ, (stream) => respond(stream, found(hex('00'))), 'WRONG_SIZE'],
    [READ, (stream) => respond(stream, HEADER), 'ABSENT'],
    [WRITE, (stream) => respond(stream, HEADER), 'ok'],
    [WRITE, (stream) => respond(stream, hex('')), 'PROTOCOL'],
    [WRITE, (stream) => respond(stream, HEADER, 99), 'GRPC_ERROR'],
    [WRITE, respondUnavailable, 'GRPC_ERROR'],
    [WRITE, (stream) => stream.close(8), 'GRPC_ERROR'],
    [WRITE_2, (stream) => respond(stream, Buffer.concat([HEADER, hex('10 01')])), 'ok'],
    [WRITE_2, (stream) => respond(stream, HEADER), 'PROTOCOL'],
    [WRITE, (stream) => stream.session!.destroy(), 'CONNECTION_LOST'],
  ];
  for (const [kind, handler, expected] of cases) {
    const connection = new EtcdConnection(await startServer(t, handler), {
      ...settings,
      payload,
      pipeline: 1,
    });
    await connection.open();
    const outcome = new Promise((resolve) => {
      connection.owner = { onSuccess: () => resolve('ok'), onFailure: (_from, _key, code) => resolve(code) };
    });
    connection.send(kind, 3, 0);
    t.equal(connection.canSend, false);
    t.equal(await outcome, expected);
    connection.close();
  }
});

t.test('the client retries a read on another member, but does not resend a write', async (t) => {
  let writes = 0;
  const failing = await startServer(t, respondUnavailable);
  const working = await startServer(t, (stream, _request, headers) => {
    if (headers[':path'] === PUT) writes++;
    respond(stream, found(hex('ab')));
  });
  const client = await EtcdClient.connect([failing, working], NO_TIMEOUT_MS, settings);
  t.teardown(() => client.close());
  t.equal(hexOf((await client.getBuffer(hex('6b')))!), 'ab');
  await t.rejects(client.set(hex('6b'), hex('ab')), { code: 'INTERNAL', definite: false });
  t.equal(writes, 0);
});

t.test('the client avoids a member whose connection closed', async (t) => {
  const dying = await startServer(t, (stream) => stream.session!.destroy());
  const working = await startServer(t, (stream) => respond(stream, HEADER));
  const client = await EtcdClient.connect([dying, working], NO_TIMEOUT_MS, settings);
  t.teardown(() => client.close());
  await t.rejects(client.set(hex('6b'), hex('ab')), { code: 'CONNECTION_LOST', definite: false });
  for (let i = 0; i < 3; i++) await t.resolves(client.set(hex('6b'), hex('ab')));
});

t.test('a request without a response times out', async (t) => {
  const client = await EtcdClient.connect([await startServer(t, () => {})], 10, settings);
  t.teardown(() => client.close());
  await t.rejects(client.getBuffer(hex('6b')), { code: 'TIMEOUT' });
});
