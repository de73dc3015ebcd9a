/** The command line of `npm run bench -- compare redis`. */
import { definite } from '../../src/base/errors.js';
import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../given-options.js';

export interface ComparisonSettings {
  readonly rounds: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly durationS: number;
  readonly warmupS: number;
  readonly seed: number;
}

export interface ComparisonOptions extends CommandOptions<ComparisonSettings> {
  /** Whether single gets are put on processes that only pass messages, too. */
  readonly withFloor: boolean;
}

const SPECS: OptionSpecs = {
  rounds: { group: 'load', value: 'N', fallback: '5', help: 'turns of each load on each of the two' },
  duration: { group: 'load', value: 'SECONDS', fallback: '2', help: 'measured time of each turn' },
  warmup: { group: 'load', value: 'SECONDS', fallback: '0.5', help: 'time before it that does not count' },
  keys: { group: 'load', value: 'N', fallback: '100000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  seed: SHARED_SPECS.seed,
  data: {
    group: 'servers',
    value: 'DIR',
    help: 'where to keep the data while it runs; the temporary directory',
  },
  floor: {
    group: 'servers',
    help: 'also single gets on three processes of Node that only pass the messages',
  },
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function comparisonHelp(): string {
  const lines = [
    'Usage: npm run bench -- compare redis [options]',
    '',
    'The same load, by the Redis protocol, in turns on three nodes of ours and on Redis with two replicas: operations',
    'per second, latencies, and CPU of all server processes together. Needs the program redis-server; both are started',
    'here with data of their own, and ended. To compare with a saved result instead: npm run bench -- --compare FILE.',
    ...groupLines(SPECS, { load: 'Load', servers: 'Servers', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/**
 * @param args what follows `compare`.
 * @throws KvError `BAD_REQUEST` saying what is wrong, and what it may be.
 */
export function parseComparisonOptions(args: readonly string[]): ComparisonOptions {
  const isNamed = args[0] === 'redis';
  const given = new GivenOptions(SPECS, isNamed ? args.slice(1) : args);
  if (!isNamed && !given.isSet('help')) {
    throw definite(
      'BAD_REQUEST',
      'compare with what? It is: compare redis; for a saved result: --compare FILE',
    );
  }
  return {
    ...given.withSettings({
      rounds: given.integer('rounds', 1, 1000),
      keys: given.integer('keys', 1, 2 ** 32 - 1),
      valueBytes: given.valueBytes(),
      durationS: given.number('duration', 0.1),
      warmupS: given.number('warmup', 0),
      seed: given.seed(),
    }),
    withFloor: given.isSet('floor'),
  };
}
