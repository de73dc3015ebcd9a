/** BullMQ with its default settings, on ioredis in Sentinel mode. */
import type { ConnectionOptions, Queue, Worker, WorkerOptions } from 'bullmq';
import type { Clock } from '../../../src/ports/clock.ts';
import { type Address, splitAddress } from '../../../src/ports/network.ts';
import type { Host } from '../../harness/host.ts';
import { SERVICE_NAME } from '../../servers/redis-sentinels.ts';

export type { ConnectionOptions, Queue, Worker, WorkerOptions };

export const JOB_NAME = 'job';
const TEXT = 'x'.repeat(80);

export interface JobData {
  /** Identifies the job, because a store that loses one gives its id to the next. 0 in the initial backlog. */
  readonly serial: number;
  readonly text: string;
}

export interface AddedJob {
  readonly id: string;
  readonly serial: number;
}

export interface WorkerEvents {
  onStart?(serial: number): void;
  onCompleted(): void;
}

export interface JobQueue {
  readonly clock: Clock;
  add(): Promise<AddedJob>;
  /** Runs jobs that do nothing, until `meanwhile` ends. */
  withWorker<T>(concurrency: number, events: WorkerEvents, meanwhile: () => Promise<T>): Promise<T>;
  /** Counts the jobs that a worker will never get. @param newest they are among this many last added. */
  countMissing(jobs: readonly AddedJob[], newest: number): Promise<number>;
}

export function dataOf(serial: number): JobData {
  return { serial, text: TEXT };
}

function connectionTo(sentinels: readonly Address[]): ConnectionOptions {
  return { name: SERVICE_NAME, sentinels: sentinels.map(splitAddress) };
}

/** Imports the package on demand, to keep it out of the other suites' load generators. */
export function loadBullmq(): Promise<typeof import('bullmq')> {
  return import('bullmq');
}

export async function openQueue(name: string, sentinels: readonly Address[], host: Host): Promise<JobQueue> {
  const { Queue, Worker } = await loadBullmq();
  const connection = connectionTo(sentinels);
  const onError = (error: Error) => {
    // Errors with a code come from the sockets of the killed server.
    if (!('code' in error)) host.shell.say(`BullMQ: ${error.message}`);
  };
  const queue = host.closing(new Queue<JobData>(name, { connection }).on('error', onError));
  await queue.waitUntilReady();
  let added = 0;
  return {
    clock: host.shell.clock,
    async add() {
      const { id, data } = await queue.add(JOB_NAME, dataOf(++added));
      return { id: id!, serial: data.serial };
    },
    async withWorker(concurrency, { onStart, onCompleted }, meanwhile) {
      const worker = new Worker<JobData>(name, async ({ data }) => onStart?.(data.serial), {
        connection,
        concurrency,
      });
      worker.on('completed', onCompleted).on('error', onError);
      try {
        await worker.waitUntilReady();
        const result = await meanwhile();
        await worker.close();
        return result;
      } catch (error) {
        // A graceful close would wait for a store that may be gone.
        await worker.close(true);
        throw error;
      }
    },
    countMissing: (jobs, newest) => countMissing(queue, jobs, newest),
  };
}

/** An active job whose worker never got it returns to the queue when its lock expires. */
async function countMissing(
  queue: Queue<JobData>,
  jobs: readonly AddedJob[],
  newest: number,
): Promise<number> {
  const queued = new Set(await queue.getRanges(['wait', 'active'], 0, newest));
  let missing = 0;
  for (const { id, serial } of jobs)
    if (!queued.has(id) || (await queue.getJob(id))?.data.serial !== serial) missing++;
  return missing;
}
