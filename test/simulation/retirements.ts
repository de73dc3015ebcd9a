/**
 * Writes keys once, and later deletes them for good. The other clients write their keys again within seconds, which would overwrite a
 * deleted value that has returned.
 */
import { pause } from '../../src/ports/pause.js';
import type { Values } from './values.js';
import { Client, type WorkloadContext } from './workload.js';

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
    await client.open('frames');
    for (const [i, key] of keys.retired.entries()) {
      if (cluster.clock.monotonicMs() >= endMs) break;
      await client.set(key, this.#values.next());
      if (i < LIVE_KEYS) continue;
      await client.delete(keys.retired[i - LIVE_KEYS]!);
      await pause(cluster.clock, (options.virtualSeconds * 1000) / keys.retired.length);
    }
    await client.close();
  }
}
