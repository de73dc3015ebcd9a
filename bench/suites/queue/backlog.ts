/** Writes the keys of waiting jobs directly, which is several times as fast as BullMQ's script. */
import type { Address } from '../../../src/ports/network.js';
import type { Host } from '../../harness/host.js';
import { connectIoredis, execute, type Redis } from '../../protocols/ioredis.js';
import { dataOf, JOB_NAME } from './client.js';

const JOBS_PER_PIPELINE = 500;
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

  async function write(client: Redis): Promise<void> {
    while (lastId < jobs) {
      const ids = Array.from({ length: Math.min(JOBS_PER_PIPELINE, jobs - lastId) }, () => ++lastId);
      const pipeline = client.pipeline();
      for (const id of ids) pipeline.hset(`${prefix}${id}`, ...fields);
      await execute(pipeline.lpush(`${prefix}wait`, ...ids));
    }
  }

  return host.scoped(async () => {
    const clients = await Promise.all(
      Array.from({ length: CONNECTIONS }, () => connectIoredis(address, TIMEOUT_MS, host)),
    );
    await Promise.all(clients.map(write));
    await clients[0]!.set(`${prefix}id`, jobs);
  });
}
