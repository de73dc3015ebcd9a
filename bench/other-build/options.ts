/** The command line of `npm run bench -- compare build`. */

import { type CommandOptions, GivenOptions, groupLines, type OptionSpecs } from '../harness/options.js';
import { GET_SET_LOADS } from '../suites/compare/loads.js';
import {
  type ComparisonSettings,
  chosenLoads,
  comparisonSettings,
  comparisonSpecs,
} from '../suites/compare/options.js';
import type { Load } from '../suites/compare/result.js';

export interface BuildSettings extends ComparisonSettings {
  readonly protocol: 'native' | 'redis';
}

export interface BuildOptions extends CommandOptions<BuildSettings> {
  readonly loads: readonly Load[];
  readonly kvd: string | undefined;
}

const SPECS: OptionSpecs = {
  ...comparisonSpecs(GET_SET_LOADS),
  protocol: { group: 'load', value: 'NAME', fallback: 'native', help: 'native or redis' },
  kvd: {
    group: 'servers',
    value: 'FILE',
    help: "the other build's dist/cli/kvd.js (this build's, which shows the noise)",
  },
};

export function buildHelp(): string {
  const lines = [
    'Usage: npm run bench -- compare build --kvd FILE [options]',
    '',
    'Runs the same gets and sets on three nodes of this build and on three of another, in alternating turns.',
    'Reports throughput, latency and server CPU time per operation. Both clusters run on loopback with',
    'temporary data.',
    ...groupLines(SPECS, { load: 'Load', servers: 'Servers', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` naming the invalid option and its valid range. */
export function parseBuildOptions(args: readonly string[]): BuildOptions {
  const given = new GivenOptions(SPECS, args);
  const settings = { ...comparisonSettings(given), protocol: given.oneOf('protocol', ['native', 'redis']) };
  return { ...given.withSettings(settings), loads: chosenLoads(given, GET_SET_LOADS), kvd: given.kvd() };
}
