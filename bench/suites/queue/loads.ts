/** The measurements on one queue. */
import { definite } from '../../../src/base/errors.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import { pause } from '../../../src/ports/pause.ts';
import { integer } from '../../harness/options.ts';
import { poll } from '../../harness/shell.ts';
import { growthPer } from '../../harness/statistics.ts';
import { LatencyHistogram, type LatencySummary } from '../../load/histogram.ts';
import { type WarmUp, warmUntilSteady, watchWindow } from '../../load/warm-up.ts';
import { preciseGroupCpuUs } from '../../servers/process-cpu.ts';
import { longestGapMs } from '../compare/kill-timeline.ts';
import type { AddedJob, JobQueue } from './client.ts';

export const CONCURRENCY = integer('concurrency', 50, [1, 1000], "the worker's concurrency");

const WAIT = { intervalMs: 10, limitMs: 40_000 };
const FETCH_MS_MAX = 200;
/** Lets the worker return to its blocking pop. */
const IDLE_MS = 30;
/** How long the load runs before the kill, and after it has resumed. */
const MARGIN_MS = 1000;
const WARM_UP_WINDOW_MS = 3000;

export interface Throughput {
  readonly jobsPerS: number;
  readonly cpuUsPerJob: number | null;
  readonly warmUp: WarmUp | undefined;
  /** Adds that failed. */
  readonly errors: number;
}

export interface Failover {
  /** The longest time without a completed job. */
  readonly gapMs: number;
  readonly acknowledged: number;
  readonly errors: number;
  readonly lost: number;
}

interface Turn {
  readonly concurrency: number;
  /** The longest wait for a steady cost, before the fixed warm-up. Default: none. */
  readonly maxWarmupS?: number;
  readonly warmupMs: number;
  readonly durationMs: number;
}

/** Adds a job for each that is completed, so the backlog keeps its length. */
class SteadyLoad {
  readonly acknowledged: AddedJob[] = [];
  readonly started = new Set<number>();
  readonly completionsMs: number[] = [];
  errors = 0;

  /** @param meanwhile starts after one round of jobs, because a new worker fetches them one by one before it runs any. */
  async run<T>(queue: JobQueue, concurrency: number, meanwhile: () => Promise<T>): Promise<T> {
    const { acknowledged, completionsMs } = this;
    const onStart = (serial: number) => void this.started.add(serial);
    const onCompleted = () => {
      completionsMs.push(queue.clock.monotonicMs());
      queue.add().then(
        (job) => acknowledged.push(job),
        () => this.errors++,
      );
    };
    const result = await queue.withWorker(concurrency, { onStart, onCompleted }, async () => {
      const hasStarted = () => acknowledged.length + this.errors >= concurrency;
      await until(queue.clock, "a worker's first jobs", hasStarted, concurrency * FETCH_MS_MAX);
      return meanwhile();
    });
    await until(
      queue.clock,
      'the last adds',
      () => acknowledged.length + this.errors === completionsMs.length,
    );
    return result;
  }
}

export async function measureThroughput(
  queue: JobQueue,
  pids: readonly number[],
  turn: Turn,
): Promise<Throughput> {
  const { clock } = queue;
  const load = new SteadyLoad();
  const readAfter = async (ms: number) => {
    await pause(clock, ms);
    return { atMs: clock.monotonicMs(), jobs: load.acknowledged.length, cpuUs: preciseGroupCpuUs(pids) };
  };
  const read = async () => ({ operations: load.acknowledged.length, cpuUs: preciseGroupCpuUs(pids) });
  const { warmUp, before, after } = await load.run(queue, turn.concurrency, async () => ({
    warmUp: await warmUntilSteady(turn.maxWarmupS ?? 0, clock, () =>
      watchWindow(WARM_UP_WINDOW_MS, clock, read),
    ),
    before: await readAfter(turn.warmupMs),
    after: await readAfter(turn.durationMs),
  }));
  const jobs = after.jobs - before.jobs;
  return {
    jobsPerS: (1000 * jobs) / (after.atMs - before.atMs),
    cpuUsPerJob: growthPer(before.cpuUs, after.cpuUs, jobs),
    warmUp,
    errors: load.errors,
  };
}

/** From the call of `add` to the start of the job, on an empty queue. The first job loads the scripts, and does not count. */
export function measureLatency(queue: JobQueue, durationMs: number): Promise<LatencySummary> {
  const { clock } = queue;
  const histogram = new LatencyHistogram();
  let startMs = 0;
  let completed = 0;
  const onStart = () => {
    startMs = clock.monotonicMs();
  };
  return queue.withWorker(1, { onStart, onCompleted: () => completed++ }, async () => {
    const endMs = clock.monotonicMs() + durationMs;
    for (let i = 0; histogram.count === 0 || clock.monotonicMs() < endMs; i++) {
      await pause(clock, IDLE_MS);
      const addMs = clock.monotonicMs();
      await queue.add();
      await until(clock, 'an idle worker to run a job', () => completed > i);
      if (i > 0) histogram.record(startMs - addMs);
    }
    return histogram.summary();
  });
}

/** @param kill resolves once the server has exited. */
export async function measureFailover(
  queue: JobQueue,
  concurrency: number,
  kill: () => Promise<void>,
): Promise<Failover> {
  const { clock } = queue;
  const load = new SteadyLoad();
  const { acknowledged, completionsMs } = load;
  const gapMs = await load.run(queue, concurrency, async () => {
    await pause(clock, MARGIN_MS);
    const killMs = clock.monotonicMs();
    await kill();
    // The replies of the killed server may still be in the sockets.
    const earlier = completionsMs.length + concurrency;
    await until(clock, 'jobs to resume after the kill', () => acknowledged.length > earlier);
    await pause(clock, MARGIN_MS);
    return longestGapMs(completionsMs, killMs, clock.monotonicMs());
  });
  const waiting = acknowledged.filter(({ serial }) => !load.started.has(serial));
  // An add that was resent may have queued its job twice.
  const lost = await queue.countMissing(waiting, 2 * completionsMs.length);
  return { gapMs, acknowledged: acknowledged.length, errors: load.errors, lost };
}

async function until(clock: Clock, awaited: string, isDone: () => boolean, extraMs = 0): Promise<void> {
  const limitMs = WAIT.limitMs + extraMs;
  if (!(await poll(clock, { ...WAIT, limitMs }, isDone)))
    throw definite('ABORTED', `waited ${limitMs / 1000} s for ${awaited}`);
}
