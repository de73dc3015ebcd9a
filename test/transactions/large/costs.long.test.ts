/** The steps and runs of a large attempt that removes jobs as BullMQ does: one of each job's six keys exists, and none is declared. */
import t from 'tap';
import type { TransactionView } from '../../../src/transactions/view.js';
import { budgetRig } from '../../budgets/rig.js';
import { bytes, get, sessionOn } from '../rig.js';
import { counting, largeCluster, numbered, put } from './rig.js';

const SUFFIXES = ['', ':logs', ':dependencies', ':processed', ':failed', ':unsuccessful'];

/** Cold and remote keys are first guessed to be absent, so the runs grow with the logarithm of their number. */
const CASES = [
  { names: ['a', 'b', 'c'], runs: { 80: 1, 800: 2 } },
  { names: ['a', 'b', 'c', 'd', 'e'], runs: { 80: 2, 800: 3 } },
];

for (const { names, runs } of CASES) {
  const cluster = await largeCluster(names);
  const a = sessionOn(cluster, 'a');
  for (const count of [80, 800] as const)
    await t.test(`${count} jobs on ${names.length} nodes`, async (t) => {
      const jobs = numbered(`${count}:job:`, count);
      const declared = numbered(`${count}:queue:`, 3);
      await cluster.until(Promise.all(jobs.map((job) => a.write(bytes(job), bytes('data')))));
      await cluster.run(100);
      const counts = counting(t);
      const run = (view: TransactionView) => {
        put(view, declared[0]!, 'trimmed');
        const keys = jobs.flatMap((job) => SUFFIXES.map((suffix) => bytes(job + suffix)));
        return keys.filter((key) => view.execute(key, { op: 'delete' }).done).length;
      };
      const outcome = await cluster.until(a.transact({ keys: declared.map(bytes), run }));
      await cluster.run(500);
      t.strictSame(outcome, { isCommitted: true, result: count });
      const { observe, ...rest } = counts;
      const [written, read] = [count + 1, 5 * count + 2];
      t.strictSame(rest, {
        attempts: 1,
        runs: runs[count],
        lock: written,
        isUnchanged: read,
        isLocked: written,
        release: written,
      });
      t.ok(observe <= read + written, `${observe} first reads`);
      t.notOk(
        names.some((name) => cluster.stored(name, `${jobs[0]}:logs`)),
        'an absent key has no tombstone',
      );
      t.equal(await cluster.until(get(a, jobs.at(-1)!)), undefined);
    });
}

/** A run on the worker predicts nothing, and is void while it misses keys. Doubling from 16 keys would take 6 and 9 runs. */
for (const [count, runs] of [
  [400, 2],
  [4000, 3],
] as const)
  t.test(`a long script deletes ${count} absent keys`, async (t) => {
    const options = { transactionLimits: { small: { keysMax: 2 } }, workLimits: { loopSteps: 1000 } };
    const { admin } = await budgetRig(['a'], options);
    const counts = counting(t);
    const script = `for _ = 1, 2000 do end for i = 1, ${count} do redis.call('del', 'job:' .. i) end return 1`;
    t.equal(await admin.run('EVAL', script, '3', 'x', 'y', 'z'), ':1');
    t.matchStrict(counts, { attempts: 1, runs, observe: count + 3, isUnchanged: count + 3, lock: 0 });
  });
