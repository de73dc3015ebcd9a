/** The producers and consumers of a run with `--queues`. */
import { pause, within } from '../../../src/ports/pause.ts';
import { pick } from '../fault.ts';
import { roundTripMs } from '../options.ts';
import type { WorkloadContext } from '../workload.ts';
import { type Consumer, INTERRUPTIONS, type WaitPlan } from './consumer.ts';
import { type QueueContext, queueContextOf } from './context.ts';
import { findPolling } from './idle-waiters.ts';
import { LAYOUTS } from './layout.ts';
import { LibraryConsumer } from './library-consumer.ts';
import { PopQueue } from './pop-queue.ts';
import type { Queue } from './queue.ts';
import { RedisConsumer } from './redis-consumer.ts';
import { Sender } from './sender.ts';
import { StreamQueue } from './stream-queue.ts';

/** Of each shared queue. */
const PRODUCERS = 2;
const CONSUMERS = 4;
/** A shared queue also has an inspector. */
export const QUEUE_CLIENTS = LAYOUTS.reduce(
  (sum, { isLane }) => sum + (isLane ? 2 : PRODUCERS + CONSUMERS + 1),
  0,
);
/** The longest pauses between two commands. Some combinations keep a queue empty, and others build a backlog. */
const PRODUCER_THINK_MS = [600, 1500] as const;
const CONSUMER_THINK_MS = [20, 200, 1000] as const;
const INSPECTOR_THINK_MS = 4000;
const LANE_THINK_MS = 1500;
const TIMEOUTS_MS = [20, 250, 1000, 3000] as const;
const RETRY_MS = 200;
const ATTEMPTS_MAX = 50;

export class QueueWorkload {
  readonly activity = new Map<string, number>();
  readonly #context: QueueContext;
  readonly #recoveryMs: number;
  readonly #queues: readonly Queue[];
  readonly #senders: Sender[] = [];
  readonly #consumers: Consumer[] = [];
  readonly #problems: string[] = [];

  /** @param recoveryMs how long after the last fault a client may still be waiting for a job that is there, or for its timeout. */
  constructor(context: WorkloadContext, recoveryMs: number) {
    this.#context = queueContextOf(context);
    this.#recoveryMs = recoveryMs;
    this.#queues = LAYOUTS.map(
      (layout) => new (layout.type === 'stream' ? StreamQueue : PopQueue)(layout, this.#context),
    );
  }

  /** Needs time to pass, like all methods. */
  open(): Promise<void> {
    return this.#onEveryQueue('prepared', async (queue, sender) => (await queue.prepare?.(sender)) ?? true);
  }

