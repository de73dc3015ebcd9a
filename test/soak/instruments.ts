/** The randomized tests that `npm run soak` runs, and the command line of each for a seed. */
import { LATENCY_MS_MAX } from '../../cli/dev/latency.js';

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
const TORTURE_MAIN = 'dist/test/torture/main.js';
const TORTURE_SECONDS = 60;
/** One for each tool. A time limit could end the run before any tool has succeeded, which fails it. */
const TOOL_TRIALS = 10;
const REGIONS = ['--latency', `${LATENCY_MS_MAX}ms`];

function simulator(name: string, ...options: string[]): Instrument {
  return {
    name,
    weight: 2,
    batch: 4,
    failingSeed: /^FAIL seed (\d+)/gm,
    command: (first, last) => ({ args: [SIM, ...seedOptions(first, last), ...options] }),
  };
}

function seedOptions(first: number, last: number): string[] {
  return first === last ? ['--seed', `${first}`] : ['--seeds', `${first}..${last}`];
}

const EXPLORER: Instrument = {
  name: 'explorer',
  weight: 4,
  batch: 40,
  failingSeed: /^FAIL exploration (\d+)/gm,
  command: (first, last) => ({ args: [SIM, '--explore', ...seedOptions(first, last)] }),
};

const EXPLORER_TRANSACTIONS: Instrument = {
  ...EXPLORER,
  name: 'explorer-transactions',
  command: (first, last) => ({ args: [SIM, '--explore', '--transactions', ...seedOptions(first, last)] }),
};

const EXPLORER_PAGES: Instrument = {
  ...EXPLORER,
  name: 'explorer-pages',
  command: (first, last) => ({ args: [SIM, '--explore', '--pages', ...seedOptions(first, last)] }),
};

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

export const TORTURE_TOOLS: Instrument = {
  ...TORTURE,
  name: 'torture-tools',
  weight: 3,
  command: (seed) => ({
    args: [TORTURE_MAIN, '--seed', `${seed}`, '--tools', 'all', '--faults', `${TOOL_TRIALS}`],
  }),
};

export const INSTRUMENTS: readonly Instrument[] = [
  simulator('simulator'),
  simulator('simulator-all-faults', '--faults', 'all'),
  simulator('simulator-transactions', '--transactions'),
  simulator('simulator-transactions-all-faults', '--transactions', '--faults', 'all'),
  simulator('simulator-watch', '--watch'),
  simulator('simulator-ordered', '--ordered', '--faults', 'all'),
  simulator('simulator-ordered-transactions', '--ordered', '--transactions', '--watch'),
  simulator('simulator-pages', '--pages', '--faults', 'all'),
  simulator('simulator-pages-watch', '--pages', '--watch', '--ordered'),
  simulator('simulator-queues', '--queues'),
  simulator('simulator-queues-pages', '--queues', '--pages', '--faults', 'all'),
  simulator('simulator-fields', '--fields', '--faults', 'all'),
  simulator('simulator-fields-pages', '--fields', '--pages'),
  // Only runs without clock faults judge when a field expires.
  simulator(
    'simulator-fields-large',
    '--fields',
    '--pages',
    '--large',
    '--faults',
    'crash,cut,pause,slow-link',
  ),
  simulator('simulator-large', '--large', '--faults', 'all'),
  simulator('simulator-large-pages', '--large', '--pages', '--watch', '--faults', 'all'),
  simulator('simulator-large-queues', '--large', '--queues'),
  simulator('simulator-outages', '--outages', '--faults', 'all'),
  simulator('simulator-outages-transactions', '--outages', '--transactions'),
  simulator('simulator-outages-pages', '--outages', '--pages', '--watch', '--ordered', '--faults', 'all'),
  simulator('simulator-regions', ...REGIONS),
  simulator('simulator-regions-transactions', '--transactions', '--watch', ...REGIONS),
  { ...simulator('simulator-beyond', '--beyond'), weight: 8, batch: 10 },
  { ...simulator('simulator-aimed', '--aimed'), weight: 8, batch: 10 },
  CLOCKS,
  EXPLORER,
  EXPLORER_TRANSACTIONS,
  EXPLORER_PAGES,
  DIFFERENTIAL,
  FUZZ,
  TORTURE,
  TORTURE_REGIONS,
  TORTURE_TOOLS,
];

/** The command as it is typed into a shell. */
export function commandText({ args, env = {} }: Command): string {
  return [...Object.entries(env).map(([name, value]) => `${name}=${value}`), 'node', ...args].join(' ');
}
