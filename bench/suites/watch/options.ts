/** The command line of `npm run bench -- watch`. */

import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../../harness/options.js';
import type { Fsync } from '../../servers/cluster.js';

export interface WatchSettings {
  readonly nodes: number;
  readonly watchers: number;
  readonly clients: number;
  /** Writes per second while all watchers share one key, and while each has its own. */
  readonly sharedRate: number;
  readonly rate: number;
  readonly valueBytes: number;
  /** The measured time of each scenario. */
  readonly durationS: number;
  readonly fsync: Fsync;
}

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '3', help: 'nodes to start' },
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  watchers: { group: 'load', value: 'N', fallback: '10000', help: 'number of watchers' },
  clients: {
    group: 'load',
    value: 'N',
    fallback: '99',
    help: 'clients that share the watchers, spread over the nodes',
  },
  'shared-rate': {
    group: 'load',
    value: 'N',
    fallback: '2',
    help: 'writes per second to the one shared key',
  },
  rate: { group: 'load', value: 'N', fallback: '500', help: 'writes per second with one key per watcher' },
  'value-size': SHARED_SPECS.valueSize,
  duration: { group: 'load', value: 'SECONDS', fallback: '10', help: 'measured time of each scenario' },
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function watchHelp(): string {
  const lines = [
    'Usage: npm run bench -- watch [options]',
    '',
    'Measures the time from the start of a write to its event in the client library, on a temporary cluster:',
    'first with all watchers on one key, then with one key per watcher.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` that names the invalid option and its range. */
export function parseWatchOptions(args: readonly string[]): CommandOptions<WatchSettings> {
  const given = new GivenOptions(SPECS, args);
  return given.withSettings({
    nodes: given.integer('nodes', 1, 20),
    watchers: given.integer('watchers', 1, 1_000_000),
    clients: given.integer('clients', 1, 3000),
    sharedRate: given.number('shared-rate', 0.1, 10_000),
    rate: given.number('rate', 0.1, 100_000),
    valueBytes: given.valueBytes(),
    durationS: given.number('duration', 1, 600),
    fsync: given.fsync(),
  });
}
