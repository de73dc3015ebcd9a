/** The command line of `npm run bench -- moving`. */
import { type FaultsOptions, phaseOptions } from '../faults/options.js';
import { GivenOptions, groupLines, type OptionSpecs, SHARED_SPECS } from '../given-options.js';

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '3', help: 'nodes to begin with, from 3 on' },
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  rate: { group: 'load', value: 'N', fallback: '2000', help: 'operations per second, all phases alike' },
  gets: SHARED_SPECS.gets,
  keys: { group: 'load', value: 'N', fallback: '20000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  duration: {
    group: 'load',
    value: 'SECONDS',
    fallback: '5',
    help: 'before and after each move, from 2 to 60',
  },
  seed: SHARED_SPECS.seed,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function movingHelp(): string {
  const lines = [
    'Usage: npm run bench -- moving [options]',
    '',
    'What clients notice while the cluster changes, and what that costs: a cluster of its own under a constant rate of',
    'operations by the client library. A node joins, one leaves, and one is replaced; each lasts until all data is where it',
    'belongs. Nodes that join are started before, without a share: the start of a process is not measured.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseMovingOptions(args: readonly string[]): FaultsOptions {
  return phaseOptions(new GivenOptions(SPECS, args), 2);
}
