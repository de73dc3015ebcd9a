/**
 * `npm test`: runs the tests that `runner/command-line.ts` selects. Prints a line for each process, the whole output of one that fails, and
 * a summary. A failed test is never retried. With `QUORAL_COSTS=check`, as in `.ci/run`, a file also fails if it has outgrown its recorded cost.
 *
 * tap's own runner is not used, because it adds coverage hooks to every child process, which doubles the start time of a node.
 */
import { Worker } from 'node:worker_threads';
import { messageOf } from '../src/base/errors.ts';
import { findOverruns } from './runner/budgets.ts';
import { planRun, type RunPlan, USAGE } from './runner/command-line.ts';
import {
  type Cost,
  columnOf,
  EMPTY_ROW,
  readDurations,
  seconds,
  writeDurations,
} from './runner/durations.ts';
import { runFiles, type TestRun } from './runner/file-run.ts';
import { type Batch, type Job, planBatches, runWithin } from './runner/schedule.ts';
import { COMPILED_TESTS, findTestFiles } from './runner/test-files.ts';
import { FORM } from './support/long.ts';

const plan = planOrExit();
const runs: TestRun[] = [];
const measured: (Cost & { readonly job: Job })[] = [];
const failedRuns = () => runs.filter(({ problem }) => problem !== undefined);

// Threads cannot outlive the runner.
for (let i = 0; i < plan.busyLoops; i++) new Worker('for (;;);', { eval: true }).unref();
for (let pass = 1; pass <= plan.passes && failedRuns().length === 0; pass++) {
  if (plan.passes > 1) console.log(`pass ${pass} of ${plan.passes}`);
  await runAll(planBatches(plan.jobs));
}
if (plan.isRecording) record();
const overruns = process.env.QUORAL_COSTS === 'check' && !plan.isRecording ? await confirmOverruns() : [];
printSummary();
process.exitCode = failedRuns().length + overruns.length === 0 ? 0 : 1;

function planOrExit(): RunPlan {
  const args = process.argv.slice(2);
  if (args.includes('--help')) {
    console.log(USAGE);
    process.exit(0);
  }
  try {
    return planRun(args, FORM, findTestFiles(), readDurations());
  } catch (error) {
    console.error(`${messageOf(error)}\n${USAGE}`);
    process.exit(2);
  }
}

async function runAll(batches: readonly Batch[]): Promise<void> {
  const hasBackground = plan.usesIdleTime && batches.some(({ isRealTime }) => isRealTime);
  const background = batches.filter(({ isRealTime }) => hasBackground && !isRealTime);
  const foreground = batches.filter((batch) => !background.includes(batch));
  await Promise.all([
    runWithin(plan.cores, foreground, (batch) => run(batch, false)),
    runWithin(plan.cores, background, (batch) => run(batch, true)),
  ]);
}

async function run({ files, isRealTime }: Batch, isBackground: boolean): Promise<void> {
  const names = files.map(({ name }) => name);
  const result = await runFiles(COMPILED_TESTS, names, { form: files[0]!.form, isBackground });
  runs.push(result);
  if (result.problem !== undefined) process.stdout.write(result.output);
  else
    for (const job of files) {
      const { cpuMs, wallMs } = result.costs.get(job.name)!;
      // The wall time of a CPU-bound test says more about the other tests than about this one.
      measured.push({ job, cpuMs, wallMs: isRealTime ? wallMs : cpuMs });
    }
  const cpuMs = [...result.costs.values()].reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  const times = `${seconds(result.ms).padStart(5)} s, CPU ${seconds(cpuMs).padStart(5)} s`;
  console.log(`${result.problem === undefined ? 'ok  ' : 'FAIL'} ${times}  ${result.name}`);
}

/** A file's cost also depends on the files that share its process and its machine, so one that overruns is measured again alone. */
async function confirmOverruns(): Promise<string[]> {
  for (const { job } of findOverruns(measured)) {
    console.log(`measuring test/${job.name}.test.ts again, alone`);
    measured.splice(
      measured.findIndex((each) => each.job === job),
      1,
    );
    await runAll(planBatches([job]));
    // The first run has counted these assertions. A second run counts only if it fails.
    if (runs.at(-1)!.problem === undefined) runs.pop();
  }
  return findOverruns(measured).map(({ message }) => message);
}

function record(): void {
  const rows = new Map(readDurations());
  for (const { job, ...cost } of measured) {
    // A new file starts in the gate, so that leaving it out is a decision. A real-time file must first prove reliable.
    const row = rows.get(job.name) ?? {
      ...EMPTY_ROW,
      gate: job.isRealTime || job.isFull ? undefined : 'long',
    };
    rows.set(job.name, { ...row, [columnOf(job.form)]: cost });
  }
  writeDurations(rows);
}

function printSummary(): void {
  for (const { name, problem, failures } of failedRuns()) {
    console.log(`\nFAILED ${name}: ${problem}`);
    for (const failure of failures) console.log(`  ${failure}`);
  }
  for (const overrun of overruns) console.log(`\nFAILED ${overrun}`);
  const skips = runs.flatMap((run) => run.skips.map((skip) => `SKIPPED ${run.name}: ${skip}`));
  if (skips.length > 0) console.log(`\n${skips.join('\n')}`);
  const sum = (key: 'passed' | 'failed') => runs.reduce((total, run) => total + run[key], 0);
  const [pass, fail] = [sum('passed'), sum('failed') + overruns.length];
  const failed = failedRuns().length + overruns.length;
  console.log(`\n${plan.jobs.length} files in ${seconds(performance.now())} s, ${failed || 'none'} failed`);
  console.log(
    `# { total: ${pass + fail + skips.length}, pass: ${pass}, fail: ${fail}, skip: ${skips.length} }`,
  );
}
