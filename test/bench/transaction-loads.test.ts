import type { Redis } from 'ioredis';
import t from 'tap';
import { hotScript, jobs, type Load, newPairs, sum } from '../../bench/suites/transactions/loads.ts';

/** Runs two operations and the final check against a server that sends these replies. */
async function run(load: Load, replies: unknown[], failures = 0): Promise<void> {
  const next = async () => replies.shift();
  const ignore = async () => {};
  const multi = {
    incr: (): object => multi,
    exec: async () => [
      [null, await next()],
      [null, await next()],
    ],
  };
  const server = {
    script: ignore,
    mset: ignore,
    multi: () => multi,
    evalsha: next,
    get: next,
    llen: next,
    exists: next,
  };
  const { operate, verify } = await load([server as unknown as Redis], 'k:');
  await operate(0);
  await operate(0);
  await verify?.(failures);
}

t.test('each load rejects wrong results', async (t) => {
  const queue = jobs(() => [0, 0]);
  const job = (id: string, attempts = 1) => [id, attempts, 'x'.repeat(100)];
  const cases: [Load, unknown[], RegExp][] = [
    [hotScript, [1, 1], /two operations returned 1/],
    [hotScript, [1, 2, '1'], /k:count is 1/],
    [hotScript, [1, 2, '3'], /k:count is 3/],
    [sum(''), [500_500, 500_499], /the sum is 500499/],
    [newPairs, [1, 2], /k:0a is 1, but k:0b is 2/],
    [queue, [1, job('1', 2)], /job 1 is missing or was taken before/],
    [queue, [1, job('1'), 2, job('2'), '2', 1], /k:wait is 1/],
    [queue, [1, job('1'), 2, job('2'), '2', 0, 1], /number of locks is 1/],
  ];
  for (const [load, replies, message] of cases) await t.rejects(run(load, replies), message);
});

t.test('an operation that failed may have taken effect', (t) => t.resolves(run(hotScript, [1, 3, '3'], 1)));
