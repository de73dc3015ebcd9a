/** The command line of `npm run bench -- faults`. */

import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../../harness/options.js';
import type { Fsync } from '../../servers/cluster.js';

export interface FaultsSettings {
  readonly nodes: number;
  readonly keys: number;
  readonly valueBytes: number;
  /** Operations per second. */
  readonly rate: number;
  /** Share of gets, 0 to 1; the rest are sets. */
  readonly getShare: number;
  /** Length of each phase. */
  readonly durationS: number;
  readonly fsync: Fsync;
  readonly seed: number;
}

export type FaultsOptions = CommandOptions<FaultsSettings>;

const SPECS: OptionSpecs = {
  nodes: { group: 'cluster', value: 'N', fallback: '5', help: 'nodes to start, at least 3' },
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  rate: { group: 'load', value: 'N', fallback: '3000', help: 'operations per second in every phase' },
  gets: SHARED_SPECS.gets,
  keys: { group: 'load', value: 'N', fallback: '100000', help: 'number of keys' },
  'value-size': SHARED_SPECS.valueSize,
  duration: { group: 'load', value: 'SECONDS', fallback: '15', help: 'length of each phase, from 3 to 60' },
  seed: SHARED_SPECS.seed,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function faultsHelp(): string {
  const lines = [
    'Usage: npm run bench -- faults [options]',
    '',
    'Measures client latency and errors while nodes of a temporary cluster fail. The client library, with',
    'its retries and failover, sends operations at a constant rate (open loop), so a stall shows in every',
    'operation that was due during it. Phases: no fault; a node killed; the same node restarted; a node',
    'paused with SIGSTOP; a node restarted without its data; a rolling restart; a full disk (needs',
    'permission to mount a file system); no fault.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseFaultsOptions(args: readonly string[]): FaultsOptions {
  return phaseOptions(new GivenOptions(SPECS, args), 3);
}

/** The options of a command that has phases under a constant load. @param durationMinS the shortest phase. */
export function phaseOptions(given: GivenOptions, durationMinS: number): FaultsOptions {
  return given.withSettings({
    nodes: given.integer('nodes', 3, 20),
    keys: given.integer('keys', 1, 10_000_000),
    valueBytes: given.valueBytes(),
    rate: given.number('rate', 1, 200_000),
    getShare: given.number('gets', 0, 100) / 100,
    durationS: given.number('duration', durationMinS, 60),
    fsync: given.fsync(),
    seed: given.seed(),
  });
}
