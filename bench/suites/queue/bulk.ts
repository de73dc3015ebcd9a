/** Steps in which one script or transaction of BullMQ changes many jobs. */
import assert, { AssertionError } from 'node:assert/strict';
import { messageOf } from '../../../src/base/errors.ts';
import type { Address } from '../../../src/ports/network.ts';
import { pause } from '../../../src/ports/pause.ts';
import type { Host } from '../../harness/host.ts';
import { growthPer } from '../../harness/statistics.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { type ConnectionOptions, connectionTo, dataOf, JOB_NAME, loadBullmq, type Queue } from './client.ts';

const JOBS_PER_ADD = 100;
const DELAY_MS = 1;
/** Lets the jobs become due, and the nodes release the locks of the last adds. */
const SETTLE_MS = 100;

/** Prepares a new queue, and returns the step to time. The step leaves `jobs` jobs waiting or active. */
export type BulkStep = (
  queue: Queue,
  jobs: number,
  connection: ConnectionOptions,
  host: Host,
) => Promise<() => Promise<unknown>>;

/** Null if the step failed. */
export interface BulkTurn {
  readonly elapsedUs: number | null;
  readonly cpuUsPerJob: number | null;
  readonly errors: number;
}

/** A worker's fetch first promotes the delayed jobs that are due. */
export const preparePromotion: BulkStep = async (queue, jobs, connection, host) => {
  const { Worker } = await loadBullmq();
  for (let added = 0; added < jobs; added += JOBS_PER_ADD)
    await queue.addBulk(newJobs(Math.min(JOBS_PER_ADD, jobs - added), { opts: { delay: DELAY_MS } }));
  const worker = host.closing(new Worker(queue.name, null, { connection }));
  await worker.waitUntilReady();
  return () => worker.getNextJob('token', { block: false });
};

/** A flow is one MULTI with a script for each job. */
export const prepareFlow: BulkStep = async ({ name: queueName }, jobs, connection, host) => {
  const { FlowProducer } = await loadBullmq();
  const producer = new FlowProducer({ connection });
  // `close` would wait for a flow that may never end.
  host.track({ stop: () => producer.disconnect() });
  await producer.waitUntilReady();
  return () => producer.add({ name: JOB_NAME, queueName, children: newJobs(jobs, { queueName }) });
};

interface Servers {
  readonly addresses: readonly Address[];
  readonly pids: readonly number[];
}

/** An error costs only this turn. @throws AssertionError if the step succeeds without making its jobs ready. */
export function measureBulk(
  prepare: BulkStep,
  name: string,
  jobs: number,
  servers: Servers,
  host: Host,
): Promise<BulkTurn> {
  return timeStep(prepare, name, jobs, servers, host).catch((error) => {
    if (error instanceof AssertionError) throw error;
    host.checkNotInterrupted();
    host.shell.say(`BullMQ: ${messageOf(error)}`);
    return { elapsedUs: null, cpuUsPerJob: null, errors: 1 };
  });
}

async function timeStep(
  prepare: BulkStep,
  name: string,
  jobs: number,
  { addresses, pids }: Servers,
  host: Host,
): Promise<BulkTurn> {
  const { Queue } = await loadBullmq();
  const { clock } = host.shell;
  const connection = connectionTo(addresses);
  const queue = host.closing(new Queue(name, { connection }));
  await queue.waitUntilReady();
  const step = await prepare(queue, jobs, connection, host);
  await pause(clock, SETTLE_MS);
  const cpuBeforeUs = preciseGroupCpuUs(pids);
  const startMs = clock.monotonicMs();
  await step();
  const elapsedUs = 1000 * (clock.monotonicMs() - startMs);
  assert.equal(
    await queue.getJobCountByTypes('wait', 'active'),
    jobs,
    `jobs are missing from the queue ${name}`,
  );
  // The count has waited for the release of the queue's locks, which follows the reply.
  return { elapsedUs, cpuUsPerJob: growthPer(cpuBeforeUs, preciseGroupCpuUs(pids), jobs), errors: 0 };
}

function newJobs<T extends object>(length: number, fields: T) {
  return Array.from({ length }, (_, i) => ({ name: JOB_NAME, data: dataOf(i), ...fields }));
}
