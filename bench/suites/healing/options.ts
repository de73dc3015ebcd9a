/** The command line of `npm run bench -- healing`. */

import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../../harness/options.js';
import type { Fsync } from '../../servers/cluster.js';

export interface HealingSettings {
  readonly keys: number;
  /** Keys that are overwritten while one node is down. */
  readonly hints: number;
  /** Keys that differ at one replica. */
  readonly differing: number;
  readonly valueBytes: number;
  /** Length of each quiet measurement, with which the repairs are compared. */
  readonly quietS: number;
  readonly fsync: Fsync;
  readonly seed: number;
}

export type HealingOptions = CommandOptions<HealingSettings>;

const SPECS: OptionSpecs = {
  keys: { group: 'load', value: 'N', fallback: '1000000', help: 'number of keys' },
  hints: { group: 'load', value: 'N', fallback: '100000', help: 'keys overwritten while a node is down' },
  differ: {
    group: 'load',
    value: 'PERCENT',
    fallback: '1',
    help: 'percentage of keys that differ on one replica',
  },
  'value-size': SHARED_SPECS.valueSize,
  quiet: {
    group: 'load',
    value: 'SECONDS',
    fallback: '12',
    help: 'length of each idle measurement, from 2 to 120',
  },
  seed: { group: 'load', value: 'N', fallback: '1', help: 'seed of the random values' },
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function healingHelp(): string {
  const lines = [
    'Usage: npm run bench -- healing [options]',
    '',
    'Measures the cost of background repair on a temporary three-node cluster without client load: hinted',
    'handoff to a node that was down, anti-entropy for a replica that diverged without hints, rebuilding',
    'Merkle trees after a kill, and the CPU and memory still in use after every key is deleted. The CPU',
    'use of the idle cluster is measured before each step, and subtracted.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Data', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseHealingOptions(args: readonly string[]): HealingOptions {
  const given = new GivenOptions(SPECS, args);
  const keys = given.integer('keys', 100, 20_000_000);
  return given.withSettings({
    keys,
    hints: Math.min(keys, given.integer('hints', 1, 1_000_000)),
    differing: Math.max(1, Math.round((keys * given.number('differ', 0, 100)) / 100)),
    valueBytes: given.valueBytes(),
    quietS: given.number('quiet', 2, 120),
    fsync: given.fsync(),
    seed: given.seed(),
  });
}
