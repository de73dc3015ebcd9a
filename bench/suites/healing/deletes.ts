/**
 * Deletes: every key is deleted with all nodes up. Then all replicas must be equal, the tombstones go once they are old
 * enough, and the cluster must be as quiet as before, and as small.
 */
import { messageOf } from '../../../src/base/errors.js';
import { connect, type KvClient } from '../../../src/client/index.js';
import { Payload } from '../../load/payload.js';
import { verify } from './anti-entropy.js';
import type { HealingBench } from './bench.js';
import type { Sample } from './monitor.js';
import type { DeletesResult } from './result.js';

const IN_FLIGHT = 256;
const ATTEMPTS_MAX = 10;
/** A minute until they may be collected, and the rounds in which the replicas agree on that. */
const COLLECT_MS_MAX = 600_000;

export async function measureDeletes(bench: HealingBench): Promise<DeletesResult> {
  const { watch, settings, cluster } = bench;
  await watch.settle();
  const before = await watch.quiet(settings.quietS);
  const client = await connect(cluster.addresses);
  const deleting = await watch
    .measure(before, () => deleteAll(client, settings.keys))
    .finally(() => client.close());
  const startMs = watch.nowMs();
  const { slotsDifferingAfter, problems } = await verify(bench);
  const hasNone = (sample: Sample) => tombstonesOf(sample).every((count) => count === 0);
  const areCollected = await watch.until(hasNone, COLLECT_MS_MAX);
  const seconds = (watch.nowMs() - startMs) / 1000;
  await watch.calm();
  return {
    before,
    deleting,
    slotsDifferingAfter,
    problems,
    collectedAfterS: areCollected ? seconds : null,
    tombstonesLeft: tombstonesOf(watch.latest),
    after: await watch.quiet(settings.quietS),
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

/** Deleting twice is the same as once. @throws Error when it failed to the end. */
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

/** NaN for a node that gives no answer, which is not zero. */
function tombstonesOf({ states }: Sample): readonly number[] {
  return states.map((state) => state?.tombstones ?? Number.NaN);
}
