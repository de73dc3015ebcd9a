/** Runs test files in a process, and parses its TAP output. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { FORM, type Form, inFull } from '../support/long.ts';
import type { Cost } from './durations.ts';

export interface TestRun {
  /** The first file, and the number of others. */
  readonly name: string;
  readonly ms: number;
  /** Assertions that held. */
  readonly passed: number;
  /** Those that did not; 1 at least when the file has failed. */
  readonly failed: number;
  /** Why the file has failed, in words; undefined when it has not. */
  readonly problem: string | undefined;
  /** The failed tests and assertions by name, from the outermost on. */
  readonly failures: readonly string[];
  /** Skipped tests and assertions, each with its reason. They count as neither passed nor failed. */
  readonly skips: readonly string[];
  /** The cost of each file that ran to its end. */
  readonly costs: ReadonlyMap<string, Cost>;
  readonly output: string;
}

export interface FileRunOptions {
  /** By default, the form of this process. */
  readonly form?: Form;
  /** For the whole process; 15 minutes by default, and 30 in the full form. */
  readonly timeoutMs?: number;
  /**
   * What a failed test leaves behind, such as a load that is never stopped, keeps its process alive: that is ended when it has said
   * nothing for so long after a failure. Two minutes by default: tests that run beside each other say nothing before their ends.
   */
  readonly silentMs?: number;
  /** Runs at low priority, and therefore with a longer default timeout. */
  readonly isBackground?: boolean;
}

const BATCH_PROCESS = join(import.meta.dirname, 'batch-process.js');
/** Tests leave much garbage, and most of it at once. */
const SEMI_SPACE_MIB = 64;
const NODE_FLAGS = [
  `--min-semi-space-size=${SEMI_SPACE_MIB}`,
  `--max-semi-space-size=${SEMI_SPACE_MIB}`,
  '--import',
  new URL('../support/no-domains.js', import.meta.url).href,
];
/** Of TAP, for each test that a line is in. */
const INDENT = 4;
const TIMEOUT_MS = inFull(1_800_000, 900_000);
const BACKGROUND_TIMEOUT_MS = 5_400_000;
const SILENT_MS = 120_000;
/** For tap to say which test hangs, before the process is killed. */
const LAST_WORDS_MS = 3000;

/** @param names of the files below `folder`, without `.test.js`. */
export async function runFiles(
  folder: string,
  names: readonly string[],
  {
    form = FORM,
    isBackground = false,
    timeoutMs = isBackground ? BACKGROUND_TIMEOUT_MS : TIMEOUT_MS,
    silentMs = SILENT_MS,
  }: FileRunOptions = {},
): Promise<TestRun> {
  const startMs = performance.now();
  const paths = names.map((name) => join(folder, `${name}.test.js`));
  const name = `test/${names[0]}.test.ts${names.length === 1 ? '' : ` and ${names.length - 1} more`}`;
  const child = spawn(process.execPath, [...NODE_FLAGS, BATCH_PROCESS, ...paths], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: {
      ...process.env,
      QUORAL_TESTS: form,
      TAP_TIMEOUT: process.env.TAP_TIMEOUT ?? String(timeoutMs / 1000),
    },
  });
  if (isBackground && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  let output = '';
  let ending: string | undefined;
  const end = (reason: string): void => {
    ending ??= reason;
    child.kill('SIGTERM');
    setTimeout(() => {
      child.kill('SIGKILL');
      // A descendant that inherited these pipes would delay the `close` event for as long as it runs.
      child.stdout.destroy();
      child.stderr.destroy();
    }, LAST_WORDS_MS).unref();
  };
  const timer = setTimeout(() => end(`it took longer than ${timeoutMs / 1000} s`), timeoutMs);
  let silence: NodeJS.Timeout | undefined;
  let hasFailed = false;
  const take = (text: string): void => {
    output += text;
    hasFailed ||= /^ *not ok /m.test(text);
    clearTimeout(silence);
    if (hasFailed) silence = setTimeout(() => end('it did not end by itself after a failure'), silentMs);
  };
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', take);
  const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  clearTimeout(timer);
  clearTimeout(silence);
  const exit = signal === null ? `exit code ${code}` : `ended by ${signal}`;
  const { total, pass, fail } = countsIn(output);
  const costs = costsIn(output, names);
  if (code !== 0) ending ??= exit;
  if (total === 0) ending ??= 'it has tested nothing';
  if (costs.size < names.length) ending ??= `the process ended during ${names[costs.size]}`;
  const problem = ending;
  const ms = performance.now() - startMs;
  const { failures, skips } = resultsIn(output);
  const failed = Math.max(fail, failures.length, problem === undefined ? 0 : 1);
  return { name, ms, passed: pass, failed, problem, failures, skips, costs, output };
}

function costsIn(output: string, names: readonly string[]): Map<string, Cost> {
  const lines = [...output.matchAll(/^# cost (-?\d+) (\d+)$/gm)];
  return new Map(
    lines.map(([, cpu, wall], i) => [names[i]!, { cpuMs: Math.max(0, Number(cpu)), wallMs: Number(wall) }]),
  );
}

/** What tap sums up at the end of a file; nothing for one that did not come so far. */
function countsIn(output: string): { total: number; pass: number; fail: number } {
  const summary = /^# \{ (total: .*) \}$/m.exec(output)?.[1] ?? '';
  const count = (key: string) => Number(new RegExp(`\\b${key}: (\\d+)`).exec(summary)?.[1] ?? 0);
  return { total: count('total'), pass: count('pass'), fail: count('fail') };
}

/** Each assertion that failed and each that was skipped, after the names of the tests that it is in. */
function resultsIn(output: string): { failures: string[]; skips: string[] } {
  const failures: string[] = [];
  const skips: string[] = [];
  const tests: string[] = [];
  for (const line of output.split('\n')) {
    const [, indent = '', kind, name = ''] =
      /^( *)(# Subtest:|not ok|ok)(?: \d+)?(?: -)? (.*)$/.exec(line) ?? [];
    if (kind === undefined) continue;
    const depth = indent.length / INDENT;
    const path = () => [...tests.slice(0, depth), name].join(' > ');
    if (kind === '# Subtest:') tests.splice(depth, tests.length, name);
    else if (/(?:^| )# (?:SKIP|TO[D]O)\b/.test(name)) skips.push(path());
    // The result of a test, which ends with its time, repeats those of its assertions.
    else if (kind === 'not ok' && !name.includes(' # time=')) failures.push(path());
  }
  return { failures, skips };
}
