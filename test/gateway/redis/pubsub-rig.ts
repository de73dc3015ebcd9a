/** Helpers for pub/sub tests on a virtual cluster. */
import type { PubSub } from '../../../src/features/notify/pubsub/pubsub.ts';
import { Cluster, type ClusterOptions } from '../../support/cluster.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';

/** Resolves when every node serves pub/sub. */
export async function formCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.formed(options);
  await untilAvailable(cluster);
  return cluster;
}

async function untilAvailable(cluster: Cluster): Promise<void> {
  for (const name of cluster.names) {
    const client = await RespClient.connect(cluster, name);
    await cluster.eventually(async () => !(await client.run('PUBSUB', 'NUMPAT')).startsWith('-'));
    client.close();
  }
}

export function pubsubOf(cluster: Cluster, node: string): PubSub {
  return cluster.machine(node).node!.host!.notify.pubsub;
}

/** A connection that has run the line, and has no replies yet. */
export async function subscriber(cluster: Cluster, node: string, line: string): Promise<RespClient> {
  const client = await RespClient.connect(cluster, node);
  await client.lines(line);
  client.replies.length = 0;
  return client;
}

export function sendAll(client: RespClient, commands: readonly (string | readonly string[])[]): void {
  client.send(
    Buffer.concat(commands.map((each) => encodeCommand(typeof each === 'string' ? each.split(' ') : each))),
  );
}

/** Sends the commands in one write, and returns their replies. */
export async function pipeline(
  cluster: Cluster,
  client: RespClient,
  commands: readonly (string | readonly string[])[],
): Promise<string[]> {
  const before = client.replies.length;
  sendAll(client, commands);
  await cluster.eventually(() => client.replies.length >= before + commands.length || client.isClosed);
  return client.replies.slice(before);
}

/** Takes the payloads of the messages that the client has received. */
export function takePayloads(client: RespClient): string[] {
  return client.replies.splice(0).map((reply) => /"([^"]*)"\]$/.exec(reply)?.[1] ?? reply);
}
