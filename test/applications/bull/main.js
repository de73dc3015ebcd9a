/** Bull 4, with a producer and a worker on different nodes. It prints its results for report.ts. */
import { deepStrictEqual as equal, ok, rejects } from 'node:assert';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import Queue from 'bull';

const CHECK_MS_MAX = 120_000;
let queueCount = 0;

/** Runs `body` on two instances of a new queue. An error event of either fails the check. */
async function check(name, body) {
  const queueName = `queue${queueCount++}`;
  const queues = process.argv.slice(2).map((address) => new Queue(queueName, `redis://${address}`));
  const failed = new Promise((_, reject) => {
    for (const queue of queues) queue.on('error', reject);
    setTimeout(() => reject(new Error('timed out')), CHECK_MS_MAX);
  });
  try {
    await Promise.race([body(...queues), failed]);
    console.log(`pass\t${name}`);
  } catch (error) {
    console.log(`fail\t${name}\t${String(error).replaceAll('\n', ' ')}`);
  }
  await Promise.allSettled(queues.map((queue) => queue.close(true)));
}

async function until(condition) {
  while (!(await condition())) await delay(50);
}

const numbers = (count) => Array.from({ length: count }, (_, n) => n);
const addJobs = (queue, count, optionsOf = () => ({})) =>
  queue.addBulk(numbers(count).map((n) => ({ data: { n }, opts: optionsOf(n) })));
const completed = (queue, count) => until(async () => (await queue.getCompletedCount()) === count);
const keysOf = (queue, pattern) => queue.client.keys(queue.toKey(pattern));

await check('two workers process each job once', async (producer, worker) => {
  const seen = [];
  for (const queue of [producer, worker]) queue.process(4, async (job) => seen.push(job.data.n));
  await addJobs(producer, 100);
  await completed(producer, 100);
  equal(
    seen.toSorted((a, b) => a - b),
    numbers(100),
  );
});

await check("the producer gets a job's progress, log and result", async (producer, worker) => {
  const progress = once(producer, 'global:progress');
  await once(producer, 'registered:global:progress');
  worker.process(async (job) => {
    await job.progress(50);
    await job.log('halfway');
    return 2 * job.data.n;
  });
  const job = await producer.add({ n: 21 });
  equal(await job.finished(), 42);
  equal(await progress, [job.id, 50]);
  equal(await producer.getJobLogs(job.id), { logs: ['halfway'], count: 1 });
});

await check('jobs run by priority', async (producer, worker) => {
  await addJobs(producer, 4, (n) => ({ priority: 4 - n }));
  const seen = [];
  worker.process(async (job) => seen.push(job.data.n));
  await completed(producer, 4);
  equal(seen, [3, 2, 1, 0]);
});

await check('a delayed job runs when it is due or promoted', async (producer, worker) => {
  worker.process(async () => Date.now());
  const [soon, late] = await addJobs(producer, 2, (n) => ({ delay: [500, 3_600_000][n] }));
  ok((await soon.finished()) >= soon.timestamp + 500);
  equal(await late.getState(), 'delayed');
  await late.promote();
  await late.finished();
});

await check('a repeatable job repeats', async (producer, worker) => {
  worker.process(async () => {});
  await producer.add({}, { repeat: { every: 500, limit: 3 } });
  await completed(producer, 3);
});

await check('a failing job is retried with backoff, and then on request', async (producer, worker) => {
  let attempts = 0;
  worker.process(async () => {
    if (++attempts <= 3) throw new Error(`attempt ${attempts}`);
  });
  const job = await producer.add({}, { attempts: 3, backoff: 100 });
  await until(() => job.isFailed());
  await rejects(job.finished(), /attempt 3/);
  await job.retry();
  await completed(producer, 1);
});

await check('a paused queue holds its jobs until it resumes', async (producer, worker) => {
  worker.process(async () => {});
  await producer.pause();
  await addJobs(producer, 3);
  equal(await worker.getPausedCount(), 3);
  await producer.resume();
  await completed(producer, 3);
});

await check('empty removes 1,000 waiting jobs', async (producer, worker) => {
  await addJobs(producer, 1000);
  await worker.empty();
  equal(await producer.count(), 0);
  equal(await keysOf(producer, '[0-9]*'), []);
});

await check('removeJobs removes the 500 jobs that match', async (producer, worker) => {
  await addJobs(producer, 502, (n) => ({ jobId: `${n < 2 ? 'keep' : 'drop'}-${n}` }));
  await worker.removeJobs('drop-*');
  equal((await producer.getWaiting()).map(({ id }) => id).sort(), ['keep-0', 'keep-1']);
  equal(await keysOf(producer, 'drop-*'), []);
});

await check('clean removes completed jobs', async (producer, worker) => {
  worker.process(async () => {});
  await addJobs(producer, 20);
  await completed(producer, 20);
  // It spares jobs that finished in the same millisecond.
  await delay(5);
  equal((await producer.clean(0)).length, 20);
  equal(await keysOf(worker, '[0-9]*'), []);
});

await check('obliterate leaves no keys', async (producer, worker) => {
  await addJobs(producer, 200, (n) => ({ delay: (n % 2) * 3_600_000 }));
  await worker.obliterate();
  equal(await keysOf(producer, '*'), []);
});

// Timers are still set, and a check that timed out may still be polling.
process.stdout.write('done\n', () => process.exit(0));
