/** What one connection may have watched. */
import t from 'tap';
import { Transaction } from '../../../src/gateway/redis/clients/transaction.ts';

const WATCH = { if: [1, 1] } as const;

t.test('WATCH fails over the memory limit, and EXEC then does nothing', async (t) => {
  const transaction = new Transaction();
  const watch = (i: number): Promise<void> =>
    transaction.watch(String(i).padStart(8192, '0'), async () => WATCH);
  let problem = '';
  let keys = 0;
  for (; problem === '' && keys < 20_000; keys++) {
    await watch(keys).catch((error) => {
      problem = error.message;
    });
  }
  t.matchStrict(problem, /^ERR watched keys are over the limit of \d+ bytes; send UNWATCH/);
  await t.rejects(watch(keys));
  const { watched } = transaction.end();
  t.equal(watched.size, keys, 'what is refused then is not kept');
  t.strictSame([...watched.values()].at(-1), undefined, 'it counts as changed');
  await watch(0);
  t.equal(transaction.end().watched.size, 1, 'a new transaction begins anew');
});
