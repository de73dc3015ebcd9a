/** The command line of `npm run bench -- http`. */
import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../given-options.js';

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
  rounds: { group: 'load', value: 'N', fallback: '5', help: 'turns of each load over each protocol' },
  connections: { group: 'load', value: 'N', fallback: '50', help: 'with one request at a time' },
  duration: { group: 'load', value: 'SECONDS', fallback: '2', help: 'measured time of each turn' },
  warmup: { group: 'load', value: 'SECONDS', fallback: '0.5', help: 'time before it that does not count' },
  keys: { group: 'load', value: 'N', fallback: '10000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  seed: SHARED_SPECS.seed,
  scrapes: {
    group: 'rest',
    value: 'N',
    fallback: '500',
    help: 'how often one node is asked for its metrics',
  },
  idle: { group: 'rest', value: 'SECONDS', fallback: '30', help: 'how long nothing is asked' },
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function httpBenchHelp(): string {
  const lines = [
    'Usage: npm run bench -- http [options]',
    '',
    'What HTTP costs: the same load over HTTP and over frames, which the client library speaks, in turns; the size of /metrics and',
    'the CPU that a scrape takes; and the CPU of nodes that nobody asks for anything.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', rest: 'Beside it', report: 'Report' }),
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
