/** Deletes every key, checks that the replicas agree, and measures the idle cluster after tombstone GC. */
import { messageOf } from '../../../src/base/errors.ts';
import { connect, type KvClient } from '../../../src/client/index.ts';
import { Payload } from '../../load/payload.ts';
import { verify } from './anti-entropy.ts';
import type { HealingBench } from './bench.ts';
import type { Sample } from './monitor.ts';
import type { DeletesResult } from './result.ts';

const IN_FLIGHT = 256;
const ATTEMPTS_MAX = 10;
/** Covers the grace period and the GC rounds. */
const COLLECT_MS_MAX = 600_000;

export async function measureDeletes(bench: HealingBench): Promise<DeletesResult> {
  const { monitor, settings, cluster } = bench;
  await monitor.untilIdle();
  const before = await monitor.quiet(settings.quietS);
  const client = await connect(cluster.addresses);
  const deleting = await monitor
    .measure(before, () => deleteAll(client, settings.keys))
    .finally(() => client.close());
  const startMs = monitor.nowMs();
  const { slotsDifferingAfter, problems } = await verify(bench);
  const hasNone = (sample: Sample) => tombstonesOf(sample).every((count) => count === 0);
  const areCollected = await monitor.until(hasNone, COLLECT_MS_MAX);
  const seconds = (monitor.nowMs() - startMs) / 1000;
  await monitor.untilLowCpu();
  return {
    before,
    deleting,
    slotsDifferingAfter,
    problems,
    collectedAfterS: areCollected ? seconds : null,
    tombstonesLeft: tombstonesOf(monitor.latest),
    after: await monitor.quiet(settings.quietS),
  };
}

async function deleteAll(client: KvClient, keys: number): Promise<void> {
  let next = 0;
  const worker = async () => {
    const payload = new Payload(0, 0);
    while (next < keys) await deleteOne(client, Buffer.from(payload.key(next++)));
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
}

/** Deletes are idempotent, so any error is retried. */
async function deleteOne(client: KvClient, key: Uint8Array): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await client.delete(key);
      return;
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw new Error(`cannot delete a key: ${messageOf(error)}`);
    }
  }
}

/** NaN for a node that does not respond. */
function tombstonesOf({ states }: Sample): readonly number[] {
  return states.map((state) => state?.tombstones ?? Number.NaN);
}
