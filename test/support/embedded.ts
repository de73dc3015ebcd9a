/** Resources for the tests of `quoral/server`, which end with their test. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { type ConnectOptions, connect, type KvClient } from '../../src/client/index.ts';

export async function closedWith<T extends { close(): Promise<void> }>(
  t: Test,
  opening: Promise<T>,
): Promise<T> {
  const opened = await opening;
  t.teardown(() => opened.close());
  return opened;
}

export function clientOf(
  t: Test,
  { url }: { readonly url: string },
  options?: ConnectOptions,
): Promise<KvClient> {
  return closedWith(t, connect(url, { timeoutMs: 10_000, connectTimeoutMs: 10_000, ...options }));
}

export function scratchDirectory(t: Test): string {
  const path = mkdtempSync(join(tmpdir(), 'quoral-embed-'));
  t.teardown(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** The address of a server that closes every connection. */
export async function refusingAddress(t: Test): Promise<string> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
