import t from 'tap';
import { type Latencies, SHARE_MAX, SHARE_MIN, WINDOW_MS } from '../../src/scheduling/busy-share.ts';
import { BUSY_RATE, Scheduler, type TaskName } from '../../src/scheduling/scheduler.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

/** Estimated at one millisecond. */
const STEP = { read: 250 };

/** A scheduler on a node that serves `rate` requests per second. */
async function underLoad(rate: number, latencies: readonly Latencies[] = []) {
  const clock = new VirtualClock();
  const scheduler = new Scheduler(clock, () => (clock.monotonicMs() * rate) / 1000, latencies);
  await clock.advanceAsync(100);
  const steps: Partial<Record<TaskName, number>> = {};
  const run = async (task: TaskName, count = Infinity) => {
    try {
      for (let step = 1; step <= count; step++) {
        await scheduler.turn(task, STEP);
        steps[task] = step;
      }
    } catch (error) {
      if (!scheduler.isStopped) throw error;
    }
  };
  return { clock, scheduler, steps, run };
}

t.test('an idle node runs steps without a pause', async (t) => {
  const { clock, steps, run } = await underLoad(0);
  void run('scrub', 500);
  await clock.advanceAsync(1);
  t.equal(steps.scrub, 500);
});

for (const [rate, share] of [
  [BUSY_RATE / 2, 2 * SHARE_MAX],
  [BUSY_RATE, SHARE_MAX],
  [BUSY_RATE * 100, SHARE_MAX],
] as const) {
  t.test(`at ${rate} requests per second, all tasks together get ${share} of the time`, async (t) => {
    const { clock, scheduler, steps, run } = await underLoad(rate);
    void run('move');
    void run('collection');
    await clock.advanceAsync(1000);
    const total = steps.move! + steps.collection!;
    t.ok(Math.abs(total - 1000 * share) <= 3, `${total} steps`);
    scheduler.stop();
  });
}

t.test(
  'a scrub alone takes little of a busy node, and does not delay a task that starts later',
  async (t) => {
    const { clock, scheduler, steps, run } = await underLoad(BUSY_RATE);
    void run('scrub');
    await clock.advanceAsync(970);
    t.equal(steps.scrub, 31);
    void run('hints', 1);
    await clock.advanceAsync(1);
    t.equal(steps.hints, 1);
    scheduler.stop();
  },
);

t.test('a rebuild gets most of the time, and a scrub still advances', async (t) => {
  const { clock, scheduler, steps, run } = await underLoad(BUSY_RATE);
  void run('scrub');
  await clock.advanceAsync(1000);
  const alone = steps.scrub!;
  void run('rebuild');
  await clock.advanceAsync(1000);
  const shared = steps.scrub! - alone;
  t.ok(shared >= 5 && shared <= 10, `${shared} scrub steps`);
  t.ok(steps.rebuild! >= 235, `${steps.rebuild} rebuild steps`);
  scheduler.stop();
});

t.test('stop ends the waiting tasks and leaves no timer', async (t) => {
  const { clock, scheduler, run } = await underLoad(BUSY_RATE);
  const tasks = [run('hints'), run('trees')];
  await clock.advanceAsync(10);
  t.equal(clock.pendingTimers, 1);
  scheduler.stop();
  await Promise.all(tasks);
  await t.rejects(scheduler.turn('scrub', STEP), { code: 'CLOSED' });
  t.equal(clock.pendingTimers, 0);
});

/** A busy node whose requests take `latencyMs(steps)`, given the background steps of the last window. */
async function withLatency(usualMs: number, requestsPerWindow = 200) {
  const latencies = { count: 0, sumMs: 0 };
  const { clock, scheduler, steps, run } = await underLoad(BUSY_RATE, [latencies]);
  /** @returns the share of the time that the steps took. */
  const serve = async (seconds: number, latencyMs: (steps: number) => number): Promise<number> => {
    const done = () => steps.move ?? 0;
    const first = done();
    for (let ms = 0; ms < seconds * 1000; ms += WINDOW_MS) {
      const before = done();
      await clock.advanceAsync(WINDOW_MS - 1);
      latencies.count += requestsPerWindow;
      latencies.sumMs += requestsPerWindow * latencyMs(done() - before);
      await clock.advanceAsync(1);
      scheduler.onTick(clock.monotonicMs());
    }
    return (done() - first) / (seconds * 1000);
  };
  await serve(1, () => usualMs);
  void run('move');
  return serve;
}

function isAbout(share: number, expected: number): boolean {
  return Math.abs(share - expected) < 0.005;
}

for (const usualMs of [0.2, 50]) {
  t.test(
    `tasks yield down to a floor while requests are slower than their usual ${usualMs} ms`,
    async (t) => {
      const serve = await withLatency(usualMs);
      t.ok(isAbout(await serve(1, () => 1.2 * usualMs), SHARE_MAX), 'slightly slower');
      await serve(0.3, () => 100 * usualMs);
      t.ok(isAbout(await serve(2, () => 100 * usualMs), SHARE_MIN), 'much slower');
      await serve(1.5, () => usualMs);
      t.ok(isAbout(await serve(1, () => usualMs), SHARE_MAX), 'as usual again');
    },
  );
}

t.test('a lasting latency that the tasks do not cause becomes the usual one', async (t) => {
  const serve = await withLatency(1);
  await serve(20, () => 4);
  t.ok(isAbout(await serve(1, () => 4), SHARE_MAX));
});

t.test('a latency that the tasks cause does not become the usual one', async (t) => {
  const serve = await withLatency(1);
  const latencyMs = (steps: number) => (steps > 16 ? 2 : 1);
  await serve(30, latencyMs);
  const share = await serve(5, latencyMs);
  t.ok(share > 0.1 && share < 0.16, `${share}`);
});

t.test('a few slow requests do not slow the tasks', async (t) => {
  const serve = await withLatency(1, 5);
  t.ok(isAbout(await serve(1, () => 100), SHARE_MAX));
});
