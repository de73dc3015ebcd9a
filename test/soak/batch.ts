/** Runs a batch of one instrument's seeds in a child process, and finds out which of them failed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { projectRoot } from '../support/project-root.js';
import { type Command, commandText, type Instrument } from './instruments.js';

export interface Failure {
  /** A seed, or the range of a batch that crashed or hung without naming one. */
  readonly seeds: string;
  /** The shell command that repeats it. */
  readonly repeat: string;
}

export interface BatchResult {
  /** Seeds known to have passed: none of a failed batch, which may have stopped early. */
  readonly passed: number;
  readonly failures: readonly Failure[];
  readonly output: string;
}

/** A batch takes about a minute; after this long it counts as hung. */
const TIMEOUT_MS = 900_000;
/** How long to wait for output after the exit: processes that the child left behind may hold its pipes open. */
const DRAIN_MS = 2000;

export async function runBatch(
  instrument: Instrument,
  first: number,
  timeoutMs = TIMEOUT_MS,
): Promise<BatchResult> {
  const last = first + instrument.batch - 1;
  const { isOk, output } = await run(instrument.command(first, last), timeoutMs);
  if (isOk) return { passed: instrument.batch, failures: [], output };
  const failure = (from: number, to: number): Failure => ({
    seeds: from === to ? `${from}` : `${from}..${to}`,
    repeat: commandText(instrument.command(from, to)),
  });
  const named = instrument.failingSeed === undefined ? [] : [...output.matchAll(instrument.failingSeed)];
  const failures = named.map(([, seed]) => failure(Number(seed), Number(seed)));
  return { passed: 0, failures: failures.length > 0 ? failures : [failure(first, last)], output };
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
