/** Writes the keys of jobs directly, which is several times as fast as BullMQ's script. */
import type { Clock } from '../../../src/ports/clock.ts';
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { connectIoredis, execute, type Redis } from '../../protocols/ioredis.ts';
import { dataOf, JOB_NAME } from './client.ts';

type Word = string | number;

const COMMANDS_PER_PIPELINE = 128;
const IDS_PER_PUSH = 2000;
/** A timeout on a saturated machine should not end a load of minutes. */
const TRIES_MAX = 5;
/** An overloaded node refuses requests for at least this long. */
const RETRY_PAUSE_MS = 1000;
const CONNECTIONS = 4;
const TIMEOUT_MS = 60_000;

/** The queue must be new. */
export async function writeBacklog(name: string, jobs: number, address: Address, host: Host): Promise<void> {
  await writeJobs(name, jobs, {}, address, host);
  await host.scoped(async () => {
    const client = await connectIoredis(address, TIMEOUT_MS, host);
    for (let first = 0; first < jobs; first += IDS_PER_PUSH)
      await client.lpush(`bull:${name}:wait`, ...indexesFrom(first, IDS_PER_PUSH, jobs).map((i) => i + 1));
  });
}

/** Writes the hashes of the jobs 1 to `jobs` of a new queue, and its counter. The caller lists them in a state. */
export async function writeJobs(
  name: string,
  jobs: number,
  moreFields: Readonly<Record<string, Word>>,
  address: Address,
  host: Host,
): Promise<void> {
  const prefix = `bull:${name}:`;
  const fields = Object.entries({
    name: JOB_NAME,
    data: JSON.stringify(dataOf(0)),
    opts: JSON.stringify({ attempts: 0 }),
    timestamp: Math.floor(host.shell.clock.wallMs()),
    delay: 0,
    priority: 0,
    ...moreFields,
  }).flat();
  const commandOf = (id: number) =>
    id === 0 ? ['set', `${prefix}id`, jobs] : ['hset', `${prefix}${id}`, ...fields];
  await writeEach(jobs + 1, commandOf, address, host);
}

/** Sends `count` idempotent commands in pipelines, on several connections. */
export function writeEach(
  count: number,
  commandOf: (index: number) => Word[],
  address: Address,
  host: Host,
): Promise<void> {
  let next = 0;
  async function write(client: Redis): Promise<void> {
    while (next < count) {
      const commands = indexesFrom(next, COMMANDS_PER_PIPELINE, count).map(commandOf);
      next += commands.length;
      await withRetries(() => execute(client.pipeline(commands)), host.shell.clock);
    }
  }
  return host.scoped(async () => {
    const connect = () => connectIoredis(address, TIMEOUT_MS, host);
    await Promise.all((await Promise.all(Array.from({ length: CONNECTIONS }, connect))).map(write));
  });
}

function indexesFrom(first: number, count: number, end: number): number[] {
  return Array.from({ length: Math.min(count, end - first) }, (_, i) => first + i);
}

async function withRetries(write: () => Promise<unknown>, clock: Clock): Promise<unknown> {
  for (let tries = 1; tries < TRIES_MAX; tries++) {
    try {
      return await write();
    } catch {
      await pause(clock, tries * RETRY_PAUSE_MS);
    }
  }
  return write();
}
