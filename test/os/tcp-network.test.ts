/** What the network port asks of real sockets. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { Connection } from '../../src/ports/network.ts';
import { networkContract } from '../contract/network.ts';
import { freePorts } from '../process/ports.ts';
import { until } from '../process/program.ts';
import { meetAcceptErrors } from '../support/accept-errors.ts';
import { newAuthority } from '../support/tls.ts';
import { openFiles } from './tls-rig.ts';

/** Node's own object under a socket: only it tells what the system was asked for. */
interface Handle {
  setNoDelay(isSet: boolean): number;
  setKeepAlive(isSet: boolean, seconds: number): number;
}

t.test('small messages leave at once, also on connections that we open', async (t) => {
  let onAccepted: (socket: Socket) => void = () => {};
  const accepted = new Promise<Socket>((resolve) => (onAccepted = resolve));
  const server = createServer((socket) => onAccepted(socket));
  t.teardown(() => server.close());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as { port: number };
  const network = new TcpNetwork();
  const noopHandler = { onData() {}, onDrain() {}, onClose() {} };
  const connected = (): Promise<void> =>
    new Promise((resolve) => {
      network.connect(`127.0.0.1:${port}`, noopHandler, (connection) => {
        connection.destroy();
        resolve();
      });
    });
  await connected();
  const { _handle } = (await accepted) as unknown as { _handle: Handle };
  const prototype = Object.getPrototypeOf(_handle) as Handle;
  const { setNoDelay } = prototype;
  const asked: boolean[] = [];
  t.teardown(() => Object.assign(prototype, { setNoDelay }));
  prototype.setNoDelay = function (isSet) {
    asked.push(isSet);
    return setNoDelay.call(this, isSet);
  };
  await connected();
  t.strictSame(asked, [true]);
});

t.test('a half-closed connection still gets its reply if its owner allows that', async (t) => {
  const network = new TcpNetwork();
  for (const answersAfterEnd of [true, false]) {
    const listener = await network.listen('127.0.0.1:0', (connection) => {
      const answer = () => {
        connection.write(new TextEncoder().encode('answer'));
        connection.end();
      };
      const handler = { onData() {}, onDrain() {}, onClose() {} };
      return answersAfterEnd ? { ...handler, onEnd: () => void setTimeout(answer, 20) } : handler;
    });
    t.teardown(() => listener.close());
    const socket = connect({ port: Number(listener.address.split(':')[1]), host: '127.0.0.1' });
    socket.end('question');
    let received = '';
    for await (const chunk of socket) received += chunk;
    t.equal(received, answersAfterEnd ? 'answer' : '');
  }
});

t.test('both sides notice when the other one has vanished', async (t) => {
  const network = new TcpNetwork();
  const noopHandler = { onData() {}, onDrain() {}, onClose() {} };
  const listener = await network.listen('127.0.0.1:0', () => noopHandler);
  t.teardown(() => listener.close());
  const probe = connect({ port: Number(listener.address.split(':')[1]), host: '127.0.0.1' });
  await once(probe, 'connect');
  const prototype = Object.getPrototypeOf((probe as unknown as { _handle: Handle })._handle) as Handle;
  probe.destroy();
  const { setKeepAlive } = prototype;
  const asked: number[] = [];
  t.teardown(() => Object.assign(prototype, { setKeepAlive }));
  prototype.setKeepAlive = function (isSet, seconds) {
    asked.push(isSet ? seconds : 0);
    return setKeepAlive.call(this, isSet, seconds);
  };
  await new Promise<void>((resolve) => {
    network.connect(listener.address, { ...noopHandler, onClose: () => resolve() }, (connection) =>
      setTimeout(() => connection.destroy(), 50),
    );
  });
  t.strictSame(asked, [60, 60]);
});

