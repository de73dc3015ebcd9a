/** The randomized tests that `npm run soak` runs, and the command line of each for a seed. */
import { LATENCY_MS_MAX } from '../../cli/dev/latency.ts';
import { WORKLOADS } from '../simulation/mix.ts';

export interface Command {
  /** Arguments of `node`, run from the project's root. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface Instrument {
  readonly name: string;
  /** Its share of the time, relative to the others. */
  readonly weight: number;
  /** Runs with nothing beside it, because CPU load would change its error rate. */
  readonly runsAlone?: boolean;
  /** Consecutive seeds per process, to spread the cost of starting one. */
  readonly batch: number;
  /** Captures each failing seed in the output of a batch. */
  readonly failingSeed?: RegExp;
  /** Runs the seeds `first` to `last`, and exits with 0 only if all pass. */
  command(first: number, last: number): Command;
}

const SIM = 'dist/test/simulation/main.js';
/** Most objects of a run die young. */
const YOUNG_GENERATION = '--max-semi-space-size=64';
const TORTURE_MAIN = 'dist/test/torture/main.js';
const TORTURE_SECONDS = 60;
/** One for each tool. A time limit could end the run before any tool has succeeded, which fails it. */
const TOOL_TRIALS = 10;
const REGIONS = ['--latency', `${LATENCY_MS_MAX}ms`];

/** A process needs about five runs until its code is optimized, so a batch takes about a minute. */
function simulator(name: string, weight: number, batch: number, ...options: string[]): Instrument {
  return {
    name,
    weight,
    batch,
    failingSeed: /^FAIL (?:seed|exploration) (\d+)/gm,
    command: (first, last) => ({ args: [YOUNG_GENERATION, SIM, ...seedOptions(first, last), ...options] }),
  };
}

function seedOptions(first: number, last: number): string[] {
  return first === last ? ['--seed', `${first}`] : ['--seeds', `${first}..${last}`];
}

const CLOCKS: Instrument = {
  name: 'clocks',
  weight: 1,
  batch: 1,
  command: (seed) => ({ args: [SIM, '--scenario', 'wrong-clocks-expire-nothing', '--seed', `${seed}`] }),
};

const DIFFERENTIAL: Instrument = {
  name: 'differential',
  weight: 1,
  batch: 1,
  command: (seed) => ({
    args: ['dist/test/all.js', 'test/clients/differential.test.ts'],
    env: { QUORAL_TESTS: 'full', QUORAL_CLIENT_TOOLS: 'required', QUORAL_DIFFERENTIAL_SEED: `${seed}` },
  }),
};

export const FUZZ: Instrument = {
  name: 'fuzz',
  weight: 1,
  batch: 1,
  command: (seed) => ({
    args: ['dist/test/all.js', '--fuzz', '--jobs', '1'],
    env: { QUORAL_TESTS: 'full', QUORAL_FUZZ_SEED: `${seed}` },
  }),
};

export const TORTURE: Instrument = {
  name: 'torture',
  weight: 5,
  runsAlone: true,
  batch: 1,
  command: (seed) => ({
    args: [TORTURE_MAIN, '--seed', `${seed}`, '--seconds', `${TORTURE_SECONDS}`],
  }),
};

export const TORTURE_REGIONS: Instrument = {
  ...TORTURE,
  name: 'torture-regions',
  weight: 3,
  command: (seed) => ({ args: [...TORTURE.command(seed, seed).args, ...REGIONS] }),
};

const TORTURE_BACKUP: Instrument = {
  ...TORTURE,
  name: 'torture-backup',
  weight: 3,
  command: (seed) => ({ args: [...TORTURE.command(seed, seed).args, '--backup'] }),
};

export const TORTURE_TOOLS: Instrument = {
  ...TORTURE,
  name: 'torture-tools',
  weight: 3,
  command: (seed) => ({
    args: [TORTURE_MAIN, '--seed', `${seed}`, '--tools', 'all', '--faults', `${TOOL_TRIALS}`],
  }),
};

/** Two mixes have the most weight, because they find the bugs of `simulation/planted/state-bugs.ts` and `feature-bugs.ts` soonest. */
export const INSTRUMENTS: readonly Instrument[] = [
  simulator('simulator-dense', 30, 20, '--mix', 'dense'),
  simulator('simulator-features', 28, 16, '--mix', 'features'),
  simulator('simulator-aimed', 6, 20, '--aimed'),
  simulator('simulator-broad', 4, 8, '--mix', 'broad'),
  simulator('simulator-pipelines', 4, 30, '--pipelines', '--alone'),
  simulator('explorer', 3, 60, '--explore'),
  simulator('simulator-beyond', 4, 20, '--beyond'),
  simulator('explorer-transactions', 2, 40, '--explore', '--transactions'),
  simulator('explorer-pages', 2, 40, '--explore', '--pages'),
  CLOCKS,
  DIFFERENTIAL,
  FUZZ,
  TORTURE,
  TORTURE_REGIONS,
  TORTURE_BACKUP,
  TORTURE_TOOLS,
];

/** Also knows fixed mixes, which name the simulator's flags: `simulator-queues-pages`, `simulator-regions`, `simulator-all-faults`. */
export function instrumentNamed(name: string): Instrument {
  const listed = INSTRUMENTS.find((each) => each.name === name);
  if (listed !== undefined) return listed;
  const [first, ...parts] = name.replace('all-faults', 'faults').split('-');
  const flags = new Map<string, readonly string[]>([
    ...WORKLOADS.map((workload) => [workload, [`--${workload}`]] as const),
    ['regions', REGIONS],
    ['faults', ['--faults', 'all']],
  ]);
  if (first !== 'simulator' || !parts.every((part) => flags.has(part)))
    throw new Error(`unknown instrument "${name}"`);
  return simulator(name, 2, 8, ...parts.flatMap((part) => flags.get(part)!));
}

/** The command as it is typed into a shell. */
export function commandText({ args, env = {} }: Command): string {
  return [...Object.entries(env).map(([name, value]) => `${name}=${value}`), 'node', ...args].join(' ');
}
