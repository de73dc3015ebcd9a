/**
 * `npm test`: runs the test files, or those whose paths contain a word of the command line. Prints a line for each process, the whole
 * output of one that fails, and a summary.
 *
 * - `--fuzz` keeps only the fuzz and property tests.
 * - `--jobs N` uses N cores.
 * - `--record` stores the durations, by which later runs are scheduled, and names the files that are over their CPU budget.
 *
 * tap's own runner is not used, because it adds coverage hooks to every child process, which doubles the start time of a node.
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { BUDGET_CPU_MS, type Cost, seconds, writeDurations } from './runner/durations.js';
import { runFiles, type TestRun } from './runner/file-run.js';
import { type Batch, planBatches, runWithin } from './runner/schedule.js';
import { COMPILED_TESTS, findTestFiles } from './runner/test-files.js';
import { IS_FULL, IS_LONG } from './support/long.js';

const { values, positionals } = parseArgs({
  options: { jobs: { type: 'string' }, fuzz: { type: 'boolean' }, record: { type: 'boolean' } },
  allowPositionals: true,
});
if (values.record === true && IS_FULL) {
  console.error('the full form has no durations of its own: record with QUORAL_TESTS=long');
  process.exit(2);
}
const cores = Number(values.jobs ?? availableParallelism());
const allFiles = findTestFiles();
const formFiles = allFiles.filter(({ isLong, isFull }) => (isFull ? IS_FULL : IS_LONG || !isLong));
const namedFiles = allFiles.filter(({ name }) =>
  positionals.some((word) => `test/${name}.test.ts`.includes(word)),
);
const files = (positionals.length === 0 ? formFiles : namedFiles).filter(
  ({ isFuzz }) => isFuzz || values.fuzz !== true,
);
if (files.length === 0) {
  console.error('no test file has such a name');
  process.exit(2);
}

const runs: TestRun[] = [];
const costs = new Map<string, Cost>();
const batches = planBatches(files);
const realTime = batches.filter(({ isRealTime }) => isRealTime);
const cpuBound = batches.filter(({ isRealTime }) => !isRealTime);
await Promise.all([runWithin(cores, realTime, run), runWithin(cores, cpuBound, run)]);
if (values.record === true) record();
printSummary();
process.exitCode = runs.every(({ problem }) => problem === undefined) ? 0 : 1;

async function run({ files, isRealTime }: Batch): Promise<void> {
  const names = files.map(({ name }) => name);
  const result = await runFiles(COMPILED_TESTS, names, { isBackground: !isRealTime && realTime.length > 0 });
  runs.push(result);
  // At low priority, the wall time says more about the other tests than about this one.
  for (const [name, cost] of result.costs)
    costs.set(name, isRealTime ? cost : { ...cost, wallMs: cost.cpuMs });
  if (result.problem !== undefined) process.stdout.write(result.output);
  const cpuMs = [...result.costs.values()].reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  const times = `${seconds(result.ms).padStart(5)} s, CPU ${seconds(cpuMs).padStart(5)} s`;
  console.log(`${result.problem === undefined ? 'ok  ' : 'FAIL'} ${times}  ${result.name}`);
}

function record(): void {
  writeDurations(formFiles.map(({ name, cost }) => [name, costs.get(name) ?? cost]));
  for (const { name } of formFiles) {
    const cpuMs = costs.get(name)?.cpuMs ?? 0;
    if (cpuMs > BUDGET_CPU_MS)
      console.log(
        `OVER BUDGET test/${name}.test.ts: ${seconds(cpuMs)} of ${seconds(BUDGET_CPU_MS)} CPU seconds`,
      );
  }
}

function printSummary(): void {
  const failed = runs.filter(({ problem }) => problem !== undefined);
  for (const { name, problem, failures } of failed) {
    console.log(`\nFAILED ${name}: ${problem}`);
    for (const failure of failures) console.log(`  ${failure}`);
  }
  const skips = runs.flatMap((run) => run.skips.map((skip) => `SKIPPED ${run.name}: ${skip}`));
  if (skips.length > 0) console.log(`\n${skips.join('\n')}`);
  const sum = (key: 'passed' | 'failed') => runs.reduce((total, run) => total + run[key], 0);
  const [pass, fail] = [sum('passed'), sum('failed')];
  console.log(
    `\n${files.length} files in ${seconds(performance.now())} s, ${failed.length || 'none'} failed`,
  );
  console.log(
    `# { total: ${pass + fail + skips.length}, pass: ${pass}, fail: ${fail}, skip: ${skips.length} }`,
  );
}
