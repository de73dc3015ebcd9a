/** Keeps the suites within their time. Never raise a budget: a test that enters a full suite displaces another. */
import { columnOf, DURATIONS_PATH, type Durations, seconds } from './durations.ts';
import { type Job, occupancyMs } from './schedule.ts';
import { divide, jobsOf } from './suites.ts';
import type { TestFile } from './test-files.ts';

/** In CPU time. Two slow cores take two minutes for the first, and with the other steps 35 minutes for the gate and 25 for a part. */
const QUICK_MS_MAX = 220_000;
const GATE_MS_MAX = 3_000_000;
const PART_MS_MAX = 2_700_000;

const OVERRUN_FACTOR = 3;
const OVERRUN_MS = 10_000;
/** Shorter times are mostly noise, and say little about the machine. */
const CALIBRATION_MS_MIN = 500;

/**
 * Checks that the table covers every file, and that its sums fit the budgets. It measures nothing, so it cannot be flaky.
 * @param parts of the extended run.
 */
export function checkBudgets(files: readonly TestFile[], durations: Durations, parts: number): string[] {
  const quick = jobsOf('quick', files, durations);
  const gate = [...quick, ...jobsOf('gate', files, durations)];
  const extended = jobsOf('extended', files, durations);
  const fullOnly = jobsOf('full', files, durations).filter(({ isFull }) => isFull);
  const names = new Set(files.map(({ name }) => name));
  const unrecorded = [...gate, ...extended, ...fullOnly]
    .filter(({ name, form }) => durations.get(name)?.[columnOf(form)] === undefined)
    .map((job) => `${job.name} has no recorded cost: run ${recordCommand(job)}`);
  const displace = `move a test out of it in ${DURATIONS_PATH}`;
  return [
    ...new Set(unrecorded),
    ...[...durations.keys()]
      .filter((name) => !names.has(name))
      .map((name) => `${name} does not exist: rename or remove its row in ${DURATIONS_PATH}`),
    ...checkSums('npm test', quick, QUICK_MS_MAX, displace),
    ...checkSums('the gate', gate, GATE_MS_MAX, displace),
    ...divide(extended, parts).flatMap((jobs, i) =>
      checkSums(`part ${i + 1}/${parts}`, jobs, PART_MS_MAX, 'add a part to the nightly workflow'),
    ),
  ];
}

/** Names the files that have outgrown their rows. Dividing by the run's median ratio cancels the machine's speed. */
export function findOverruns(
  measured: readonly { readonly job: Job; readonly cpuMs: number }[],
): { job: Job; message: string }[] {
  const ratios = measured
    .filter(({ job }) => job.cost.cpuMs >= CALIBRATION_MS_MIN)
    .map(({ job, cpuMs }) => cpuMs / job.cost.cpuMs)
    .sort((a, b) => a - b);
  const slowdown = ratios[(ratios.length - 1) >> 1] || 1;
  return measured.flatMap(({ job, cpuMs }) => {
    const [takenMs, recordedMs] = [cpuMs / slowdown, job.cost.cpuMs];
    if (takenMs <= Math.max(OVERRUN_FACTOR * recordedMs, recordedMs + OVERRUN_MS)) return [];
    const times = `it took ${seconds(takenMs)} CPU seconds, and its row says ${seconds(recordedMs)}`;
    return [
      { job, message: `test/${job.name}.test.ts: ${times}; make it cheaper, or run ${recordCommand(job)}` },
    ];
  });
}

/** A real-time test that sleeps takes no CPU time but keeps others waiting, so the same budget also limits the time that these reserve. */
function checkSums(suite: string, jobs: readonly Job[], budgetMs: number, remedy: string): string[] {
  const sums = {
    'CPU seconds': jobs.reduce((sum, { cost }) => sum + cost.cpuMs, 0),
    'core seconds for real-time tests': jobs.reduce(
      (sum, job) => sum + (job.isRealTime ? occupancyMs(job) : 0),
      0,
    ),
  };
  return Object.entries(sums)
    .filter(([, ms]) => ms > budgetMs)
    .map(([unit, ms]) => `${suite} takes ${seconds(ms)} of ${budgetMs / 1000} ${unit}: ${remedy}`);
}

function recordCommand({ name, form }: Job): string {
  return `${form === 'short' ? '' : `QUORAL_TESTS=${form} `}npm test -- --record test/${name}.test.ts`;
}
