/**
 * Scripts for the rules of blocking pops that random runs rarely depend on. Each has one producer and one consumer, and the checker of
 * queues judges it. A fault that must strike during a commit is repeated at every stage of a pop, so no exact timing is needed.
 */
import { Cluster } from '../../support/cluster.ts';
import { History } from '../history.ts';
import { keysOf } from '../keys.ts';
import { drawOptions } from '../options.ts';
import type { WaitPlan } from '../queues/consumer.ts';
import { queueContextOf } from '../queues/context.ts';
import { PopQueue } from '../queues/pop-queue.ts';
import { RedisConsumer } from '../queues/redis-consumer.ts';
import { Sender } from '../queues/sender.ts';
import { Transcript } from '../transcript.ts';
import { type Finder, finder } from './finders.ts';

const HOP_MS = 20;
/** Between the messages of a pop, from its arrival to its reply. */
const STAGES_MS = Array.from({ length: 12 }, (_, hops) => (hops + 0.5) * HOP_MS);
const QUIET_MS = 1000;
/** Longer than a node tries to learn the outcome of a pop. */
const OUTAGE_MS = 15_000;

interface Rig {
  readonly cluster: Cluster;
  push(): Promise<unknown>;
  /** Needs time to pass. */
  take(plan: WaitPlan): Promise<void>;
}

function scripted(script: (rig: Rig) => Promise<void>): Finder {
  return finder('script', async (seed) => {
    const cluster = await Cluster.formed({ seed, delayMs: [HOP_MS, HOP_MS] });
    const options = drawOptions(seed, { queues: true });
    const context = queueContextOf({
      cluster,
      options,
      keys: keysOf(options),
      history: new History(cluster.names.length),
      transcript: new Transcript(cluster.clock, undefined),
      endMs: Infinity,
    });
    const queue = new PopQueue({ name: 'jobs', type: 'zset', isLane: true }, context);
    const [sender, consumer] = [new Sender('p', context), new RedisConsumer('q', context)];
    await script({
      cluster,
      push: () => cluster.until(queue.push(sender)),
      take: (plan) => queue.take(consumer, plan),
    });
    await cluster.run(QUIET_MS);
    if (!(await cluster.until(queue.inspect(sender)))) return ['the queue cannot be read'];
    context.doubtWatch.sample();
    const { problems } = queue.check({ crashes: [], stops: [], doubts: context.doubtWatch.doubts });
    return problems.map((text) => `queues: jobs: ${text}`);
  });
}

export const pushAfterClientLeft = scripted(async ({ cluster, push, take }) => {
  await cluster.until(take({ timeoutMs: 0, interruption: { how: 'reset', afterMs: QUIET_MS } }));
  await cluster.run(QUIET_MS);
  await push();
});

export const clientLeavesDuringPop = scripted(async ({ cluster, push, take }) => {
  for (const afterMs of STAGES_MS) {
    await push();
    await cluster.until(take({ timeoutMs: QUIET_MS, interruption: { how: 'reset', afterMs } }));
    await cluster.run(QUIET_MS);
  }
});

export const partitionDuringPop = scripted(async ({ cluster, push, take }) => {
  for (const afterMs of STAGES_MS) {
    await push();
    const taking = take({ timeoutMs: QUIET_MS });
    await cluster.run(afterMs);
    for (const name of cluster.names) cluster.isolate(name);
    await cluster.run(OUTAGE_MS);
    cluster.heal();
    await cluster.until(taking);
    await cluster.linked();
  }
});
