/** Tracking connections to a virtual cluster. */
import type { Service } from '../../../../src/service/service.ts';
import type { Cluster } from '../../../support/cluster.ts';
import { encodeCommand, RespClient } from '../../../support/resp-client.ts';

export const ALL = '>["invalidate", _]';
export const invalidation = (key: string): string => `>["invalidate", ["${key}"]]`;

export function serviceOf(cluster: Cluster, node = 'a'): Service {
  return cluster.machine(node).node!.host!.service;
}

/** A RESP3 connection with tracking on, and no replies yet. */
export async function tracking(cluster: Cluster, options = '', node = 'a'): Promise<RespClient> {
  const client = await RespClient.connect(cluster, node);
  const [, reply] = await client.lines('HELLO 3', `CLIENT TRACKING ON ${options}`.trim());
  if (reply !== '+OK') throw new Error(reply);
  client.replies.length = 0;
  return client;
}

export function send(client: RespClient, lines: readonly string[]): void {
  if (lines.length > 0) client.send(Buffer.concat(lines.map((line) => encodeCommand(line.split(' ')))));
}

/** Sends the lines in one write, lets the cluster come to rest, and takes all that the client has received. */
export async function exchange(cluster: Cluster, client: RespClient, ...lines: string[]): Promise<string[]> {
  send(client, lines);
  await cluster.run(200);
  return client.replies.splice(0);
}
