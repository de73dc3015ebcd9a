/** Writes the keys of waiting jobs directly, which is several times as fast as BullMQ's script. */
import type { Address } from '../../../src/ports/network.js';
import type { Host } from '../../harness/host.js';
import { connectIoredis, execute, type Redis } from '../../protocols/ioredis.js';
import { dataOf, JOB_NAME } from './client.js';

const JOBS_PER_PIPELINE = 128;
const IDS_PER_PUSH = 2000;
/** A timeout on a saturated machine should not end a load of minutes. */
const TRIES_MAX = 5;
const CONNECTIONS = 4;
const TIMEOUT_MS = 60_000;

/** The queue must be new. */
export function writeBacklog(name: string, jobs: number, address: Address, host: Host): Promise<void> {
  const prefix = `bull:${name}:`;
  const fields = Object.entries({
    name: JOB_NAME,
    data: JSON.stringify(dataOf(0)),
    opts: JSON.stringify({ attempts: 0 }),
    timestamp: Math.floor(host.shell.clock.wallMs()),
    delay: 0,
    priority: 0,
  }).flat();
  let lastId = 0;

  const idsAfter = (id: number, count: number) =>
    Array.from({ length: Math.min(count, jobs - id) }, (_, i) => id + 1 + i);

  async function writeHashes(client: Redis): Promise<void> {
    while (lastId < jobs) {
      const commands = idsAfter(lastId, JOBS_PER_PIPELINE).map((id) => ['hset', `${prefix}${id}`, ...fields]);
      lastId += commands.length;
      await withRetries(() => execute(client.pipeline(commands)));
    }
  }

  return host.scoped(async () => {
    const clients = await Promise.all(
      Array.from({ length: CONNECTIONS }, () => connectIoredis(address, TIMEOUT_MS, host)),
    );
    await Promise.all(clients.map(writeHashes));
    for (let id = 0; id < jobs; id += IDS_PER_PUSH)
      await clients[0]!.lpush(`${prefix}wait`, ...idsAfter(id, IDS_PER_PUSH));
    await clients[0]!.set(`${prefix}id`, jobs);
  });
}

function withRetries(write: () => Promise<unknown>, triesLeft = TRIES_MAX): Promise<unknown> {
  return triesLeft === 1 ? write() : write().catch(() => withRetries(write, triesLeft - 1));
}
