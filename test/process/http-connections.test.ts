/** Many connections to the HTTP port of one node: as many as it says it takes, and more than it has files for. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { openFilesMax } from '../../src/os/open-files.ts';
import { inLong } from '../support/long.ts';
import { freePorts, HOST } from './ports.ts';
import { until } from './program.ts';

const KVD = join(import.meta.dirname, '../../cli/kvd.js');
/** Connections that are opened at the same time. */
const WAVE = 500;

interface Served {
  readonly pid: number;
  readonly port: number;
  /** Stores a value, over a connection that is there from the beginning. */
  put(): Promise<number>;
}

/** @param files how many the node may have open; undefined: as many as this process. */
async function serve(t: Test, files?: number): Promise<Served> {
  const [port, http] = (await freePorts(2)) as [number, number];
  const words = ['--name', 'n1', '--listen', `${HOST}:${port}`, '--http', `${HOST}:${http}`];
  const limit = files === undefined ? '' : `ulimit -n ${files}; `;
  const node = spawn(
    'sh',
    [
      '-c',
      `${limit}exec "$0" "$@"`,
      process.execPath,
      KVD,
      ...words,
      '--founder-wait',
      '0',
      '--data',
      t.testdir(),
    ],
    {
      stdio: 'ignore',
    },
  );
  t.teardown(async () => {
    node.kill('SIGKILL');
    if (node.exitCode === null && node.signalCode === null) await once(node, 'exit');
  });
  const url = `http://${HOST}:${http}`;
  await until('it is ready', async () => (await fetch(`${url}/readyz`)).ok);
  const put = async () => (await fetch(`${url}/v1/kv/a`, { method: 'PUT', body: 'x' })).status;
  t.equal(await put(), 204);
  return { pid: node.pid!, port: http, put };
}

class Client {
  answer = '';
  isClosed = false;
  readonly #socket: Socket;

  constructor(port: number) {
    this.#socket = connect(port, HOST);
    this.#socket.on('data', (bytes) => {
      this.answer += bytes.toString('latin1');
    });
    this.#socket.on('error', () => {});
    this.#socket.on('close', () => {
      this.isClosed = true;
    });
    this.#socket.write('GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n');
  }

  /** It has been answered, or turned away. */
  get isSettled(): boolean {
    return this.isClosed || this.answer.endsWith('x');
  }

  end(): void {
    this.#socket.destroy();
  }
}

async function open(t: Test, port: number, count: number): Promise<readonly Client[]> {
  const clients: Client[] = [];
  t.teardown(() => {
    for (const client of clients) client.end();
  });
  while (clients.length < count) {
    const wave = Array.from({ length: Math.min(WAVE, count - clients.length) }, () => new Client(port));
    clients.push(...wave);
    await until('they are answered, or turned away', () => wave.every((client) => client.isSettled));
  }
  return clients;
}

t.test('thousands of connections stay open side by side', async (t) => {
  const node = await serve(t);
  // Clients of both ports together take two thirds of what the node may have open; this process needs as many.
  const room = Math.floor(((openFilesMax() ?? Number.POSITIVE_INFINITY) * 2) / 3) - WAVE;
  const clients = await open(t, node.port, Math.min(inLong(9_990, 600), room));
  t.equal(clients.filter(({ answer }) => answer.startsWith('HTTP/1.1 200')).length, clients.length);
  t.equal(clients.filter(({ isClosed }) => isClosed).length, 0);
  t.equal(await node.put(), 204);
});

t.test('clients leave file descriptors for storage and peers', async (t) => {
  const files = 180;
  const node = await serve(t, files);
  const clients = await open(t, node.port, 2 * files);
  const taken = clients.filter(({ isClosed }) => !isClosed).length;
  t.ok(taken > files / 2 && taken <= (files * 2) / 3, `${taken} are taken`);
  const inUse = readdirSync(`/proc/${node.pid}/fd`).length;
  t.ok(inUse < files * 0.9, `${inUse} files are open`);
  t.equal(await node.put(), 204);
});
