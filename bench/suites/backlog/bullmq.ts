/** BullMQ with its default settings. The setups write jobs directly, which is several times as fast as running them. */
import assert from 'node:assert/strict';
import { splitAddress } from '../../../src/ports/network.ts';
import { poll } from '../../harness/shell.ts';
import { writeBacklog, writeJobs } from '../queue/backlog.ts';
import {
  dataOf,
  JOB_NAME,
  loadBullmq,
  type Queue,
  type Worker,
  type WorkerOptions,
} from '../queue/client.ts';
import { expectCount, expectKeys, fill, type Scene, type Situations } from './situation.ts';

const HOUR_MS = 3_600_000;
const POLLING = { intervalMs: 20, limitMs: 60_000 };
const KEPT_JOBS = 10;
/** bull-board's "Clean all" passes this grace period, and no limit. */
const CLEAN_GRACE_MS = 5000;

export const BULLMQ_SITUATIONS = {
  stalled: {
    fullSize: 5000,
    summary: 'BullMQ jobs are active without locks; a worker moves them back and completes one',
    async prepare(scene) {
      const { name, size, redis, address, host } = scene;
      const queue = await openQueue(scene);
      await writeJobs(name, size, { processedOn: hourAgo(scene), ats: 1 }, address, host);
      await fill(redis, ['LPUSH', queue.toKey('active')], size, (index) => [index + 1]);
      await markStalled(scene, queue);
      return async () => {
        const stalled = new Set<string>();
        await work(scene, {}, (worker, done) => {
          worker.on('stalled', (id) => stalled.add(id));
          worker.on('completed', () => stalled.size === size && done());
        });
        return async () => {
          // A closing worker may have fetched one more job.
          assert.ok((await queue.getActiveCount()) <= 1, 'jobs are still active');
          expectCount('jobs', await queue.getJobCountByTypes('wait', 'active', 'completed'), size);
          for (const id of [1, size])
            expectCount(`stalls of job ${id}`, (await queue.getJob(`${id}`))?.stalledCounter, 1);
        };
      };
    },
  },

  'remove-on-complete': {
    fullSize: 50_000,
    summary: `BullMQ jobs are kept; a worker that keeps ${KEPT_JOBS} completes two more`,
    async prepare(scene) {
      const queue = await withCompletedJobs(scene);
      const added = [await queue.add(JOB_NAME, dataOf(0)), await queue.add(JOB_NAME, dataOf(1))];
      return async () => {
        const completed: unknown[] = [];
        await work(scene, { removeOnComplete: { count: KEPT_JOBS } }, (worker, done) =>
          worker.on('completed', ({ id }) => completed.push(id) === added.length && done()),
        );
        return async () => {
          const kept = Math.min(KEPT_JOBS, scene.size + added.length);
          assert.deepEqual(completed.sort(), added.map(({ id }) => id).sort());
          expectCount('completed jobs', await queue.getCompletedCount(), kept);
          await expectJobKeys(scene, queue, kept);
        };
      };
    },
  },

  drain: {
    fullSize: 50_000,
    summary: 'BullMQ jobs wait; drain() removes them',
    async prepare(scene) {
      const queue = await openQueue(scene);
      await writeBacklog(scene.name, scene.size, scene.address, scene.host);
      return async () => {
        await queue.drain();
        return () => expectEmpty(scene, queue);
      };
    },
  },

  clean: {
    fullSize: 50_000,
    summary: 'BullMQ jobs are completed; clean() removes them, 10,000 per script',
    async prepare(scene) {
      const queue = await withCompletedJobs(scene);
      return async () => {
        const ids = await queue.clean(CLEAN_GRACE_MS, 0, 'completed');
        return () => {
          expectCount('cleaned jobs', new Set(ids).size, scene.size);
          return expectEmpty(scene, queue);
        };
      };
    },
  },

  flow: {
    fullSize: 10_000,
    summary: 'children of one BullMQ flow are added',
    async prepare(scene) {
      const { size, address, host } = scene;
      const queue = await openQueue(scene);
      const { FlowProducer } = await loadBullmq();
      const producer = new FlowProducer({ connection: splitAddress(address) });
      // `close` would wait for a flow that may never end.
      host.track({ stop: () => producer.disconnect() });
      await producer.waitUntilReady();
      const job = { name: JOB_NAME, queueName: queue.name };
      const children = Array.from({ length: size }, (_, i) => ({ ...job, data: dataOf(i) }));
      return async () => {
        await producer.add({ ...job, children });
        return async () => {
          expectCount('waiting jobs', await queue.getWaitingCount(), size);
          const [parent] = await queue.getWaitingChildren();
          expectCount('children', (await parent?.getDependenciesCount())?.unprocessed, size);
        };
      };
    },
  },
} satisfies Situations;

