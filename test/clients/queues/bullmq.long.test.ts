/** BullMQ with its default settings. */
import t from 'tap';
import { until } from '../../process/program.ts';
import { openQueue } from './bullmq-rig.ts';

const HOUR_MS = 3_600_000;

t.test('workers on all nodes run each job once', async (t) => {
  const { work, addMany, completed } = await openQueue(t);
  const runs: number[] = [];
  for (let i = 0; i < 3; i++) work(async ({ data }) => runs.push(data), { concurrency: 5 });
  const jobs = await addMany(50);
  await completed(jobs.length);
  t.strictSame(
    runs.toSorted((a, b) => a - b),
    jobs.map(({ data }) => data),
  );
});

t.test('QueueEvents reports the life of a job in order', async (t) => {
  const { queue, events, work } = await openQueue(t);
  const life = ['added', 'waiting', 'active', 'progress', 'completed', 'drained'] as const;
  const seen: string[] = [];
  for (const name of life) events.on(name, () => seen.push(name));
  work(async (job) => {
    await job.updateProgress(50);
    await job.log('half');
    return { painted: job.data.color };
  });
  const { id } = await queue.add('paint', { color: 'écru' });
  await until('the queue is drained', () => seen.includes('drained'));
  t.strictSame(seen, life);
  t.hasStrict(await queue.getJob(id!), { progress: 50, returnvalue: { painted: 'écru' } });
  t.strictSame(await queue.getJobLogs(id!), { logs: ['half'], count: 1 });
});

t.test('a delayed job runs when it is due or promoted', async (t) => {
  const { queue, work, resultOf } = await openQueue(t);
  work(async ({ name, timestamp }) => (name === 'soon' ? Date.now() - timestamp >= 300 : name));
  const late = await queue.add('late', {}, { delay: HOUR_MS });
  t.equal(await resultOf(await queue.add('soon', {}, { delay: 300 })), true);
  t.equal(await late.getState(), 'delayed');
  await late.promote();
  t.equal(await resultOf(late), 'late');
});

t.test('a failing job is retried until its attempts are used up', async (t) => {
  const { queue, work, resultOf, completed } = await openQueue(t);
  work(async ({ attemptsMade }) => {
    if (attemptsMade < 2) throw new Error(`attempt ${attemptsMade + 1}`);
    return attemptsMade + 1;
  });
  const backoff = { type: 'exponential', delay: 50 };
  t.equal(await resultOf(await queue.add('job', {}, { attempts: 3, backoff })), 3);
  await t.rejects(resultOf(await queue.add('job', {}, { attempts: 2 })), /attempt 2/);
  await queue.retryJobs();
  await completed(2);
});

t.test('a resumed queue runs its jobs by priority, without duplicates', async (t) => {
  const { queue, work, completed } = await openQueue(t);
  const order: number[] = [];
  await queue.pause();
  work(async ({ data }) => order.push(data));
  for (const priority of [2_000_000, 5, 1, 5, 0, 70])
    await queue.add('job', priority, { priority, deduplication: { id: `p${priority}` } });
  await queue.resume();
  await completed(5);
  t.strictSame(order, [0, 1, 5, 70, 2_000_000]);
});

t.test('a parent in a flow gets the results of its children, or fails with them', async (t) => {
  const { queue, flows, work, resultOf } = await openQueue(t);
  work(async (job) => {
    if (job.data < 0) throw new Error('negative');
    return Object.values<number>(await job.getChildrenValues()).reduce((sum, n) => sum + n, job.data);
  });
  const producer = flows();
  const job = (data: number) => ({ name: 'sum', queueName: queue.name, data });
  const tree = await producer.add({
    ...job(1),
    children: [job(2), { ...job(4), children: [job(8), job(16)] }],
  });
  t.equal(await resultOf(tree.job), 31);
  const failing = await producer.add({
    ...job(1),
    children: [{ ...job(-1), opts: { failParentOnFailure: true } }],
  });
  await t.rejects(resultOf(failing.job), /child .* failed/);
});

t.test('a flow that is too long for the event loop adds all its jobs', async (t) => {
  const { queue, flows } = await openQueue(t);
  const job = { name: 'job', queueName: queue.name };
  await flows().add({ ...job, children: Array.from({ length: 1100 }, () => job) });
  t.equal(await queue.getJobCountByTypes('waiting', 'waiting-children'), 1101);
});

t.test('workers on different nodes share a rate limit', async (t) => {
  const { queue, work, addMany, completed } = await openQueue(t);
  const limiter = { max: 3, duration: HOUR_MS };
  await addMany(5);
  const workers = [work(null, { limiter }), work(null, { limiter })];
  const fetched = await Promise.all(
    [0, 1, 0, 1, 0].map((i) => workers[i]!.getNextJob('token', { block: false })),
  );
  t.equal(fetched.filter(Boolean).length, 3);
  await queue.removeRateLimitKey();
  work(async () => {}, { limiter: { max: 1, duration: 200 } });
  await completed(2);
});

t.test('job schedulers repeat by interval and by cron pattern', async (t) => {
  const { queue, work, completed } = await openQueue(t);
  const runs: string[] = [];
  work(async ({ name }) => runs.push(name));
  await queue.upsertJobScheduler('interval', { every: 200, limit: 3 });
  await queue.upsertJobScheduler('cron', { pattern: '* * * * * *', limit: 2 });
  await completed(5);
  t.strictSame(runs.sort(), ['cron', 'cron', 'interval', 'interval', 'interval']);
  t.equal(await queue.getDelayedCount(), 0);
});

t.test('the job of a vanished worker runs again', async (t) => {
  const { queue, work, resultOf } = await openQueue(t);
  const job = await queue.add('job', {});
  await work(null, { lockDuration: 100 }).getNextJob('token');
  work(async ({ attemptsStarted }) => attemptsStarted, { stalledInterval: 200 });
  t.equal(await resultOf(job), 2);
});
