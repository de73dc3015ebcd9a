/** The command line of `npm run bench -- compare etcd`. */
import { definite } from '../../src/base/errors.js';
import { type CommandOptions, GivenOptions, groupLines, type OptionSpecs } from '../harness/options.js';
import { transactionSize, WORKLOADS } from '../load/workload.js';
import { ETCD_VALUE_BYTES_MAX, transactionValueBytesMax } from '../protocols/etcd-messages.js';
import { GET_SET_LOADS, TRANSACTION_LOADS } from '../suites/compare/loads.js';
import {
  type ComparisonSettings,
  chosenLoads,
  comparisonSettings,
  comparisonSpecs,
} from '../suites/compare/options.js';
import type { Load } from '../suites/compare/result.js';

export interface EtcdSettings extends ComparisonSettings {
  /** The etcd members that the throughput rounds connect to. The kill test always connects to all. */
  readonly endpoints: 'leader' | 'all';
  /** Operations per second in the kill test. */
  readonly killRate: number;
  readonly killDurationS: number;
}

export interface EtcdOptions extends CommandOptions<EtcdSettings> {
  readonly loads: readonly Load[];
  /** The directory for the SVG charts. */
  readonly charts: string | undefined;
}

const LOADS = [...GET_SET_LOADS, ...TRANSACTION_LOADS];

const SPECS: OptionSpecs = {
  ...comparisonSpecs(LOADS),
  endpoints: {
    group: 'servers',
    value: 'WHICH',
    fallback: 'leader',
    help: 'etcd members to load: leader or all',
  },
  'kill-rate': {
    group: 'kill',
    value: 'N',
    fallback: '1000',
    help: 'operations per second, half of them gets',
  },
  'kill-duration': {
    group: 'kill',
    value: 'N',
    fallback: '6',
    help: 'measured seconds per store; the kill comes after a third',
  },
  charts: { group: 'report', value: 'DIR', help: 'write etcd.svg and kill.svg to this directory' },
};

export function etcdHelp(): string {
  const lines = [
    'Usage: npm run bench -- compare etcd [options]',
    '',
    'Runs the same load on three Quoral nodes and on three etcd members, in alternating turns, each over',
    'its native protocol. Both fsync before they acknowledge a write, and both serve linearizable reads.',
    'Then kills the etcd leader and one Quoral node with SIGKILL under a constant load, and reports the',
    'longest gap between responses. Requires etcd on the PATH (tested with 3.4). Both stores run on',
    'loopback with temporary data.',
    ...groupLines(SPECS, { load: 'Load', kill: 'Kill test', servers: 'Servers', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` naming the invalid option and its valid range. */
export function parseEtcdOptions(args: readonly string[]): EtcdOptions {
  const given = new GivenOptions(SPECS, args);
  const valueBytes = given.integer('value-size', 0, ETCD_VALUE_BYTES_MAX);
  const settings: EtcdSettings = {
    ...comparisonSettings(given),
    valueBytes,
    endpoints: given.oneOf('endpoints', ['leader', 'all']),
    killRate: given.number('kill-rate', 20, 10_000),
    killDurationS: given.number('kill-duration', 1, 60),
  };
  return {
    ...given.withSettings(settings),
    loads: fittingLoads(given, valueBytes),
    charts: given.text('charts'),
  };
}

/** Leaves out the transactions that are too large for the gRPC client, unless `--only` asks for one. */
function fittingLoads(given: GivenOptions, valueBytes: number): Load[] {
  return chosenLoads(given, LOADS).filter(({ workload }) => {
    const size = transactionSize(WORKLOADS[workload].change);
    if (size === 0 || valueBytes <= transactionValueBytesMax(size)) return true;
    if (!given.isExplicit('only')) return false;
    throw definite(
      'BAD_REQUEST',
      `--value-size must be at most ${transactionValueBytesMax(size)} for ${workload}`,
    );
  });
}
