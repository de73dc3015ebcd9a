/** TLS reads into the static buffer, which rely on private fields of Node's sockets. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';
import t, { type Test } from 'tap';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import { until } from '../process/program.ts';
import { newAuthority } from '../support/tls.ts';
import { dial, type End, listenOn, openFiles } from './tls-rig.ts';

const pem = await (await newAuthority())();

async function pair(t: Test) {
  const sockets: Socket[] = [];
  const { files } = await openFiles(t, pem);
  const network = new TcpNetwork({ nodeTls: files, onSocket: (socket) => sockets.push(socket) });
  const server = await listenOn(t, network);
  const [near, far] = [await dial(t, network, server.address), await server.next()];
  return { near, far, nearTcp: sockets[0]! };
}

const socketOf = ({ connection }: End) => (connection as unknown as { socket: TLSSocket }).socket;

function afterData(end: End, callback: (bytes: Uint8Array) => void): void {
  const keep = end.onData.bind(end);
  end.onData = (bytes) => {
    keep(bytes);
    callback(bytes);
  };
}

/** Sends one message each way, and counts the stream events. */
async function countDataEvents(t: Test): Promise<number> {
  const { near, far } = await pair(t);
  let count = 0;
  for (const end of [near, far]) {
    socketOf(end).on('data', () => count++);
    end.connection.write(Buffer.from('hello'));
  }
  await until('both have arrived', () => near.text === 'hello' && far.text === 'hello');
  return count;
}

t.test('dialled and accepted connections read without stream events', async (t) => {
  t.equal(await countDataEvents(t), 0);
});

t.test('data still arrives in a runtime without the private fields', async (t) => {
  const symbolsOf = Object.getOwnPropertySymbols;
  t.teardown(() => void Object.assign(Object, { getOwnPropertySymbols: symbolsOf }));
  Object.getOwnPropertySymbols = (object) =>
    symbolsOf(object).filter((key) => key.description !== 'kBufferCb');
  t.equal(await countDataEvents(t), 2);
});

t.test(
  'a reader that pauses after each read gets all bytes in order, and little is read ahead',
  async (t) => {
    const { near, far } = await pair(t);
    const bytes = randomBytes(1024 * 1024);
    // Each TCP read then holds many records.
    socketOf(near).setMaxSendFragment(1024);
    let heldBytesMax = 0;
    afterData(far, () => far.connection.pause());
    near.connection.write(bytes);
    near.connection.end();
    for (let turn = 0; far.closed === undefined; turn++) {
      far.connection.resume();
      // A gateway resumes, handles the input that it has held back, and may pause again at once.
      if (turn % 4 > 0) far.connection.pause();
      await nextTurn();
      heldBytesMax = Math.max(heldBytesMax, socketOf(far).readableLength);
    }
    t.ok(Buffer.concat(far.chunks).equals(bytes));
    t.ok(heldBytesMax <= 256 * 1024, `${heldBytesMax} bytes were held`);
  },
);

t.test('an empty write does not deliver the next record inside the handler', async (t) => {
  const { near, far } = await pair(t);
  const seen: Buffer[] = [];
  afterData(near, (bytes) => {
    near.connection.write(new Uint8Array(0));
    seen.push(Buffer.from(bytes));
  });
  const sent: Buffer[] = [];
  for (let i = 1; i <= 4; i++) {
    // The second record is short, so that both end within one TCP read.
    sent.push(randomBytes(16_385));
    far.connection.write(sent.at(-1)!);
    await until('both records have arrived', () => near.byteCount === i * 16_385);
  }
  t.ok(Buffer.concat(seen).equals(Buffer.concat(sent)));
});

t.test('a reset closes the connection with an error', async (t) => {
  const { far, nearTcp } = await pair(t);
  await once(nearTcp.resetAndDestroy(), 'close');
  t.matchStrict(await until('it has closed', () => far.closed), /ECONNRESET/);
});
