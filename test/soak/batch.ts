/** Runs a batch of one instrument's seeds in a child process, and finds out which of them failed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { projectRoot } from '../support/project-root.ts';
import { type Command, commandText, type Instrument } from './instruments.ts';

export interface Failure {
  /** A seed, or the range of a batch that crashed or hung without naming one. */
  readonly seeds: string;
  /** The shell command that repeats it. */
  readonly repeat: string;
  /** `liveness` if the run has only exceeded bounds on time or size. Any other failure counts against safety. */
  readonly kind: 'safety' | 'liveness';
}

export interface BatchResult {
  /** Seeds known to have passed. A failed batch may have stopped early, so only those count that it has reported. */
  readonly passed: number;
  /** The faults that its runs have reported. */
  readonly faults: number;
  readonly failures: readonly Failure[];
  readonly output: string;
}

/** A batch takes about a minute; after this long it counts as hung. */
const TIMEOUT_MS = 900_000;
/** How long to wait for output after the exit: processes that the child left behind may hold its pipes open. */
const DRAIN_MS = 2000;

/** The checkers and violations of `test/simulation/README.md` that set a bound. */
const LIVENESS =
  /^(liveness|growth|convergence|leftovers|outages|no healing|no repair|no recovery|step not reached)\b/;

export interface BatchOptions {
  readonly timeoutMs?: number;
  readonly env?: Command['env'];
}

export async function runBatch(
  instrument: Instrument,
  first: number,
  { timeoutMs = TIMEOUT_MS, env }: BatchOptions = {},
): Promise<BatchResult> {
  const last = first + instrument.batch - 1;
  const command = instrument.command(first, last);
  const { isOk, output } = await run({ ...command, env: { ...command.env, ...env } }, timeoutMs);
  const faults = [...output.matchAll(/^(?:ok {2}|FAIL) seed .*; (\d+) faults?;/gm)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
  if (isOk) return { passed: instrument.batch, faults, failures: [], output };
  const failure = (from: number, to: number, kind: Failure['kind']): Failure => ({
    seeds: from === to ? `${from}` : `${from}..${to}`,
    repeat: commandText(instrument.command(from, to)),
    kind,
  });
  const named = instrument.failingSeed === undefined ? [] : [...output.matchAll(instrument.failingSeed)];
  const failures = named.map(({ 1: seed, index }) =>
    failure(Number(seed), Number(seed), kindOf(output.slice(index))),
  );
  const passed = output.match(/^ok {3}seed /gm)?.length ?? 0;
  return {
    passed,
    faults,
    failures: failures.length > 0 ? failures : [failure(first, last, 'safety')],
    output,
  };
}

/** @param report begins with the line of a failed run. Its violations are the first indented lines. */
function kindOf(report: string): Failure['kind'] {
  const indented = /(?:^ {2}.*\n)+/m.exec(report)?.[0] ?? '';
  const violations = indented
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => !/^(repeat it with|and \d+ more|$)/.test(line));
  return violations.length > 0 && violations.every((line) => LIVENESS.test(line)) ? 'liveness' : 'safety';
}

async function run({ args, env }: Command, timeoutMs: number): Promise<{ isOk: boolean; output: string }> {
  const child = spawn(process.execPath, args, {
    cwd: projectRoot(),
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: timeoutMs,
  });
  const streams = [child.stdout, child.stderr];
  let output = '';
  for (const stream of streams) stream.setEncoding('utf8').on('data', (text) => (output += text));
  const closed = once(child, 'close');
  const [code] = await once(child, 'exit');
  await Promise.race([closed, delay(DRAIN_MS, undefined, { ref: false })]);
  for (const stream of streams) stream.destroy();
  if (child.killed) output += `\nkilled after ${timeoutMs / 1000} s\n`;
  return { isOk: code === 0 && !child.killed, output };
}
