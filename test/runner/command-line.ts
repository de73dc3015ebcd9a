/** Turns the arguments of `npm test` into the jobs to run, and the settings of the run. */
import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import type { Form } from '../support/long.ts';
import { projectRoot } from '../support/project-root.ts';
import type { Durations } from './durations.ts';
import type { Job } from './schedule.ts';
import { divide, isAffected, jobOf, jobsOf } from './suites.ts';
import type { TestFile } from './test-files.ts';

export const USAGE = `usage: [QUORAL_TESTS=long|full] npm test -- [options] [WORD...]
  WORD         the files whose paths contain it, whatever their suite
  --gate       the tests that .ci/run adds to npm test
  --since REF  the long form of the tests that differ from a commit, and of those of changed tools
  --fuzz       the fuzz and property tests
  --part K/N   the K-th of N parts of about equal length
  --jobs N     use N cores
  --repeat N   require N passes in a row
  --busy N     run beside N busy loops
  --record     store the costs of the files that pass`;

export interface RunPlan {
  readonly jobs: readonly Job[];
  readonly cores: number;
  readonly passes: number;
  readonly busyLoops: number;
  readonly isRecording: boolean;
  /** CPU-bound tests run at low priority. That shortens a long run, but any other load on the machine starves them. */
  readonly usesIdleTime: boolean;
}

const [FLAG, VALUE] = [{ type: 'boolean' }, { type: 'string' }] as const;
const OPTIONS = {
  gate: FLAG,
  since: VALUE,
  fuzz: FLAG,
  part: VALUE,
  jobs: VALUE,
  repeat: VALUE,
  busy: VALUE,
  record: FLAG,
};
const SUITE_OF_FORM = { short: 'quick', long: 'extended', full: 'full' } as const;

/** @throws Error for invalid arguments. */
export function planRun(
  args: string[],
  form: Form,
  allFiles: readonly TestFile[],
  durations: Durations,
): RunPlan {
  const { values, positionals: words } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const { gate = false, fuzz = false, record = false, since } = values;
  const changed = since === undefined ? undefined : changedSince(since);
  const files = named(allFiles, words)
    .filter(({ isFuzz }) => isFuzz || !fuzz)
    .filter((file) => changed === undefined || isAffected(file, changed));
  const suite = gate ? 'gate' : changed === undefined ? SUITE_OF_FORM[form] : 'extended';
  const ignoresSuite = (words.length > 0 || fuzz) && !gate && changed === undefined;
  const jobs = ignoresSuite
    ? files.map((file) => jobOf(file, form, durations))
    : jobsOf(suite, files, durations);
  if (jobs.length === 0 && changed === undefined)
    throw new Error('no test file matches all of these arguments');
  if (record && jobs.some((job) => job.isFull !== (job.form === 'full')))
    throw new Error('record *.full.test.ts files with QUORAL_TESTS=full, and no others');
  const busyLoops = count('busy', values.busy) ?? 0;
  return {
    jobs: partOf(jobs, values.part),
    cores: count('jobs', values.jobs) ?? availableParallelism(),
    passes: count('repeat', values.repeat) ?? 1,
    busyLoops,
    isRecording: record,
    usesIdleTime: suite !== 'quick' && !ignoresSuite && busyLoops === 0,
  };
}

function named(files: readonly TestFile[], words: readonly string[]): TestFile[] {
  const has = ({ name }: TestFile, word: string) => `./test/${name}.test.ts`.includes(word);
  const unknown = words.find((word) => !files.some((file) => has(file, word)));
  if (unknown !== undefined) throw new Error(`no test file has "${unknown}" in its path`);
  return files.filter((file) => words.length === 0 || words.some((word) => has(file, word)));
}

/** Includes uncommitted and untracked files. */
function changedSince(ref: string): string[] {
  const git = (...args: string[]) =>
    execFileSync('git', args, { cwd: projectRoot(), encoding: 'utf8', stdio: 'pipe' }).split('\n');
  return [
    ...git('diff', '--name-only', '--merge-base', ref, '--'),
    ...git('ls-files', '--others', '--exclude-standard'),
  ];
}

function partOf(jobs: readonly Job[], text = '1/1'): Job[] {
  const [, index, parts] = /^([1-9]\d?)\/([1-9]\d?)$/.exec(text) ?? [];
  const part = parts === undefined ? undefined : divide(jobs, Number(parts))[Number(index) - 1];
  if (part === undefined) throw new Error(`--part takes K/N with K from 1 to N, such as 2/3, not "${text}"`);
  return part;
}

function count(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d{0,2}$/.test(text))
    throw new Error(`--${option} takes a number from 1 to 999, not "${text}"`);
  return Number(text);
}
