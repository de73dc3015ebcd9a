/** A BullMQ queue whose producer, workers and event listener use different nodes. All close with the test. */
import { randomUUID } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import {
  FlowProducer,
  type Job,
  type Processor,
  Queue,
  QueueEvents,
  Worker,
  type WorkerOptions,
} from 'bullmq';
import type { Test } from 'tap';
import { splitAddress } from '../../../src/ports/network.ts';
import { BOUND_MS, until } from '../../process/program.ts';
import { startServers } from '../servers.ts';

export async function openQueue(t: Test) {
  const { addresses } = await startServers(t);
  const name = randomUUID();
  let opened = 0;
  const nextNode = () => ({ connection: splitAddress(addresses[opened++ % addresses.length]!) });
  const own = <T extends EventEmitter & { close(): Promise<void> }>(part: T): T => {
    t.teardown(() => part.close());
    return part.on('error', (error) => t.error(error));
  };
  const queue = own(new Queue(name, nextNode()));
  // From the start of the stream, because a first read from `$` could arrive after the first event.
  const events = own(new QueueEvents(name, { ...nextNode(), lastEventId: '0' }));
  return {
    queue,
    events,
    flows: () => own(new FlowProducer(nextNode())),
    work: (processor: Processor | null, options: Partial<WorkerOptions> = {}) =>
      own(new Worker(name, processor, { ...nextNode(), ...options })),
    addMany: (length: number) => queue.addBulk(Array.from({ length }, (_, data) => ({ name: 'job', data }))),
    resultOf: (job: Job) => job.waitUntilFinished(events, BOUND_MS),
    completed: (count: number) =>
      until(`${count} jobs are completed`, async () => (await queue.getCompletedCount()) === count),
  };
}
