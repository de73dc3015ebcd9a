/** The command line of `npm run bench -- overload`. */

import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../../harness/options.js';
import type { Fsync } from '../../servers/cluster.js';

export interface OverloadSettings {
  readonly nodes: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly connections: number;
  /** Share of gets, 0 to 1; the rest are sets. */
  readonly getShare: number;
  /** The load, as a multiple of what the cluster can do. */
  readonly factor: number;
  /** Length of each phase. */
  readonly durationS: number;
  readonly fsync: Fsync;
  readonly seed: number;
}

export type OverloadOptions = CommandOptions<OverloadSettings>;

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '3', help: 'nodes to start' },
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  factor: {
    group: 'load',
    value: 'N',
    fallback: '3',
    help: 'load as a multiple of peak throughput, from 1 to 10',
  },
  connections: {
    group: 'load',
    value: 'N',
    fallback: '500',
    help: 'client connections, spread evenly over the nodes',
  },
  gets: SHARED_SPECS.gets,
  keys: { group: 'load', value: 'N', fallback: '100000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  duration: { group: 'load', value: 'SECONDS', fallback: '10', help: 'length of each phase, from 3 to 60' },
  seed: SHARED_SPECS.seed,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function overloadHelp(): string {
  const lines = [
    'Usage: npm run bench -- overload [options]',
    '',
    'Measures a temporary cluster under more load than it can serve. Phases: a closed loop, which finds',
    'the peak throughput; an open loop at half the peak; an open loop at a multiple of the peak; and half',
    'the peak again, which shows how long the cluster takes to recover.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseOverloadOptions(args: readonly string[]): OverloadOptions {
  const given = new GivenOptions(SPECS, args);
  return given.withSettings({
    nodes: given.integer('nodes', 1, 20),
    keys: given.integer('keys', 1, 10_000_000),
    valueBytes: given.valueBytes(),
    connections: given.integer('connections', 1, 10_000),
    getShare: given.number('gets', 0, 100) / 100,
    factor: given.number('factor', 1, 10),
    durationS: given.number('duration', 3, 60),
    fsync: given.fsync(),
    seed: given.seed(),
  });
}
