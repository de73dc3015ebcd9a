/**
 * Bounds what the commands inside `redis.call` cost for one BullMQ job, which is added, taken and completed.
 *
 * @ownProcess
 */
import t, { type Test } from 'tap';
import { BufferedExchange } from '../../src/gateway/redis/execution/buffered-exchange.ts';
import { ScriptCalls } from '../../src/gateway/redis/execution/script-calls.ts';
import { checkAtMost } from '../support/cost-bounds.ts';
import { bytesAllocatedBy, HEAP_TOLERANCE, IS_HEAP_COMPARABLE } from './allocations.ts';
import { CONCURRENCY, QueueJobs } from './queue-jobs.ts';

const HEAP_BYTES_PER_JOB = 150_000;
/** After these, the completed jobs are a tree, like the events. */
const EARLIER_BATCHES = 6;

const jobs = new QueueJobs(CONCURRENCY);

async function runBatch(): Promise<void> {
  jobs.add();
  jobs.complete();
}

/** Counts the calls of a method until the test ends. */
function counting<T extends { run(...args: never[]): unknown }>(t: Test, prototype: T): { count: number } {
  const { run } = prototype;
  const counter = { count: 0 };
  prototype.run = function (this: T, ...args) {
    counter.count++;
    return run.apply(this, args);
  };
  t.teardown(() => {
    prototype.run = run;
  });
  return counter;
}

t.test('only the calls that are not on one collection take the general path', async (t) => {
  const [all, general] = [counting(t, ScriptCalls.prototype), counting(t, BufferedExchange.prototype)];
  for (let i = 0; i < EARLIER_BATCHES; i++) await runBatch();
  const jobCount = EARLIER_BATCHES * CONCURRENCY;
  t.equal(all.count / jobCount, 31, "the calls in a job's scripts");
  checkAtMost(t, general.count / jobCount, 6, 'calls per job on the general path');
});

if (IS_HEAP_COMPARABLE)
  t.test('the calls of a job allocate no more than recorded', async (t) => {
    const bytes = (await bytesAllocatedBy(runBatch, 'gateway/redis/execution/script-calls.js')) / CONCURRENCY;
    checkAtMost(t, bytes, HEAP_BYTES_PER_JOB * (1 + HEAP_TOLERANCE), 'heap bytes per job');
  });
