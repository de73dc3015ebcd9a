/** The command line of `npm run torture`. */
import { randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parseLatencyMs } from '../../cli/dev/latency.ts';
import type { ProgramName } from '../process/program.ts';
import { projectRoot } from '../support/project-root.ts';
import { TOOL_NAMES, type ToolName } from './tools/scenarios.ts';
import { trialsPerRound } from './tools/schedule.ts';

export const USAGE = `Usage: npm run torture -- [options]

  --seed N               fixes the fault schedule and the workload (default: random)
  --seconds N            how long new faults are started (default: 60)
  --faults N             stops after so many faults; there is no time limit without --seconds
  --tools LIST           runs tools instead of clients, by default once under each fault: "all", or some of
                         ${TOOL_NAMES.join(',')}
  --backup               also runs kvcli backup --follow, kills it, and checks its moments
  --latency TIME         three regions, with unequal round trips up to this, and jitter
  --build DIR            runs the nodes of another built checkout
  --client-build DIR     uses the client library and kvcli of another built checkout
  --read-quorum N        passed to the nodes
  --write-quorum N       passed to the nodes
  --hold-feature-level   passed to the nodes`;

export interface Options {
  readonly seed: number;
  /** No fault starts after either limit. */
  readonly seconds: number;
  readonly faults: number;
  /** Empty for a run of clients. */
  readonly tools: readonly ToolName[];
  readonly hasBackup: boolean;
  /** The longest round trip between regions; 0 without regions. */
  readonly latencyMs: number;
  /** Roots of built checkouts. */
  readonly build: string;
  readonly clientBuild: string;
  /** That of `build`, unless a test plants a bug. */
  readonly kvd: ProgramName;
  readonly nodeOptions: readonly string[];
  /** False if a build has no multi-key transactions. */
  readonly hasTransactions: boolean;
  /** False if the nodes' default is `fenced`. */
  readonly hasOrderedPipelines: boolean;
  readonly repeatCommand: string;
}

/** @returns undefined for `--help`. @throws Error for an invalid command line. */
export function parseOptions(args: string[]): Options | undefined {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const { values } = parseArgs({
    args,
    options: {
      seed: text,
      seconds: text,
      faults: text,
      tools: text,
      backup: flag,
      latency: text,
      build: text,
      'client-build': text,
      'read-quorum': text,
      'write-quorum': text,
      'hold-feature-level': flag,
      help: flag,
    },
  });
  if (values.help === true) return undefined;
  const seed = wholeNumber('seed', values.seed ?? String(randomInt(2 ** 30)));
  const nodeOptions = (['read-quorum', 'write-quorum'] as const).flatMap((name) =>
    values[name] === undefined ? [] : [`--${name}`, String(wholeNumber(name, values[name]))],
  );
  if (values['hold-feature-level'] === true) nodeOptions.push('--hold-feature-level');
  const seedWords = values.seed === undefined ? ['--seed', seed] : [];
  const [build, clientBuild] = [builtCheckout(values.build), builtCheckout(values['client-build'])];
  const areCapable = [build, clientBuild].every((root) => existsSync(join(root, 'dist/src/transactions')));
  const tools = values.tools === undefined ? [] : toolsOf(values.tools);
  if (values.backup === true && (tools.length > 0 || values['hold-feature-level'] === true))
    throw new Error('--backup works neither with --tools nor with --hold-feature-level');
  if (values.seconds === undefined && values.faults === undefined) {
    if (tools.length === 0) values.seconds = '60';
    else values.faults = `${trialsPerRound(tools)}`;
  }
  return {
    seed,
    tools,
    hasBackup: values.backup === true,
    seconds: limit('seconds', values.seconds),
    faults: limit('faults', values.faults),
    latencyMs: parseLatencyMs(values.latency ?? '0'),
    build,
    clientBuild,
    kvd: join(build, 'dist/cli/kvd.js') as ProgramName,
    nodeOptions,
    hasTransactions: areCapable,
    hasOrderedPipelines:
      values['hold-feature-level'] !== true &&
      existsSync(join(build, 'dist/src/gateway/redis/pipeline/strict-ordering.js')),
    repeatCommand: ['npm run torture --', ...seedWords, ...args].join(' '),
  };
}

function toolsOf(list: string): readonly ToolName[] {
  if (list === 'all') return TOOL_NAMES;
  return [...new Set(list.split(','))].map((word) => {
    const name = TOOL_NAMES.find((each) => each === word);
    if (name === undefined) throw new Error(`--tools has no tool named "${word}"`);
    return name;
  });
}

function limit(name: string, text: string | undefined): number {
  return text === undefined ? Number.POSITIVE_INFINITY : wholeNumber(name, text);
}

function wholeNumber(name: string, text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new Error(`--${name} must be a whole number, not "${text}"`);
  return Number(text);
}

function builtCheckout(directory = projectRoot()): string {
  if (!existsSync(join(directory, 'dist/cli/kvd.js')))
    throw new Error(`${directory} is not a built checkout`);
  return resolve(directory);
}
