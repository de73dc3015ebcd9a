/** The options of `npm run sim`, and the shortest command that repeats a run. */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { parseLatencyMs } from '../../cli/dev/latency.ts';
import { type Cell, cellsMatching } from './aimed/cells.ts';
import { FAULT_NAMES } from './faults.ts';
import { MIXES, WORKLOADS } from './mix.ts';
import { drawOptions, type GivenOptions } from './options.ts';

export const USAGE = `npm run sim -- [options]
  --seed 42               one run (the default: seed 1)
  --seeds 1..200          many
  --minutes 10            fresh seeds for so long
  --mix dense             the seed draws the workloads, limits and a few kinds of fault: dense, broad or features; other options override it
  --nodes 5               machines, 3 to 7
  --clients 8             clients
  --faults crash,cut      only these; 'none' or 'all'; known: ${FAULT_NAMES.join(', ')}
  --virtual-seconds 60    how long clients work and faults strike
  --transactions          with clients that run multi-key transactions, for 30 virtual seconds by default
  --watch                 with watchers of keys and prefixes, and clients of a list
  --ordered               with listings in key order, and tiny ordered indexes
  --pages                 like --transactions, on collections with tiny pages
  --queues                with blocking pops and streams, for 30 virtual seconds by default; --pages makes their pages tiny
  --fields                with TTLs on hash fields, for 30 virtual seconds by default; --pages makes their pages tiny
  --pubsub                with transactions that publish, and subscribers
  --pipelines             with Redis pipelines, whose order is checked, for 30 virtual seconds by default
  --alone                 with --pipelines: only those, on three or five nodes, at a fraction of the cost
  --large                 with thresholds so low that most transactions are large or long; alone, it implies --transactions
  --outages               with members that stay away until tombstones are collected without them
  --colliding             with four keys that have the same hash
  --latency 300ms         in three regions, with unequal round trips up to this, and jitter
  --beyond                losses beyond the tolerated faults, on 1 to 5 nodes; takes only --nodes and --trace
  --aimed [--cell NAME]   damage at one step of a procedure: the cell that each seed draws, or all whose names start with NAME,
                          in which * stands for any segment; with --list, their names
  --scenario NAME         a scenario of scenarios/, with --seed; 'all' for all of them
  --explore [--runs 10000] explorations of the order of messages; with --seed 42 that one, with --minutes 10 for so long
  --planted [--name PART] runs the planted bugs, or those with PART in their names, and renews their hints;
                          with --seeds 1..20, counts the seeds that catch each
  --sizes 10,30,100       what a member costs in clusters of these sizes; 100 take some minutes
  --list                  the scenarios with their stories, and the faults
  --trace                 the transcript: time, who, what
  --messages              with every message in it`;

export interface CommandLine {
  readonly given: GivenOptions;
  /** A number each, or as many as the time allows. */
  readonly seeds: { readonly from: number; readonly to: number } | { readonly minutes: number };
  readonly scenario: string | undefined;
  /** Explorations, instead of runs of the simulator. */
  readonly explore: boolean;
  /** Runs beyond the tolerated faults (`beyond/`). */
  readonly beyond: boolean;
  /** Aimed faults (`aimed/`): these cells, or the one that each seed draws; undefined: none are asked for. */
  readonly aimed: readonly Cell[] | 'drawn' | undefined;
  /** Only planted bugs with this in their names; undefined: none are asked for. */
  readonly planted: string | undefined;
  /** Numbers of members to be compared; undefined: that is not asked for. */
  readonly sizes: readonly number[] | undefined;
  readonly list: boolean;
  readonly trace: boolean;
  readonly messages: boolean;
}

/** Seeds that people type are small; fresh ones come from all of these. */
const SEED_LIMIT = 2 ** 31;

/** Explorations of fresh seeds, by default. */
const RUNS_DEFAULT = 10_000;

