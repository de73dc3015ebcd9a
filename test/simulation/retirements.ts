/**
 * Writes keys once, and later deletes them for good. The other clients write their keys again within seconds, which would overwrite a
 * deleted value that has returned.
 */
import { pause } from '../../src/ports/pause.ts';
import type { Values } from './values.ts';
import { Client, type WorkloadContext } from './workload.ts';

export const RETIRING_CLIENTS = 2;
const CLIENT = 800;
/** So many keys are written before the first is deleted. */
const LIVE_KEYS = 6;

export class Retirements {
  readonly #context: WorkloadContext;
  readonly #values: Values;

  constructor(context: WorkloadContext, values: Values) {
    this.#context = context;
    this.#values = values;
  }

  async run(): Promise<void> {
    const { cluster, keys, options, endMs } = this.#context;
    const client = new Client(CLIENT, this.#context, this.#values);
    const rival = new Client(CLIENT + 1, this.#context, this.#values);
    await client.open('frames');
    await rival.open('library');
    for (const [i, key] of keys.retired.entries()) {
      if (cluster.clock.monotonicMs() >= endMs) break;
      await client.set(key, this.#values.next());
      // Only here does an atomic operation often meet a replica that has never had the key.
      if (i % 2 === 1) await rival.setIfAbsent(key);
      if (i < LIVE_KEYS) continue;
      await client.delete(keys.retired[i - LIVE_KEYS]!);
      await pause(cluster.clock, (options.virtualSeconds * 1000) / keys.retired.length);
    }
    await client.close();
    await rival.close();
  }
}
