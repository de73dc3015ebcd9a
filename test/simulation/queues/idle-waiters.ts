/** Checks that waiters cause no polling. */
import { pause } from '../../../src/ports/pause.ts';
import { RespClient } from '../../support/resp-client.ts';
import type { QueueContext } from './context.ts';

/** No client writes a key with this prefix. */
const IDLE = 'idle_';
const COMMANDS = [
  `BLPOP ${IDLE}a ${IDLE}b 0`,
  `BLMOVE ${IDLE}a ${IDLE}c LEFT LEFT 0`,
  `BZPOPMIN ${IDLE}d 0`,
  `XREAD BLOCK 0 STREAMS ${IDLE}e $`,
];
/** Enough for the subscriptions and the first attempts, even across regions. */
const SETTLING_MS = 6000;
const OBSERVED_MS = 6000;

/** Parks waiters on a healthy cluster. @returns a sentence for each that ends, and each node that keeps naming their keys to peers. */
export async function findPolling({ cluster, tap }: QueueContext): Promise<string[]> {
  const problems = new Set<string>();
  const clients: RespClient[] = [];
  for (const [i, command] of COMMANDS.entries()) {
    const node = cluster.names[i % cluster.names.length]!;
    const client = await RespClient.open(cluster, node);
    void client.ask(...command.split(' ')).then(() => problems.add(`${node} ended the idle ${command}`));
    clients.push(client);
  }
  await pause(cluster.clock, SETTLING_MS);
  for (const node of cluster.names)
    tap.byReceiver.set(node, (text, from) => {
      if (text.includes(IDLE)) problems.add(`${from} polls for idle waiters`);
    });
  await pause(cluster.clock, OBSERVED_MS);
  const found = [...problems];
  for (const node of cluster.names) tap.byReceiver.delete(node);
  for (const client of clients) client.close();
  return found;
}