  /** Resolves when the clients' time is over. */
  async run(): Promise<void> {
    const { cluster, endMs } = this.#context;
    const clients = this.#queues.flatMap((queue) =>
      queue.layout.isLane ? [this.#runLane(queue)] : this.#runShared(queue),
    );
    await within(cluster.clock, endMs + this.#recoveryMs - this.#now, Promise.all(clients));
    for (const { outstanding } of this.#consumers)
      if (outstanding !== undefined)
        this.#problems.push(`${outstanding}, is still blocked ${this.#recoveryMs} ms after the last fault`);
    for (const client of [...this.#consumers, ...this.#senders]) await client.close();
  }

  /** The cluster must have recovered. @returns all problems of the run. */
  async finish(): Promise<string[]> {
    this.#problems.push(...(await findPolling(this.#context)));
    await this.#onEveryQueue('read', (queue, sender) => queue.inspect(sender));
    const { cluster, doubtWatch } = this.#context;
    doubtWatch.sample();
    this.activity.set('outcomes in doubt', doubtWatch.doubts.length).set('pops undone', doubtWatch.returned);
    for (const queue of this.#queues) {
      const { problems, activity } = queue.check({
        crashes: cluster.crashes,
        stops: cluster.stops,
        doubts: doubtWatch.doubts,
      });
      this.#problems.push(...problems.map((text) => `${queue.layout.name}: ${text}`));
      for (const [what, count] of Object.entries(activity))
        this.activity.set(what, (this.activity.get(what) ?? 0) + count);
    }
    return this.#problems;
  }

  #runShared(queue: Queue): Promise<void>[] {
    const { random, options } = this.#context;
    const [producerMs, consumerMs] = [pick(PRODUCER_THINK_MS, random), pick(CONSUMER_THINK_MS, random)];
    // Jobs that are put back weaken the checks of order, so one of the list and the sorted set is spared.
    const isInterrupted = queue.layout.type !== (options.seed % 2 === 0 ? 'list' : 'zset');
    const producers = Array.from({ length: PRODUCERS }, () =>
      this.#repeat(producerMs, (sender) => queue.push(sender)),
    );
    const consumers = Array.from({ length: CONSUMERS }, (_, i) => {
      const consumer = this.#newConsumer(
        i === 0 && isInterrupted && queue.layout.type !== 'stream' ? LibraryConsumer : RedisConsumer,
      );
      return this.#repeat(consumerMs, (sender) =>
        queue.take(consumer, this.#drawPlan(isInterrupted), sender),
      );
    });
    return [...producers, ...consumers, this.#repeat(INSPECTOR_THINK_MS, (sender) => queue.inspect(sender))];
  }

  #runLane(queue: Queue): Promise<void> {
    const consumer = this.#newConsumer(RedisConsumer);
    return this.#repeat(RETRY_MS, async (sender) => {
      let isWaiting = true;
      const taken = queue.take(consumer, { timeoutMs: 0 }, sender).then(() => {
        isWaiting = false;
      });
      await this.#pause(this.#drawDelay(LANE_THINK_MS));
      while (isWaiting && !(await queue.push(sender))) await this.#pause(RETRY_MS);
      await taken;
    });
  }

  #drawPlan(mayInterrupt: boolean): WaitPlan {
    const { random } = this.#context;
    const timeoutMs = pick(TIMEOUTS_MS, random);
    if (!mayInterrupt || random.below(3) > 0) return { timeoutMs };
    return {
      timeoutMs,
      interruption: { how: pick(INTERRUPTIONS, random), afterMs: this.#drawDelay(timeoutMs) },
    };
  }

  /** Half of the delays end while a command that was just sent is making its first attempt. */
  #drawDelay(longMs: number): number {
    const { random, options } = this.#context;
    return random.next() * pick([3 * roundTripMs(options), longMs], random);
  }

  async #repeat(pauseMsMax: number, act: (sender: Sender) => Promise<unknown>): Promise<void> {
    const sender = this.#newSender();
    while (this.#now < this.#context.endMs) {
      await act(sender);
      await this.#pause(this.#context.random.next() * pauseMsMax);
    }
  }

  async #onEveryQueue(
    what: string,
    attempt: (queue: Queue, sender: Sender) => Promise<boolean>,
  ): Promise<void> {
    const sender = this.#newSender();
    for (const queue of this.#queues)
      for (let attempts = 1; !(await attempt(queue, sender)); attempts++) {
        if (attempts === ATTEMPTS_MAX) throw new Error(`${queue.layout.name} could not be ${what}`);
        await this.#pause(RETRY_MS);
      }
    await sender.close();
  }

  #newSender(): Sender {
    const sender = new Sender(`p${this.#senders.length}`, this.#context);
    this.#senders.push(sender);
    return sender;
  }

  #newConsumer(Kind: typeof RedisConsumer | typeof LibraryConsumer): Consumer {
    const consumer = new Kind(`q${this.#consumers.length}`, this.#context);
    this.#consumers.push(consumer);
    return consumer;
  }

  #pause(ms: number): Promise<void> {
    return pause(this.#context.cluster.clock, ms);
  }

  get #now(): number {
    return this.#context.cluster.clock.monotonicMs();
  }
}
