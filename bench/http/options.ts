/** The command line of `npm run bench -- http`. */
import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../harness/options.js';

export interface HttpBenchSettings {
  readonly nodes: number;
  readonly rounds: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly connections: number;
  readonly durationS: number;
  readonly warmupS: number;
  /** How long nothing is asked, to see what that takes. */
  readonly idleS: number;
  readonly scrapes: number;
  readonly seed: number;
}

export type HttpBenchOptions = CommandOptions<HttpBenchSettings>;

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '5', help: 'nodes to start' },
  data: SHARED_SPECS.data,
  rounds: { group: 'load', value: 'N', fallback: '5', help: 'measured turns per load and protocol' },
  connections: {
    group: 'load',
    value: 'N',
    fallback: '50',
    help: 'client connections, each with one request in flight',
  },
  duration: { group: 'load', value: 'SECONDS', fallback: '2', help: 'measured time per turn' },
  warmup: { group: 'load', value: 'SECONDS', fallback: '0.5', help: 'unmeasured time before each turn' },
  keys: { group: 'load', value: 'N', fallback: '10000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  seed: SHARED_SPECS.seed,
  scrapes: {
    group: 'rest',
    value: 'N',
    fallback: '500',
    help: 'requests for /metrics, sent to one node',
  },
  idle: { group: 'rest', value: 'SECONDS', fallback: '30', help: 'length of the idle measurement' },
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function httpBenchHelp(): string {
  const lines = [
    'Usage: npm run bench -- http [options]',
    '',
    'Runs the same load over HTTP and over the native protocol, in alternating turns. Also measures the',
    'size and CPU cost of a /metrics scrape, and the CPU use of an idle cluster.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', rest: 'Other measurements', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseHttpBenchOptions(args: readonly string[]): HttpBenchOptions {
  const given = new GivenOptions(SPECS, args);
  return given.withSettings({
    nodes: given.integer('nodes', 1, 20),
    rounds: given.integer('rounds', 1, 1000),
    keys: given.integer('keys', 1, 10_000_000),
    valueBytes: given.valueBytes(),
    connections: given.integer('connections', 1, 10_000),
    durationS: given.number('duration', 0.1),
    warmupS: given.number('warmup', 0),
    idleS: given.number('idle', 0.1),
    scrapes: given.integer('scrapes', 1, 1_000_000),
    seed: given.seed(),
  });
}
