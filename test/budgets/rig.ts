/** A virtual cluster whose budgets are scaled down, and clients that can stop reading. */

import type { NodeOptions } from '../../src/node/options.ts';
import type { BodyListener } from '../../src/ports/http.ts';
import { pause } from '../../src/ports/pause.ts';
import { HttpRig } from '../gateway/http/rig.ts';
import { TestHttpClient } from '../support/http-client.ts';
import { encodeCommand, RespClient } from '../support/resp-client.ts';

export const LIMIT = 1024 * 1024;
/** The same share of the budget as the largest value has on a node with 1 GiB. */
export const VALUE = 'x'.repeat(LIMIT / 8);

export type Words = readonly string[];
export type BudgetRig = Awaited<ReturnType<typeof budgetRig>>;

export function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** Clients use the first node. */
export async function budgetRig(nodes = ['a'], options: Partial<NodeOptions> = {}) {
  const rig = await HttpRig.formed({ nodes, options: { clientMemoryBytes: LIMIT, ...options } });
  const { cluster } = rig;
  Object.assign(cluster.network, { pieceBytesMax: 0, windowBytes: 32 * 1024 });
  const { memory, work } = cluster.machine('a').node!.host!.service;
  const connect = () => RespClient.connect(cluster, 'a');
  const admin = await connect();
  await cluster.eventually(async () => (await admin.run('PUBLISH', 'ready', '')) === ':0');
  return {
    cluster,
    memory,
    work,
    admin,
    connect,
    /** What the sockets really hold, whatever the budget believes. */
    unsentBytes: () => cluster.gauges('a')!.outboxBytes!,
    /** Sends the commands on new connections that do not read. */
    async flood(connections: number, commands: (i: number) => readonly Words[]): Promise<RespClient[]> {
      const clients = await cluster.until(
        Promise.all(times(connections, () => RespClient.open(cluster, 'a'))),
      );
      for (const [i, client] of clients.entries()) {
        client.stopReading();
        client.send(Buffer.concat(commands(i).map(encodeCommand)));
      }
      return clients;
    },
    /** Reads until each client has this many replies, or is disconnected. */
    async drain(clients: readonly RespClient[], count: number): Promise<void> {
      for (const client of clients) client.readOn();
      await cluster.eventually(() =>
        clients.every(({ replies, isClosed }) => isClosed || replies.length >= count),
      );
    },
    /** An HTTP request whose client pauses before it reads. It leaves an endless response after `bytesMax`. */
    async http(line: string, body = '', { pauseMs = 0, bytesMax = Number.POSITIVE_INFINITY } = {}) {
      const [method = '', target = ''] = line.split(' ');
      const client = new TestHttpClient();
      const readBody = async (_bytesMax: number, onReceived?: BodyListener) => {
        for (let bytes = 0; bytes < body.length; bytes += 16 * 1024) await onReceived?.(bytes);
        return Buffer.from(body);
      };
      const request = { method, target, headers: { host: '127.0.0.1' }, remote: 'test:1', client, readBody };
      const { status, body: sent } = await rig.gateway('a').onRequest(request);
      const chunks: Uint8Array[] = [];
      for await (const chunk of sent instanceof Uint8Array ? [sent] : sent) {
        client.isCaughtUp = false;
        if (chunks.length === 0) await pause(cluster.clock, pauseMs);
        if (client.isEnded) break;
        client.isCaughtUp = true;
        chunks.push(chunk);
        client.sentBytes += chunk.length;
        if (client.sentBytes >= bytesMax) break;
      }
      client.disconnect();
      return {
        status,
        text: Buffer.concat(chunks).toString(),
        chunkBytesMax: Math.max(0, ...chunks.map(({ length }) => length)),
      };
    },
  };
}