t.test('an ended connection closes even if the peer neither reads nor closes', async (t) => {
  const network = new TcpNetwork({ lingerMs: 50 });
  for (const unread of [0, 20_000_000]) {
    const closed = new Promise<void>((resolve) => {
      void network
        .listen('127.0.0.1:0', (connection) => {
          setImmediate(() => {
            connection.write(new Uint8Array(unread));
            connection.end();
          });
          return { onData() {}, onDrain() {}, onClose: () => resolve() };
        })
        .then((listener) => {
          t.teardown(() => listener.close());
          const port = Number(listener.address.split(':')[1]);
          const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
          socket.on('error', () => {});
          socket.pause();
          t.teardown(() => socket.destroy());
        });
    });
    await closed;
    t.pass(`with ${unread} bytes to read`);
  }
});

t.test('an ended connection closes even if the peer keeps sending', async (t) => {
  const network = new TcpNetwork({ lingerMs: 50 });
  const closed = new Promise<string>((resolve) => {
    void network
      .listen('127.0.0.1:0', (connection) => {
        setImmediate(() => connection.end());
        return { onData() {}, onDrain() {}, onClose: () => resolve('closed') };
      })
      .then((listener) => {
        t.teardown(() => listener.close());
        const port = Number(listener.address.split(':')[1]);
        const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).resume();
        socket.on('error', () => {});
        const sending = setInterval(() => socket.write('more'), 10);
        t.teardown(() => {
          clearInterval(sending);
          socket.destroy();
        });
      });
  });
  t.equal(await Promise.race([closed, delay(5000, 'it stays')]), 'closed');
});

t.test('a large write reports partial progress', async (t) => {
  const network = new TcpNetwork();
  const written = new Promise<Connection>((resolve) => {
    void network
      .listen('127.0.0.1:0', (connection) => {
        setImmediate(() => {
          connection.write(new Uint8Array(50_000_000));
          resolve(connection);
        });
        return { onData() {}, onDrain() {}, onClose() {} };
      })
      .then((listener) => {
        t.teardown(() => listener.close());
        const socket = connect({ port: Number(listener.address.split(':')[1]), host: '127.0.0.1' });
        t.teardown(() => socket.destroy());
        let read = 0;
        socket.on('data', (chunk) => {
          read += chunk.length;
          if (read > 20_000_000) socket.pause();
        });
      });
  });
  const connection = await written;
  const before = connection.unsentMark!;
  t.equal(connection.bufferedBytes, 50_000_000);
  await until('10 MB of it have left', () => connection.unsentMark! < before - 10_000_000);
  t.equal(connection.bufferedBytes, 50_000_000, 'it is counted as a whole');
});

t.test('a listener survives accept errors', async (t) => {
  await meetAcceptErrors(t, async () => {
    const listener = await new TcpNetwork().listen('127.0.0.1:0', () => ({
      onData() {},
      onDrain() {},
      onClose() {},
    }));
    t.teardown(() => listener.close());
  });
});

/** A port that listens, but never accepts: the system completes only its backlog. */
async function silentAddress(t: Test): Promise<string> {
  const program = `
    const server = require('node:net').createServer();
    server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => {
      console.log(server.address().port);
      setTimeout(() => { for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0); }, 50);
    });
  `;
  const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => child.kill('SIGKILL'));
  const port = Number(String((await once(child.stdout, 'data'))[0]));
  await delay(200);
  const waiting = Array.from({ length: 4 }, () => connect({ port, host: '127.0.0.1' }));
  for (const socket of waiting) socket.on('error', () => {});
  t.teardown(() => waiting.map((socket) => socket.destroy()));
  await delay(50);
  return `127.0.0.1:${port}`;
}

const NETWORKS = {
  plaintext: async () => new TcpNetwork(),
  TLS: async (t: Test) => (await openFiles(t, await (await newAuthority())())).network,
};

for (const [name, make] of Object.entries(NETWORKS)) {
  t.test(`the network contract holds: ${name}`, async (t) =>
    networkContract(t, async (t) => ({
      network: await make(t),
      address: '127.0.0.1:0',
      silent: await silentAddress(t),
      refusing: `127.0.0.1:${(await freePorts(1))[0]}`,
      pass: (milliseconds) => delay(milliseconds),
    })),
  );
}