/** @throws Error with what is wrong. */
export function parseCommandLine(args: readonly string[]): CommandLine {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: { type: 'string' },
      seeds: { type: 'string' },
      minutes: { type: 'string' },
      mix: { type: 'string' },
      nodes: { type: 'string' },
      clients: { type: 'string' },
      faults: { type: 'string' },
      'virtual-seconds': { type: 'string' },
      transactions: { type: 'boolean', default: false },
      watch: { type: 'boolean', default: false },
      ordered: { type: 'boolean', default: false },
      pages: { type: 'boolean', default: false },
      large: { type: 'boolean', default: false },
      queues: { type: 'boolean', default: false },
      fields: { type: 'boolean', default: false },
      pubsub: { type: 'boolean', default: false },
      pipelines: { type: 'boolean', default: false },
      alone: { type: 'boolean', default: false },
      outages: { type: 'boolean', default: false },
      colliding: { type: 'boolean', default: false },
      latency: { type: 'string' },
      scenario: { type: 'string' },
      explore: { type: 'boolean', default: false },
      beyond: { type: 'boolean', default: false },
      aimed: { type: 'boolean', default: false },
      cell: { type: 'string' },
      runs: { type: 'string' },
      planted: { type: 'boolean', default: false },
      name: { type: 'string' },
      sizes: { type: 'string' },
      list: { type: 'boolean', default: false },
      trace: { type: 'boolean', default: false },
      messages: { type: 'boolean', default: false },
    },
  });
  const { beyond } = values;
  const nodes = numberIn(values.nodes, 'nodes', beyond ? 1 : 3, beyond ? 5 : 7);
  const clients = numberIn(values.clients, 'clients', 1, 100);
  const virtualSeconds = numberIn(values['virtual-seconds'], 'virtual-seconds', 1, 86_400);
  const given: GivenOptions = {
    ...(nodes === undefined ? {} : { nodes }),
    ...(clients === undefined ? {} : { clients }),
    ...(values.mix === undefined ? {} : { mix: oneOf(MIXES, values.mix, 'mix') }),
    ...(virtualSeconds === undefined ? {} : { virtualSeconds }),
    ...(values.faults === undefined ? {} : { faults: faultsOf(values.faults) }),
    ...Object.fromEntries(WORKLOADS.filter((name) => values[name]).map((name) => [name, true])),
    ...(values.alone && { isAlone: true }),
    ...(values.latency === undefined ? {} : { latencyMs: parseLatencyMs(values.latency) }),
  };
  const { scenario, explore, name, list, messages } = values;
  if (values.runs !== undefined && !explore) throw new Error('--runs is for --explore');
  for (const mode of ['queues', 'fields', 'pubsub', 'pipelines', 'outages', 'mix'] as const)
    if (values[mode] && explore) throw new Error(`--${mode} does not combine with --explore`);
  const hasOthers = Object.keys(given).some((option) => option !== 'nodes');
  if (beyond && (hasOthers || explore || messages))
    throw new Error('--beyond takes only --nodes and --trace');
  if (values.aimed && (Object.keys(given).length > 0 || beyond || explore || messages))
    throw new Error('--aimed takes only --cell, --list and --trace');
  if (
    values.alone &&
    (values.mix !== undefined || WORKLOADS.filter((name) => values[name]).join() !== 'pipelines')
  )
    throw new Error('--alone is for --pipelines, without a mix or another workload');
  if (values.cell !== undefined && !values.aimed) throw new Error('--cell is for --aimed');
  if (name !== undefined && !values.planted) throw new Error('--name is for --planted');
  const planted = values.planted ? (name ?? '') : undefined;
  const sizes = values.sizes?.split(',').map((size) => numberIn(size, 'sizes', 3, 200)!);
  const seeds = explore ? explorationsOf(values) : seedsOf(values);
  return {
    given,
    seeds,
    scenario,
    explore,
    beyond,
    aimed: values.aimed ? cellsOf(values.cell) : undefined,
    planted,
    sizes,
    list,
    trace: values.trace || messages,
    messages,
  };
}

