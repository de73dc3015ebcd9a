/**
 * `npm test`: runs all compiled test files, or those whose names contain a word of the command line, in a few processes at a time. Says a line for each file, all that a failed one printed, and at the end which have failed.
 *
 * Files named `….long.test.ts` are left to the long form (`support/long.ts`), unless they are named. They are the slow ones: most
 * faults of real nodes, large data, and comparisons with other programs.
 *
 * `--fuzz` keeps only the fuzz and property tests, which depend on `QUORAL_FUZZ_SEED`.
 *
 * It is no work for tap's own runner: that one puts hooks for coverage into every process that a test starts, which has a node
 * of a real cluster take twice as long to load.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type FileRunOptions, runFiles, type TestRun } from './support/file-run.js';
import { IS_LONG } from './support/long.js';
import { projectRoot } from './support/project-root.js';

/** Folders whose files take longest: begun first, so that none of them is left alone at the end. */
const LONG_FIRST = [
  'process',
  'soak',
  'membership',
  'node',
  'simulation',
  'explorer',
  'clients',
  'gateway',
  'bench',
  'storage',
];
/** Folders of small files, which share processes. */
const TOGETHER = [
  'base',
  'bench',
  'cli',
  'client',
  'clients/suite',
  'clients',
  'gateway',
  'legacy-retries',
  'membership',
  'node',
  'os',
  'replication',
  'ops',
  'ring',
  'service',
  'storage',
  'version',
  'wire',
];
/** Files in them that take long, or measure. */
const ALONE = [
  'bench/compare-etcd.long',
  'bench/compare-redis.long',
  'cli/migration/import.long',
  'membership/detection-time.long',
  'membership/false-alarms.long',
  'storage/log/cluster',
  'storage/log/crashes',
  'storage/log/table-memory',
  'wire/resp/request-cost',
];

/**
 * The longest files that run on virtual time, which no delay can fail. In the long form a low-priority process works through them from the
 * start, on the CPU time that tests of real nodes leave unused while they wait.
 */
const BACKGROUND = [
  'simulation/planted/planted',
  'simulation/seeds',
  'simulation/seeds-all-faults',
  'simulation/seeds-transactions',
  'explorer/seeds',
  'explorer/plots.long',
  'simulation/scenarios',
  'membership/detection-time.long',
];

/** So many files share one process: the cores are to have as much to do as each other. */
const TOGETHER_MAX = 20;

const { values, positionals } = parseArgs({
  options: { jobs: { type: 'string' }, fuzz: { type: 'boolean' } },
  allowPositionals: true,
});
// Those that start real nodes wait for half of their time.
const jobs = Number(values.jobs ?? availableParallelism() + 1);
const folder = join(projectRoot(), 'dist/test');
// The sources decide, because the compiler leaves the output of a renamed file behind.
const files = readdirSync(join(projectRoot(), 'test'), { recursive: true, encoding: 'utf8' })
  .map((path) => path.replaceAll('\\', '/'))
  .filter((path) => path.endsWith('.test.ts') && !path.includes('fixtures/'))
  .map((path) => path.slice(0, -'.test.ts'.length))
  .filter((name) =>
    positionals.length === 0
      ? IS_LONG || !name.endsWith('.long')
      : positionals.some((word) => `test/${name}.test.ts`.includes(word)),
  )
  .filter((name) => values.fuzz !== true || isFuzzTest(name))
  .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
if (files.length === 0) {
  console.error('no test file has such a name');
  process.exit(2);
}

const startMs = performance.now();
const runs: TestRun[] = [];
const waiting = grouped(files);
const hasBackground = IS_LONG && values.jobs === undefined;
await Promise.all([
  ...(hasBackground ? [work(takeBackground, { isBackground: true })] : []),
  ...Array.from({ length: jobs }, () => work(() => waiting.shift())),
]);

const failed = runs.filter(({ problem }) => problem !== undefined);
const sum = (key: 'passed' | 'failed') => runs.reduce((total, run) => total + run[key], 0);
const [pass, fail] = [sum('passed'), sum('failed')];
for (const { name, problem, failures } of failed) {
  console.log(`\nFAILED ${name}: ${problem}`);
  for (const failure of failures) console.log(`  ${failure}`);
}
const skips = runs.flatMap((run) => run.skips.map((skip) => `SKIPPED ${run.name}: ${skip}`));
if (skips.length > 0) console.log(`\n${skips.join('\n')}`);
const seconds = ((performance.now() - startMs) / 1000).toFixed();
console.log(
  `\n${files.length} files in ${seconds} s, ${failed.length === 0 ? 'none' : failed.length} failed`,
);
console.log(
  `# { total: ${pass + fail + skips.length}, pass: ${pass}, fail: ${fail}, skip: ${skips.length} }`,
);
process.exitCode = failed.length === 0 ? 0 : 1;

async function work(take: () => string[] | undefined, options: FileRunOptions = {}): Promise<void> {
  for (let group = take(); group !== undefined; group = take()) {
    const run = await runFiles(folder, group, options);
    runs.push(run);
    if (run.problem !== undefined) process.stdout.write(run.output);
    const outcome = run.problem === undefined ? 'ok  ' : 'FAIL';
    console.log(`${outcome} ${(run.ms / 1000).toFixed(1).padStart(5)} s  ${run.name}`);
  }
}

function takeBackground(): string[] | undefined {
  const at = BACKGROUND.map((name) => waiting.findIndex(([first]) => first === name)).find((at) => at >= 0);
  return at === undefined ? undefined : waiting.splice(at, 1)[0];
}

function isFuzzTest(name: string): boolean {
  return /^import \{ (fc|FUZZ_SEED) \}/m.test(readFileSync(join(folder, `${name}.test.js`), 'utf8'));
}

/** The files of each process. */
function grouped(names: readonly string[]): string[][] {
  const groups: string[][] = [];
  const open = new Map<string, string[]>();
  for (const name of names) {
    const shared = ALONE.includes(name) ? undefined : TOGETHER.find((each) => name.startsWith(`${each}/`));
    const known = shared === undefined ? undefined : open.get(shared);
    if (known !== undefined && known.length < TOGETHER_MAX) {
      known.push(name);
      continue;
    }
    const group = [name];
    groups.push(group);
    if (shared !== undefined) open.set(shared, group);
  }
  return groups;
}

function rank(name: string): number {
  const at = LONG_FIRST.indexOf(name.split('/')[0]!);
  return at < 0 ? LONG_FIRST.length : at;
}
