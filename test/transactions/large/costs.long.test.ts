/** The steps and runs of a large attempt that removes jobs as BullMQ does: one of each job's six keys exists, and none is declared. */
import t from 'tap';
import { slicesOf } from '../../../src/base/slices.ts';
import { WorkBudget } from '../../../src/scheduling/work-budget.ts';
import { BlockingStates } from '../../../src/transactions/long/blocking-states.ts';
import type { TransactionView } from '../../../src/transactions/view.ts';
import { budgetRig, times } from '../../budgets/rig.ts';
import { checkAtMost } from '../../support/cost-bounds.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';
import { bytes, countersOn, get, sessionOn } from '../rig.ts';
import { counting, largeCluster, numbered, put } from './rig.ts';

const SUFFIXES = ['', ':logs', ':dependencies', ':processed', ':failed', ':unsuccessful'];

/** Cold and remote keys are first guessed to be absent, so the runs grow with the logarithm of their number. */
const CASES = [
  { names: ['a', 'b', 'c'], runsMax: { 80: 1, 800: 2 } },
  { names: ['a', 'b', 'c', 'd', 'e'], runsMax: { 80: 2, 800: 3 } },
];

for (const { names, runsMax } of CASES) {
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
      const { observe, runs, ...rest } = counts;
      const [written, read] = [count + 1, 5 * count + 2];
      t.strictSame(rest, {
        attempts: 1,
        lock: written,
        isUnchanged: read,
        isLocked: written,
        release: written,
      });
      checkAtMost(t, runs, runsMax[count], 'runs');
      t.ok(observe <= read + written, `${observe} first reads`);
      t.notOk(
        names.some((name) => cluster.stored(name, `${jobs[0]}:logs`)),
        'an absent key has no tombstone',
      );
      t.equal(await cluster.until(get(a, jobs.at(-1)!)), undefined);
    });
}

const LONG = { transactionLimits: { small: { keysMax: 2 } }, workLimits: { loopSteps: 1000 } };

/** A run on the worker guesses that keys are absent, and is void once it misses more. Doubling from 16 keys would take 6 and 9 runs. */
for (const [count, runsMax] of [
  [400, 1],
  [4000, 2],
] as const)
  t.test(`a long script deletes ${count} absent keys`, async (t) => {
    const { admin } = await budgetRig(['a'], LONG);
    const counts = counting(t);
    const script = `for _ = 1, 2000 do end for i = 1, ${count} do redis.call('del', 'job:' .. i) end return 1`;
    t.equal(await admin.run('EVAL', script, '3', 'x', 'y', 'z'), ':1');
    t.matchStrict(counts, { attempts: 1, observe: count + 3, isUnchanged: count + 3, lock: 0 });
    checkAtMost(t, counts.runs, runsMax, 'runs');
  });

t.test('a void run ends when it can add no more keys', async (t) => {
  const { admin } = await budgetRig(['a'], LONG);
  const reads = t.capture(BlockingStates.prototype, 'get', BlockingStates.prototype.get);
  const script = "for _ = 1, 2000 do end for i = 1, 4000 do redis.call('exists', 'job:' .. i) end return 1";
  t.equal(await admin.run('EVAL', script, '3', 'x', 'y', 'z'), ':1');
  t.equal(reads().filter(({ args }) => args[0] === 'job:4000').length, 1);
});

for (const [what, present, runs, last] of [
  ['right', 'other', 1, '"1"'],
  ['wrong', 'job:700', 2, '"6"'],
] as const)
  t.test(`a MULTI of many scripts is large from the start, and its guesses are ${what}`, async (t) => {
    const { admin, cluster } = await budgetRig(['a'], {
      ...LONG,
      transactionLimits: { small: { keysMax: 2000 } },
    });
    await admin.run('SET', present, '5');
    const counts = counting(t);
    const script = "return redis.call('incr', 'job:' .. redis.call('incr', KEYS[1]))";
    const commands = [['MULTI'], ...times(700, () => ['EVAL', script, '2', 'id', 'meta']), ['EXEC']];
    await cluster.until(admin.pipeline(commands));
    t.equal(countersOn(cluster, 'a').attempts, 1);
    t.matchStrict(counts, { attempts: 1, runs, lock: 701 });
    t.equal(await admin.run('GET', 'job:700'), last);
  });

t.test(
  'a MULTI of many scripts is prepared in several turns, and makes no run on the event loop',
  async (t) => {
    const workLimits = { loopSteps: 300_000, turnSteps: 50_000 };
    const { admin, cluster, work } = await budgetRig(['a'], { workLimits });
    const attempts = t.capture(WorkBudget.prototype, 'attemptIfShort', WorkBudget.prototype.attemptIfShort);
    const tasks = t.capture(VirtualWorker.prototype, 'run', VirtualWorker.prototype.run);
    const waits = t.capture(work, 'wait', work.wait);
    const commands = [['MULTI'], ...times(200, () => ['EVAL', 'return 1', '2', 'x', 'y']), ['EXEC']];
    await cluster.until(admin.pipeline(commands));
    t.strictSame([attempts().length, countersOn(cluster, 'a').longRuns], [0, 1]);
    t.ok(waits().length > 0);
    const sent = Buffer.concat(Array.from(slicesOf(tasks()[0]!.args[0]), (slice) => slice.bytes));
    t.equal(sent.toString('latin1').split('return 1').length - 1, 1, 'the worker gets the source once');
  },
);
