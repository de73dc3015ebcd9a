import t from 'tap';
import { Semaphore } from '../../src/base/semaphore.ts';

t.test('tasks run in order, and one above the capacity runs alone', async (t) => {
  const semaphore = new Semaphore(10);
  const totals: number[] = [];
  let total = 0;
  const task = async (bytes: number) => {
    total += bytes;
    totals.push(total);
    await new Promise(setImmediate);
    total -= bytes;
  };
  await Promise.all([4, 6, 25, 1, 2].map((bytes) => semaphore.run(bytes, () => task(bytes))));
  t.strictSame(totals, [4, 10, 25, 1, 3]);
});

t.test('a task that fails frees its weight', async (t) => {
  const semaphore = new Semaphore(1);
  const failing = semaphore.run(1, () => Promise.reject(new Error('refused')));
  const next = semaphore.run(1, async () => 'ran');
  await t.rejects(failing, /refused/);
  t.equal(await next, 'ran');
});

t.test('a larger capacity starts a waiting task', async (t) => {
  const semaphore = new Semaphore(1);
  void semaphore.run(1, () => new Promise(() => {}));
  const next = semaphore.run(1, async () => 'ran');
  semaphore.resize(2);
  t.equal(await next, 'ran');
});