/** The shortest command that repeats a run. */
export function commandOf(seed: number, given: GivenOptions): string {
  const { mix, nodes, clients, faults, virtualSeconds, latencyMs } = given;
  const { virtualSeconds: _, ...others } = given;
  const defaultSeconds = drawOptions(seed, others).virtualSeconds;
  const parts = [
    `npm run sim -- --seed ${seed}`,
    ...(mix === undefined ? [] : [`--mix ${mix}`]),
    ...WORKLOADS.filter((name) => given[name]).map((name) => `--${name}`),
    ...(given.isAlone ? ['--alone'] : []),
    ...(latencyMs === undefined ? [] : [`--latency ${latencyMs}ms`]),
    ...(nodes === undefined ? [] : [`--nodes ${nodes}`]),
    ...(clients === undefined ? [] : [`--clients ${clients}`]),
    ...(faults === undefined ? [] : [`--faults ${faultsText(faults)}`]),
    ...(virtualSeconds === undefined || virtualSeconds === defaultSeconds
      ? []
      : [`--virtual-seconds ${virtualSeconds}`]),
  ];
  return parts.join(' ');
}

export function freshSeed(): number {
  return randomInt(SEED_LIMIT);
}

interface GivenSeeds {
  readonly seed?: string;
  readonly seeds?: string;
  readonly minutes?: string;
}

function seedsOf(values: GivenSeeds): CommandLine['seeds'] {
  const minutes = numberIn(values.minutes, 'minutes', 0, 100_000);
  if (minutes !== undefined) return { minutes };
  if (values.seeds !== undefined) {
    const [, from, to] = /^(\d+)\.\.(\d+)$/.exec(values.seeds) ?? [];
    if (from === undefined || Number(from) > Number(to)) throw new Error('--seeds is a range such as 1..200');
    return { from: Number(from), to: Number(to) };
  }
  const seed = numberIn(values.seed, 'seed', 0, Number.MAX_SAFE_INTEGER) ?? 1;
  return { from: seed, to: seed };
}

/** One that is named, or so many from there on; fresh ones when none is named. */
function explorationsOf(values: GivenSeeds & { readonly runs?: string }): CommandLine['seeds'] {
  if (values.minutes !== undefined || values.seeds !== undefined) return seedsOf(values);
  const runs = numberIn(values.runs, 'runs', 1, 1e9) ?? (values.seed === undefined ? RUNS_DEFAULT : 1);
  const from = numberIn(values.seed, 'seed', 0, Number.MAX_SAFE_INTEGER) ?? freshSeed();
  return { from, to: from + runs - 1 };
}

function cellsOf(pattern: string | undefined): CommandLine['aimed'] {
  if (pattern === undefined) return 'drawn';
  const cells = cellsMatching(pattern);
  if (cells.length === 0) throw new Error(`no cell is called ${pattern}; --aimed --list names them`);
  return cells;
}

function faultsText(faults: readonly string[]): string {
  if (faults.length === 0) return 'none';
  return faults.length === FAULT_NAMES.length ? 'all' : faults.join(',');
}

function faultsOf(text: string): string[] {
  if (text === 'none') return [];
  if (text === 'all') return [...FAULT_NAMES];
  const faults = text.split(',');
  const unknown = faults.find((name) => !FAULT_NAMES.includes(name));
  if (unknown !== undefined)
    throw new Error(`no fault is called ${unknown}; known: ${FAULT_NAMES.join(', ')}`);
  return faults;
}

function oneOf<T extends string>(names: readonly T[], text: string, what: string): T {
  const found = names.find((name) => name === text);
  if (found === undefined) throw new Error(`no ${what} is called ${text}; known: ${names.join(', ')}`);
  return found;
}

function numberIn(text: string | undefined, name: string, min: number, max: number): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (text === '' || !(value >= min && value <= max)) throw new Error(`--${name} is ${min} to ${max}`);
  return value;
}
