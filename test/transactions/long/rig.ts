/** A virtual cluster on which nearly every run is long. */
import type { NodeOptions } from '../../../src/node/options.ts';
import { Cluster } from '../../support/cluster.ts';
import { encodeCommand, RespClient } from '../../support/resp-client.ts';

export type Words = readonly string[];

export async function longRig(nodes: readonly string[], options: Partial<NodeOptions> = {}) {
  const workLimits = { loopSteps: 1, ...options.workLimits };
  const cluster = await Cluster.formed({ nodes, options: { ...options, workLimits } });
  cluster.network.pieceBytesMax = 0;
  const connect = () => RespClient.connect(cluster, 'a');
  const client = await connect();
  const { service } = cluster.machine('a').node!.host!;

  async function pipeline(commands: readonly Words[]): Promise<string[]> {
    client.replies.length = 0;
    client.send(Buffer.concat(commands.map(encodeCommand)));
    await cluster.eventually(() => client.replies.length === commands.length);
    return [...client.replies];
  }

  return { cluster, client, connect, service, pipeline };
}
