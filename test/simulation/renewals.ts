/**
 * Renews the TTL of a key several times through one node, and reads the key around its deadline. The ordinary clients never run an
 * atomic operation on a record with a TTL, and rarely read one just after it has expired.
 */
import { pause } from '../../src/ports/pause.ts';
import { randomStream } from '../support/random-stream.ts';
import { pick } from './fault.ts';
import { RedisPort } from './redis-port.ts';
import type { Values } from './values.ts';
import { Client, type WorkloadContext } from './workload.ts';

export const RENEWING_CLIENTS = 2;
const CLIENT = 820;
const TTL_MS_MAX = 600;
const RENEWALS_MAX = 3;
const PAUSE_MS_MAX = 1000;

/** A renewal is not in the history, where such a value may expire at any time. */
export async function renewKeys(context: WorkloadContext, values: Values): Promise<void> {
  const { cluster, keys, options, transcript, endMs } = context;
  const random = randomStream(options.seed, 'renewals');
  const client = new Client(CLIENT, context, values);
  const port = new RedisPort(cluster, random, 'renewer', pick(cluster.names, random));
  await client.open('frames');
  while (cluster.clock.monotonicMs() < endMs) {
    const [key, ttlMs] = [pick(keys.brief, random), 1 + random.below(TTL_MS_MAX)];
    await client.set(key, values.next(), { ttlMs });
    for (let left = 1 + random.below(RENEWALS_MAX); left > 0; left--) {
      const reply = await port.command(['PEXPIRE', key, `${ttlMs}`]);
      transcript.tell(`renewer@${port.where}`, `renew ${key} for ${ttlMs} ms → ${reply.kind}`);
      await pause(cluster.clock, ttlMs * (left > 1 ? random.next() : 0.9 + random.next() / 2));
    }
    await client.get(key);
    await pause(cluster.clock, random.next() * PAUSE_MS_MAX);
  }
  await client.close();
  await port.close();
}