async function openQueue({ name, address, host }: Scene): Promise<Queue> {
  const { Queue } = await loadBullmq();
  const queue = new Queue(name, { connection: splitAddress(address) });
  // `close` would wait for a script that may never end.
  host.track({ stop: () => queue.disconnect() });
  await queue.waitUntilReady();
  return queue;
}

async function newWorker({ name, address, host }: Scene, options: Partial<WorkerOptions>): Promise<Worker> {
  const { Worker } = await loadBullmq();
  const worker = new Worker(name, async () => {}, { connection: splitAddress(address), ...options });
  host.track({ stop: () => worker.close(true) });
  return worker;
}

/** Runs a worker until `listen` calls `done`. @throws if a job fails, or the store returns an error. */
async function work(
  scene: Scene,
  options: Partial<WorkerOptions>,
  listen: (worker: Worker, done: () => void) => void,
): Promise<void> {
  const worker = await newWorker(scene, options);
  await new Promise<void>((resolve, reject) => {
    worker.on('failed', (_, error) => reject(error));
    // A lock renewal that waited behind a long script finds its job completed. BullMQ reports that, and goes on.
    worker.on('error', (error) =>
      error.name === 'ReplyError' ? reject(error) : scene.host.shell.say(`BullMQ: ${error.message}`),
    );
    listen(worker, resolve);
  });
  await worker.close();
}

/** BullMQ marks the active jobs in one check, and moves them in the next. Runs the first, and skips the 30 s between them. */
async function markStalled(scene: Scene, queue: Queue): Promise<void> {
  const { redis, size, host } = scene;
  const worker = await newWorker(scene, { autorun: false });
  await worker.startStalledCheckTimer();
  const isMarked = async () => (await redis.scard(queue.toKey('stalled'))) === size;
  assert.ok(await poll(host.shell.clock, POLLING, isMarked), 'the first check did not mark the jobs');
  await worker.close();
  await redis.del(queue.toKey('stalled-check'));
}

async function withCompletedJobs(scene: Scene): Promise<Queue> {
  const { name, size, redis, address, host } = scene;
  const queue = await openQueue(scene);
  const finishedOn = hourAgo(scene);
  const fields = { processedOn: finishedOn, finishedOn, returnvalue: 'null', ats: 1, atm: 1 };
  await writeJobs(name, size, fields, address, host);
  await fill(redis, ['ZADD', queue.toKey('completed')], size, (index) => [finishedOn + index, index + 1]);
  return queue;
}

function hourAgo({ host }: Scene): number {
  return Math.floor(host.shell.clock.wallMs()) - HOUR_MS;
}

async function expectEmpty(scene: Scene, queue: Queue): Promise<void> {
  expectCount('jobs', await queue.getJobCountByTypes(), 0);
  await expectJobKeys(scene, queue, 0);
}

function expectJobKeys({ redis }: Scene, queue: Queue, expected: number): Promise<void> {
  return expectKeys(redis, queue.toKey('[0-9]*'), expected);
}
