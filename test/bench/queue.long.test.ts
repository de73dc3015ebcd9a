/** Runs `npm run bench -- queue` as a user does, and checks that it would notice a lost job. */
import { readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import t from 'tap';
import { currentEnvironment } from '../../bench/harness/environment.ts';
import { Host } from '../../bench/harness/host.ts';
import { systemShell } from '../../bench/harness/shell.ts';
import { connectIoredis } from '../../bench/protocols/ioredis.ts';
import { writeBacklog } from '../../bench/suites/queue/backlog.ts';
import { dataOf, type JobQueue, openQueue } from '../../bench/suites/queue/client.ts';
import { measureThroughput } from '../../bench/suites/queue/loads.ts';
import { BOUND_MS } from '../process/program.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { Run } from './bench-run.ts';

t.test("a turn leaves out the worker's start", async (t) => {
  const clock = new VirtualClock();
  const queue: JobQueue = {
    clock,
    add: async () => ({ id: '', serial: 0 }),
    countMissing: async () => 0,
    withWorker(concurrency, { onCompleted }, meanwhile) {
      let timer = clock.setTimer(1405, function completeRound() {
        for (let i = 0; i < concurrency; i++) onCompleted();
        timer = clock.setTimer(250, completeRound);
      });
      return meanwhile().finally(() => clock.clearTimer(timer));
    },
  };
  const turn = measureThroughput(queue, [], { concurrency: 50, warmupMs: 300, durationMs: 1500 });
  await clock.advanceAsync(4000);
  t.equal((await turn).jobsPerS, 200);
});

t.test('a run reports both tables, and loses no job', async (t) => {
  const line = 'queue --only quoral --backlogs 100 --concurrency 4 --duration 0.4 --warmup 0';
  const run = await Run.start(t, line.split(' '));
  t.equal(await run.exited, 0, run.stderr);
  t.matchStrict(run.stdout, /^quoral, 100 .* 0( +[\d.]+ m?s){2}$/m);
  t.matchStrict(run.stdout, /^quoral, 100( +[\d,]+){3} +0$/m);
  t.strictSame(await readdir(run.data), []);
});

t.test('the backlog resembles added jobs, and damaged jobs count as lost', async (t) => {
  const shell = systemShell();
  const host = new Host(shell, currentEnvironment([], shell));
  await host.scoped(async () => {
    const { addresses } = await host.startCluster({ nodes: 1, dataParent: tmpdir() });
    const redis = await connectIoredis(addresses[0]!, BOUND_MS, host);
    await writeBacklog('q', 10, addresses[0]!, host);
    const queue = await openQueue('q', addresses, host);
    const jobs = await Promise.all(Array.from({ length: 4 }, queue.add));
    const fieldsOf = async (id: number) => ({
      ...(await redis.hgetall(`bull:q:${id}`)),
      data: '',
      timestamp: '',
    });
    t.strictSame(await fieldsOf(10), await fieldsOf(11));
    t.equal(await queue.countMissing(jobs, jobs.length), 0);

    await redis.del('bull:q:11');
    await redis.lrem('bull:q:wait', 1, 12);
    await redis.hset('bull:q:13', 'data', JSON.stringify(dataOf(99)));
    await redis.lmove('bull:q:wait', 'bull:q:active', 'LEFT', 'LEFT');
    t.equal(await queue.countMissing(jobs, jobs.length), 3, 'only the active job remains');
  });
});
