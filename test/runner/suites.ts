/** Decides which test files a run takes, and in which form. `src/docs/testing.md` describes the suites. */
import type { Form } from '../support/long.ts';
import { type Cost, columnOf, type Durations, EMPTY_ROW, type Row } from './durations.ts';
import { type Job, occupancyMs } from './schedule.ts';
import type { TestFile } from './test-files.ts';

/** `gate` is what `.ci/run` adds to `quick`. */
export type Suite = 'quick' | 'gate' | 'extended' | 'full';

/** For scheduling a file until it is recorded. */
const UNKNOWN_COST: Cost = { cpuMs: 5000, wallMs: 5000 };

/** The tests of tools that the gate hardly covers. `src/` selects none, because nearly every test depends on it. */
const TESTS_OF_TOOLS: readonly (readonly [source: RegExp, tests: RegExp])[] = [
  [/^cli\/console\//, /^console\//],
  [/^cli\/deploy\//, /^deploy\//],
  [/^cli\/transfer\//, /^cli\/(migration|large)\/|^process\/(migration|import-export)\./],
  [/^bench\/.*\.ts$/, /^bench\//],
  [/^cli\/build\/|^package\.json$/, /^process\/(install|client-package)|^deploy\/image/],
  [/\.md$/, /^docs\//],
];

export function jobsOf(suite: Suite, files: readonly TestFile[], durations: Durations): Job[] {
  return files.flatMap((file) => {
    const form = formIn(suite, file, durations.get(file.name) ?? EMPTY_ROW);
    return form === undefined ? [] : [jobOf(file, form, durations)];
  });
}

export function jobOf(file: TestFile, form: Form, durations: Durations): Job {
  const row = durations.get(file.name) ?? EMPTY_ROW;
  return { ...file, form, cost: row[columnOf(form)] ?? row.long ?? UNKNOWN_COST };
}

/** @param paths of changed files, from the project's root. */
export function isAffected({ name }: TestFile, paths: readonly string[]): boolean {
  const sources = TESTS_OF_TOOLS.filter(([, tests]) => tests.test(name));
  return paths.some(
    (path) => path === `test/${name}.test.ts` || sources.some(([source]) => source.test(path)),
  );
}

/** Divides the jobs into parts of about equal length. Each part gets its share of both kinds, so that its cores stay busy. */
export function divide(jobs: readonly Job[], count: number): Job[][] {
  const parts = Array.from({ length: count }, () => ({ ms: 0, jobs: new Set<Job>() }));
  const sorted = jobs.toSorted(
    (a, b) => Number(b.isRealTime) - Number(a.isRealTime) || occupancyMs(b) - occupancyMs(a),
  );
  for (const job of sorted) {
    const shortest = parts.reduce((a, b) => (b.ms < a.ms ? b : a));
    shortest.ms += occupancyMs(job);
    shortest.jobs.add(job);
  }
  return parts.map((part) => jobs.filter((job) => part.jobs.has(job)));
}

function formIn(suite: Suite, { isFull }: TestFile, { isQuick, gate }: Row): Form | undefined {
  switch (suite) {
    case 'quick':
      return isQuick ? 'short' : undefined;
    case 'gate':
      return gate;
    case 'extended':
      return isFull ? undefined : 'long';
    case 'full':
      return 'full';
  }
}
