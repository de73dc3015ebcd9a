/** A node's TLS on real files and sockets, without the node. */

import { X509Certificate } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { SystemClock } from '../../src/os/system-clock.ts';
import { TcpNetwork } from '../../src/os/tcp-network.ts';
import type { NodePem } from '../../src/os/tls/settings.ts';
import { TlsFiles, type TlsFilesOptions } from '../../src/os/tls-files.ts';
import type { Log } from '../../src/ports/log.ts';
import type { Connection, ConnectionHandler, Network } from '../../src/ports/network.ts';
import { until } from '../process/program.ts';
import { writePem } from '../support/tls.ts';

export const fingerprintOf = ({ cert }: NodePem): string => new X509Certificate(cert).fingerprint256;

/** Polls twenty times as often. */
export class FastClock extends SystemClock {
  override setTimer(delayMs: number, callback: () => void) {
    return super.setTimer(delayMs / 20, callback);
  }
}

/** One end of a connection, and its events. */
export class End implements ConnectionHandler {
  connection!: Connection;
  readonly chunks: Buffer[] = [];
  byteCount = 0;
  drains = 0;
  /** `ended`, or the error's message. */
  closed: string | undefined;

  get text(): string {
    return Buffer.concat(this.chunks).toString();
  }

  onData(bytes: Uint8Array): void {
    this.chunks.push(Buffer.from(bytes));
    this.byteCount += bytes.length;
  }

  onDrain(): void {
    this.drains++;
  }

  onClose(error?: Error): void {
    this.closed = error?.message ?? 'ended';
  }
}

export async function openFiles(t: Test, pem: NodePem, options: Partial<TlsFilesOptions> = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'quoral-tls-'));
  t.teardown(() => rm(directory, { recursive: true }));
  const warnings: string[] = [];
  const ignore = (): void => {};
  const warn: Log['warn'] = (message, fields) => void warnings.push(`${message}: ${fields?.problem}`);
  const files = await TlsFiles.open({
    paths: await writePem(directory, pem),
    host: '127.0.0.1',
    isOptional: false,
    clientAuth: false,
    handshakesMax: 100,
    clock: new SystemClock(),
    log: { level: 'info', debug: ignore, info: ignore, warn, audit: warn, error: warn },
    ...options,
  });
  t.teardown(() => files.close());
  return { files, directory, warnings, network: new TcpNetwork({ nodeTls: files }) };
}

/** Listens on a free port, and collects the accepted connections. */
export async function listenOn(t: Test, network: Network) {
  const accepted: End[] = [];
  const listener = await network.listen('127.0.0.1:0', (connection) => {
    accepted.push(Object.assign(new End(), { connection }));
    return accepted.at(-1)!;
  });
  t.teardown(async () => {
    await listener.close();
    for (const { connection } of accepted) connection.destroy();
  });
  const { address } = listener;
  const next = async (): Promise<End> => {
    const end = await until('a connection is accepted', () => accepted.shift());
    t.teardown(() => end.connection.destroy());
    return end;
  };
  return { address, port: Number(address.split(':')[1]), accepted, next };
}

/** Resolves when the connection is open or has failed. */
export async function dial(t: Test, network: Network, address: string): Promise<End> {
  const end = new End();
  network.connect(address, end, (connection) => {
    end.connection = connection;
    t.teardown(() => connection.destroy());
  });
  await until('the attempt is over', () => end.connection !== undefined || end.closed !== undefined);
  return end;
}
