/** Sends one pipeline of Redis commands, on a connection of its own. */
import { within } from '../../src/ports/pause.ts';
import type { Cluster } from '../support/cluster.ts';
import { RespClient } from '../support/resp-client.ts';

const TIMEOUT_MS = 1500;

export interface OnePipeline {
  readonly node: string;
  readonly database: number;
  /** Commands, separated by `; `. */
  readonly line: string;
  /** Called at once for each reply that is no error. */
  readonly onSuccess: () => void;
}

export async function sendPipeline(
  cluster: Cluster,
  { node, database, line, onSuccess }: OnePipeline,
): Promise<void> {
  const client = await RespClient.open(cluster, node, 'one-pipeline').catch(() => undefined);
  if (client === undefined) return;
  if ((await within(cluster.clock, TIMEOUT_MS, client.ask('SELECT', `${database}`)))?.kind === 'simple') {
    const replies = client
      .sendAll(line.split('; ').map((command) => command.split(' ')))
      .map(async (each) => {
        const reply = await each;
        if (reply !== undefined && reply.kind !== 'error') onSuccess();
      });
    await within(cluster.clock, TIMEOUT_MS, Promise.all(replies));
  }
  client.close();
}
