/** The command line of `npm run bench -- moving`. */

import { GivenOptions, groupLines, type OptionSpecs, SHARED_SPECS } from '../../harness/options.js';
import { type FaultsOptions, phaseOptions } from '../faults/options.js';

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '3', help: 'initial number of nodes, at least 3' },
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  rate: { group: 'load', value: 'N', fallback: '2000', help: 'operations per second in every phase' },
  gets: SHARED_SPECS.gets,
  keys: { group: 'load', value: 'N', fallback: '20000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  duration: {
    group: 'load',
    value: 'SECONDS',
    fallback: '5',
    help: 'time measured before and after each change, from 2 to 60',
  },
  seed: SHARED_SPECS.seed,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function movingHelp(): string {
  const lines = [
    'Usage: npm run bench -- moving [options]',
    '',
    'Measures client latency and the cost of rebalancing while the client library sends operations at a',
    'constant rate to a temporary cluster. One node joins, one leaves and one is replaced; each phase',
    'lasts until the rebalance completes. New nodes are started in advance with weight 0, so process',
    'startup is not measured.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseMovingOptions(args: readonly string[]): FaultsOptions {
  return phaseOptions(new GivenOptions(SPECS, args), 2);
}
