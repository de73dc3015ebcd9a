/** The command line of `npm run bench -- compare redis`. */

import { type CommandOptions, GivenOptions, groupLines, type OptionSpecs } from '../harness/options.js';
import { COUNTER_LOADS, GET_SET_LOADS, TRANSACTION_LOADS } from '../suites/compare/loads.js';
import {
  type ComparisonSettings,
  chosenLoads,
  comparisonSettings,
  comparisonSpecs,
} from '../suites/compare/options.js';
import type { Load } from '../suites/compare/result.js';

export interface RedisOptions extends CommandOptions<ComparisonSettings> {
  readonly loads: readonly Load[];
  /** Also measure the baseline of `floor-node.ts`. */
  readonly withFloor: boolean;
}

const LOADS = [...GET_SET_LOADS, ...COUNTER_LOADS, ...TRANSACTION_LOADS];

const SPECS: OptionSpecs = {
  ...comparisonSpecs(LOADS),
  floor: { group: 'servers', help: 'also measure a baseline: three Node processes that only relay gets' },
};

export function redisHelp(): string {
  const lines = [
    'Usage: npm run bench -- compare redis [options]',
    '',
    'Runs the same load over the Redis protocol on three Quoral nodes and on a Redis primary with two',
    'replicas, in alternating turns. Reports throughput, latency and server CPU time per operation.',
    'Requires redis-server on the PATH. Both stores run on loopback with temporary data.',
    ...groupLines(SPECS, { load: 'Load', servers: 'Servers', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` naming the invalid option and its valid range. */
export function parseRedisOptions(args: readonly string[]): RedisOptions {
  const given = new GivenOptions(SPECS, args);
  return {
    ...given.withSettings(comparisonSettings(given)),
    loads: chosenLoads(given, LOADS),
    withFloor: given.isSet('floor'),
  };
}
