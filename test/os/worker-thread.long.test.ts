/** The worker port on a real thread. After each kind of failure, the next task runs. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { WorkerThread } from '../../src/os/worker-thread.ts';

let addedBytes = 0;
const worker = new WorkerThread({
  file: new URL('../support/fixtures/worker-main.js', import.meta.url),
  memory: {
    read: () => ({ usedBytes: process.memoryUsage.rss() + addedBytes, heapBytes: 0, heapLimitBytes: 0 }),
  },
  memoryLimit: () => 64 * 2 ** 20,
});
const echo = async (question: unknown) => question;

t.afterEach(async () => assert.equal(await worker.run('next', echo), 'next'));
t.teardown(() => worker.stop(new Error('the test has ended')));

t.test('a large value crosses four times, one slice per turn', async (t) => {
  const value = Array.from({ length: 4000 }, (_, i) => [i, new Uint8Array(1024).fill(i)]);
  let [turns, isRunning] = [0, true];
  const count = () => isRunning && ++turns && setImmediate(count);
  count();
  assert.deepEqual(await worker.run(value, echo), value);
  isRunning = false;
  t.ok(turns >= 4 * 7);
});

t.test('a thread that has shared memory stays only while that is little, and there is room', async (t) => {
  const staysAfter = async (mebibytes: number) => {
    const before = await worker.run('thread id', echo);
    await worker.run('question', () => [new Uint8Array(new SharedArrayBuffer(mebibytes * 2 ** 20))]);
    return (await worker.run('thread id', echo)) === before;
  };
  t.equal(await staysAfter(1), false, 'near the limit');
  addedBytes = -(2 ** 30);
  // Each array crosses twice.
  t.strictSame([await staysAfter(2), await staysAfter(2), await staysAfter(2)], [true, true, false]);
  addedBytes = 0;
});

t.test('an endless task is stopped', async (t) => {
  const stopLater = () => void setTimeout(() => worker.stop(new Error('stopped')), 20);
  await t.rejects(worker.run('spin', stopLater), { message: 'stopped' });
});

t.test('the error of an answer ends the task', async (t) => {
  await t.rejects(
    worker.run('question', () => Promise.reject(new Error('no answer'))),
    { message: 'no answer' },
  );
});

t.test('a crash or a full heap fails the task, definitely', async (t) => {
  await t.rejects(worker.run('throw', echo), { code: 'INTERNAL', definite: true, message: /a bug/ });
  for (const task of ['fill the heap', 'grow an array'])
    await t.rejects(worker.run(task, echo), { code: 'NO_SPACE', definite: true });
});

t.test(
  'a task ends if it takes the process over its limit, but not because the process was over it before',
  async (t) => {
    const grow = () => {
      addedBytes += 2 ** 30;
    };
    await t.rejects(worker.run('spin', grow), { code: 'NO_SPACE', message: /--max-memory/ });
    t.equal(
      await worker.run('question', () => new Promise((resolve) => setTimeout(resolve, 100, 'late'))),
      'late',
    );
  },
);

t.test('memory that the caches give back is no allowance for a task to exceed the limit', async (t) => {
  addedBytes = 2 ** 30;
  const yieldAndGrow = async () => {
    addedBytes = 0;
    await sleep(100);
    addedBytes = 2 ** 29;
    await sleep(100);
  };
  await t.rejects(worker.run('question', yieldAndGrow), { code: 'NO_SPACE' });
});

t.test('a task is not charged for what the previous thread allocates while it ends', async (t) => {
  const stopLater = () => void setTimeout(() => worker.stop(new Error('stopped')), 100);
  await t.rejects(worker.run('end slowly', stopLater), { message: 'stopped' });
  const next = worker.run('next', echo);
  addedBytes += 2 ** 30;
  t.equal(await next, 'next');
});
