/** A producer and a consumer of numbered jobs, on BullMQ and on a consumer group, both in Sentinel mode. */
import { setTimeout as delay } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { messageOf } from '../../src/base/errors.ts';
import { splitAddress } from '../../src/ports/network.ts';

const ADD_PAUSE_MS = 100;
/** Longer than the pause, so that each fault finds jobs in progress. */
const JOB_MS = 200;
const CONCURRENCY = 8;
/** A job that a failed node had handed out returns after this long. */
const LOCK_MS = 2000;
/** Well below the socket timeout, which detects a paused node. */
const BLOCK_MS = 500;
const STREAM = 'jobs';
const GROUP = 'workers';

type Entry = [id: string, fields: [name: string, job: string]];

/** What became of the jobs of one queue, over all its applications. */
export class Ledger {
  sent = 0;
  readonly acknowledged: number[] = [];
  readonly runs = new Map<number, number>();
  readonly errors = new Set<string>();
  readonly onError = (error: unknown) => void this.errors.add(messageOf(error).replace(/\d+/g, 'N'));

  get notRun(): number[] {
    return this.acknowledged.filter((job) => !this.runs.has(job));
  }

  get repeated(): number {
    return [...this.runs.values()].filter((count) => count > 1).length;
  }

  async run(job: number): Promise<void> {
    this.runs.set(job, (this.runs.get(job) ?? 0) + 1);
    await delay(JOB_MS);
  }

  /** Adds jobs until the returned function is called. */
  produce({ add }: Application): () => Promise<void> {
    return repeat(this, async () => {
      const job = ++this.sent;
      await add(job);
      this.acknowledged.push(job);
      await delay(ADD_PAUSE_MS);
    });
  }
}

/** It consumes jobs until it is closed. */
export interface Application {
  add(job: number): Promise<unknown>;
  /** The jobs that the store considers in progress or failed. */
  unfinished(): Promise<number>;
  close(): Promise<void>;
}

export async function startBullmq(sentinels: readonly string[], ledger: Ledger): Promise<Application> {
  const connection = optionsFor(sentinels);
  const queue = new Queue<{ job: number }>('jobs', { connection }).on('error', ledger.onError);
  const worker = new Worker<{ job: number }>('jobs', ({ data }) => ledger.run(data.job), {
    connection,
    concurrency: CONCURRENCY,
    drainDelay: BLOCK_MS / 1000,
    lockDuration: LOCK_MS,
    stalledInterval: LOCK_MS / 2,
    // Otherwise BullMQ fails a job that two faults have hit.
    maxStalledCount: 100,
    runRetryDelay: ADD_PAUSE_MS,
  }).on('error', ledger.onError);
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  return {
    // Delayed jobs are acknowledged before a fault, and fetched after it.
    add: (job) => queue.add('job', { job }, { delay: job % 2 === 0 ? JOB_MS : 0 }),
    unfinished: () => queue.getJobCountByTypes('waiting', 'delayed', 'active', 'failed'),
    async close() {
      await worker.close();
      await queue.close();
    },
  };
}

export async function startConsumerGroup(sentinels: readonly string[], ledger: Ledger): Promise<Application> {
  const producer = new Redis(optionsFor(sentinels)).on('error', ledger.onError);
  const consumer = new Redis(optionsFor(sentinels)).on('error', ledger.onError);
  const name = `after-${ledger.sent}`;
  if (ledger.sent === 0) await producer.xgroup('CREATE', STREAM, GROUP, 0, 'MKSTREAM');
  const stop = repeat(ledger, async () => {
    const [, claimed] = (await consumer.xautoclaim(STREAM, GROUP, name, LOCK_MS, 0)) as [string, Entry[]];
    const read = await consumer.xreadgroup('GROUP', GROUP, name, 'BLOCK', BLOCK_MS, 'STREAMS', STREAM, '>');
    const entries = [...claimed, ...((read as [string, Entry[]][] | null)?.[0]?.[1] ?? [])];
    await Promise.all(entries.map(([, [, job]]) => ledger.run(Number(job))));
    if (entries.length > 0) await consumer.xack(STREAM, GROUP, ...entries.map(([id]) => id));
  });
  return {
    add: (job) => producer.xadd(STREAM, '*', 'job', job),
    unfinished: async () => Number((await producer.xpending(STREAM, GROUP))[0]),
    async close() {
      await stop();
      producer.disconnect();
      consumer.disconnect();
    },
  };
}

function optionsFor(sentinels: readonly string[]) {
  return {
    name: 'mymaster',
    sentinels: sentinels.map(splitAddress),
    connectTimeout: 1000,
    sentinelCommandTimeout: 1000,
    socketTimeout: 2000,
    retryStrategy: () => ADD_PAUSE_MS,
  };
}

/** Repeats `step`, also after an error, until the returned function is called. */
function repeat(ledger: Ledger, step: () => Promise<void>): () => Promise<void> {
  let isStopped = false;
  const ended = (async () => {
    while (!isStopped)
      await step().catch((error) => {
        ledger.onError(error);
        return delay(ADD_PAUSE_MS);
      });
  })();
  return () => {
    isStopped = true;
    return ended;
  };
}
