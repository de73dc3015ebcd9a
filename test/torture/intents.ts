/** Checks that no replica keeps an intent once the load has stopped. */
import { until } from '../process/program.ts';
import type { Endpoint } from '../support/proxied-cluster.ts';

const GAUGE = /^quoral_transaction_intents(?:\{.*\})? (\d+)$/m;

/** Call this before the final reads, which would resolve intents. @throws Error if some are left after a minute. */
export async function awaitNoIntents(endpoints: readonly Endpoint[]): Promise<void> {
  await until('no intent is left at rest', async () => {
    for (const { httpAddress } of endpoints) {
      const metrics = await (await fetch(`http://${httpAddress}/metrics`)).text();
      const count = GAUGE.exec(metrics)?.[1];
      if (count !== '0') throw new Error(`${httpAddress} reports ${count ?? 'no gauge of'} intents`);
    }
    return true;
  });
}
