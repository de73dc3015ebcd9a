/** TLS on real sockets: which callers are accepted, the limits on handshakes, and backpressure. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import t, { type Test } from 'tap';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { until } from '../process/program.ts';
import { EXPIRED, newAuthority } from '../support/tls.ts';
import { dial, End, listenOn, openFiles } from './tls-rig.ts';

const [issue, issueOther] = [await newAuthority(), await newAuthority()];
const pem = await issue();
const { ca } = pem;

async function pair(t: Test) {
  const { network } = await openFiles(t, pem);
  const server = await listenOn(t, network);
  return [await dial(t, network, server.address), await server.next()] as const;
}

function plainSocket(t: Test, port: number): Socket {
  const socket = connect({ host: '127.0.0.1', port }).on('error', () => {});
  t.teardown(() => socket.destroy());
  return socket.resume();
}

/** Answers the first bytes of each connection with `reply` and closes it. Collects the first byte of each. */
async function plainServer(t: Test, reply: string) {
  const firstBytes: number[] = [];
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('data', (bytes: Buffer) => {
        firstBytes.push(bytes[0]!);
        socket.end(reply);
      }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  return { address: `127.0.0.1:${(server.address() as { port: number }).port}`, firstBytes };
}

t.test('both ends share a channel binding that no other connection has', async (t) => {
  const [[near, far], [other]] = [await pair(t), await pair(t)];
  t.equal(near.connection.channelBinding?.length, 32);
  t.strictSame(near.connection.channelBinding, far.connection.channelBinding);
  t.strictNotSame(near.connection.channelBinding, other.connection.channelBinding);
});

t.test(
  'a bad certificate fails the dial with its cause, and --tls-optional does not fall back',
  async (t) => {
    const { network } = await openFiles(t, pem, { isOptional: true });
    const cases = [
      [await issueOther(), /is not signed by a trusted authority/],
      [await issue({ hosts: ['n1.example'] }), /is for DNS:n1.example, not for 127.0.0.1/],
      [await issue({ validity: EXPIRED }), /has expired/],
      [await issue({ usages: ['clientAuth'] }), /must allow serverAuth/],
    ] as const;
    for (const [served, cause] of cases) {
      const server = await listenOn(t, (await openFiles(t, served, { isOptional: true })).network);
      t.matchStrict((await dial(t, network, server.address)).closed, cause);
    }
  },
);

t.test('servername replaces the host that is verified', async (t) => {
  const server = await listenOn(t, (await openFiles(t, await issue({ hosts: ['n1.example'] }))).network);
  const network = new TcpNetwork({ tls: { ca: Buffer.from(ca), servername: 'n1.example' } });
  t.equal((await dial(t, network, server.address)).closed, undefined);
});

t.test('only --tls-optional falls back, and only if the peer answers without TLS', async (t) => {
  const older = await plainServer(t, '-ERR this port accepts only the Quoral and Redis protocols\r\n');
  const strict = await dial(t, (await openFiles(t, pem)).network, older.address);
  t.matchStrict(strict.closed, /does not use TLS/);
  const { network } = await openFiles(t, pem, { isOptional: true });
  const near = await dial(t, network, older.address);
  near.connection.write(Uint8Array.of(0));
  await until('the reply has come', () => near.closed);
  t.strictSame([older.firstBytes, near.connection.channelBinding], [[22, 22, 0], undefined]);
  const closing = await plainServer(t, '');
  t.matchStrict((await dial(t, network, closing.address)).closed, /the TLS handshake with .* failed/);
});

t.test('the timeout of a dial covers its handshake', async (t) => {
  const silent = await listenOn(t, new TcpNetwork());
  const end = new End();
  new TcpNetwork({ tls: { ca } }).connect(silent.address, end, () => t.fail('it is open'), {
    timeoutMs: 200,
  });
  t.matchStrict(await until('it has failed', () => end.closed), /timed out after 200 ms/);
});

t.test('the certificate of a caller decides whether it may be a client or a peer', async (t) => {
  const cases = [
    ['a node', pem, undefined, true],
    ['none', {}, /none was presented/, false],
    ['another authority', await issueOther(), /not signed by a trusted authority/, false],
    ['expired', await issue({ validity: EXPIRED }), /has expired/, false],
    ['a client only', await issue({ usages: ['clientAuth'] }), /does not allow serverAuth/, true],
  ] as const;
  for (const clientAuth of [false, true]) {
    const server = await listenOn(t, (await openFiles(t, pem, { clientAuth })).network);
    for (const [name, own, cause, isVerified] of cases) {
      const near = await dial(t, new TcpNetwork({ tls: { ...own, ca } }), server.address);
      const far = await server.next();
      const { refusal, peerRefusal } = far.connection;
      if (cause === undefined) t.equal(peerRefusal, undefined, name);
      else t.matchStrict(peerRefusal?.message, cause, name);
      t.equal(refusal?.code, clientAuth && !isVerified ? 'AUTH_REQUIRED' : undefined, name);
      near.connection.write(Buffer.from('hello'));
      await until('data arrives', () => far.text === 'hello');
    }
  }
});

t.test('the HTTP port does not ask for a certificate unless it requires one', async (t) => {
  for (const clientAuth of [false, true]) {
    const { httpAcceptor } = (await openFiles(t, pem, { clientAuth })).files;
    let accepted: TLSSocket | undefined;
    const server = createServer((raw) =>
      httpAcceptor.accept(raw, ({ socket }) => {
        accepted = socket as TLSSocket;
      }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await dial(t, new TcpNetwork({ tls: pem }), `127.0.0.1:${(server.address() as { port: number }).port}`);
    const socket = await until('it is accepted', () => accepted);
    t.equal(socket.getPeerX509Certificate() !== undefined, clientAuth);
    socket.destroy();
    server.close();
  }
});

t.test('no session resumes, and versions before TLS 1.2 are refused', async (t) => {
  const { port } = await listenOn(t, (await openFiles(t, pem)).network);
  const open = (options: ConnectionOptions) => {
    const socket = connectTls({ host: '127.0.0.1', port, ...pem, ...options }).resume();
    t.teardown(() => socket.destroy());
    return socket;
  };
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const first = open({ maxVersion });
    const offered = once(first, 'session');
    await once(first, 'secureConnect');
    // TLS 1.3 offers its session after the handshake.
    const session = maxVersion === 'TLSv1.2' ? first.getSession() : (await offered)[0];
    const second = open({ maxVersion, session });
    await once(second, 'secureConnect');
    t.strictSame([second.getProtocol(), second.isSessionReused()], [maxVersion, false]);
  }
  const old = open({ minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' });
  await t.rejects(once(old, 'secureConnect'), /protocol version/);
});

t.test('a silent connection and an unfinished handshake are dropped at the deadline', async (t) => {
  const server = await listenOn(t, (await openFiles(t, pem, { handshakeMs: 50 })).network);
  const sockets = [plainSocket(t, server.port), plainSocket(t, server.port)];
  sockets[1]!.write(Uint8Array.of(22, 3, 1));
  await until('both are closed', () => sockets.every(({ destroyed }) => destroyed));
  t.equal(server.accepted.length, 0);
});

t.test('with --tls-optional, a silent connection becomes a plaintext one', async (t) => {
  const { network, files } = await openFiles(t, pem, { handshakeMs: 50, isOptional: true });
  const server = await listenOn(t, network);
  const socket = plainSocket(t, server.port);
  const far = await server.next();
  t.strictSame([far.connection.refusal, files.status().plaintextConnections], [undefined, 1]);
  socket.end('late');
  await until('it has closed', () => far.closed);
  t.strictSame([far.text, files.status().plaintextConnections], ['late', 0]);
});

t.test('above the bound the oldest handshakes are dropped, and a client still connects', async (t) => {
  const { network } = await openFiles(t, pem, { handshakesMax: 3, handshakeMs: 600_000 });
  const server = await listenOn(t, network);
  const sockets: Socket[] = [];
  while (sockets.length < 5) {
    sockets.push(plainSocket(t, server.port));
    await once(sockets.at(-1)!, 'connect');
  }
  t.equal((await dial(t, network, server.address)).closed, undefined);
  await until('the third is closed', () => sockets[2]!.destroyed);
  t.strictSame(
    sockets.map(({ destroyed }) => destroyed),
    [true, true, true, false, false],
  );
});

t.test('small writes are taken, so the caller may reuse its array and waits for no drain', async (t) => {
  const [near, far] = await pair(t);
  const bytes = new Uint8Array(1);
  for (const letter of 'abc') {
    bytes[0] = letter.charCodeAt(0);
    t.strictSame([near.connection.write(bytes), near.connection.bufferedBytes], [true, 0]);
  }
  await until('all have arrived', () => far.byteCount === 3);
  t.equal(far.text, 'abc');
});

t.test('a paused end gets nothing and holds up the writer, in both directions', async (t) => {
  const [near, far] = await pair(t);
  const bytes = randomBytes(32 * 1024 * 1024);
  for (const [writer, reader] of [
    [near, far],
    [far, near],
  ] as const) {
    let isPaused = false;
    let readsWhilePaused = 0;
    let pauseAt = 1;
    const keep = reader.onData.bind(reader);
    reader.onData = (chunk) => {
      if (isPaused) readsWhilePaused++;
      keep(chunk);
      if (reader.byteCount < pauseAt) return;
      isPaused = true;
      reader.connection.pause();
    };
    const readUpTo = async (byteCount: number): Promise<void> => {
      [pauseAt, isPaused] = [byteCount, false];
      reader.connection.resume();
      await until('the reader has paused', () => isPaused);
      await delay(20);
    };
    t.equal(writer.connection.write(bytes), false);
    await readUpTo(1);
    const mark = writer.connection.unsentMark!;
    await readUpTo(bytes.length / 4);
    t.strictSame([writer.connection.bufferedBytes, writer.drains], [bytes.length, 0]);
    t.ok(writer.connection.unsentMark! < mark, 'progress shows within one large write');
    await readUpTo(bytes.length);
    await until('the writer has drained', () => writer.drains === 1);
    t.strictSame([readsWhilePaused, writer.connection.bufferedBytes], [0, 0]);
    t.ok(Buffer.concat(reader.chunks).equals(bytes));
  }
});

t.test('small writes to a reader that has stopped are no longer taken, and a drain follows', async (t) => {
  const [near, far] = await pair(t);
  near.connection.pause();
  let sent = 1000;
  for (; far.connection.write(new Uint8Array(1000)); sent += 1000)
    if (sent % 10_000 === 0) await new Promise(setImmediate);
  t.ok(far.connection.bufferedBytes > 0);
  far.drains = 0;
  near.connection.resume();
  await until('all has arrived', () => near.byteCount === sent && far.drains > 0);
});

t.test('a paused connection reports a half-close only after it is resumed, as without TLS', async (t) => {
  const [near, far] = await pair(t);
  const events: string[] = [];
  Object.assign(far, {
    onData: () => {
      events.push('data');
      far.connection.pause();
    },
    onEnd: () => events.push('end'),
  });
  near.connection.write(Buffer.from('last request'));
  near.connection.end();
  await until('the data has arrived', () => events.length > 0);
  await delay(200);
  far.connection.resume();
  // A gateway resumes first, and then handles the input that it has held back.
  events.push('resumed');
  await until('the end has arrived', () => events.includes('end'));
  t.strictSame(events, ['data', 'resumed', 'end']);
});

t.test('shared bytes are encrypted in slices, and keep their place among other writes', async (t) => {
  const [near, far] = await pair(t);
  const [shared, text] = [randomBytes(16 * 1024 * 1024 + 1), Buffer.from('between')];
  near.connection.pause();
  t.strictSame([far.connection.writeShared!(shared), far.connection.write(text)], [false, false]);
  await until('the first slices are sent', () => far.connection.bufferedBytes < shared.length);
  t.equal(far.drains, 0);
  near.connection.resume();
  await until('the writer has drained', () => far.drains === 1);
  far.connection.writeShared!(shared);
  far.connection.end();
  await until('the connection has ended', () => near.closed !== undefined);
  t.ok(Buffer.concat(near.chunks).equals(Buffer.concat([shared, text, shared])));
});
