/** The command line of `npm run bench -- scale`. */
import { definite } from '../../../src/base/errors.js';
import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../../harness/options.js';
import { ROW_NAMES, ROWS, STEADY } from './rows.js';
import type { ScaleSettings } from './settings.js';

const SIZE_FACTOR = 10;

const SPECS: OptionSpecs = {
  keys: {
    group: 'load',
    value: 'N',
    fallback: '3000000',
    help: 'the larger size; the smaller is a tenth of it',
  },
  'value-size': SHARED_SPECS.valueSize,
  rate: { group: 'load', value: 'N', fallback: '5000', help: 'short-lived keys written per second' },
  connections: {
    group: 'load',
    value: 'N',
    fallback: '16',
    help: 'of pipelined loads; lower it if nodes reply BUSY',
  },
  seed: SHARED_SPECS.seed,
  only: { group: 'rows', value: 'ROW,...', help: 'measure only these rows' },
  'copy-large': { group: 'rows', help: 'run the rebuild and join rows at the larger size too' },
  minutes: { group: 'rows', value: 'N', fallback: '10', help: 'length of the steady run; 0 skips it' },
  duration: { group: 'rows', value: 'SECONDS', fallback: '2', help: 'length of each timed load' },
  wait: {
    group: 'rows',
    value: 'SECONDS',
    fallback: '45',
    help: 'longest wait for a scan or for background work',
  },
  'no-redis': { group: 'rows', help: 'do not measure Redis' },
  kvd: SHARED_SPECS.kvd,
  'cache-mb': { group: 'cluster', value: 'N', help: "each node's record cache in MiB (kvd's default)" },
  data: SHARED_SPECS.data,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function scaleHelp(): string {
  const lines = [
    'Usage: npm run bench -- scale [options]',
    '',
    'Measures scans, deletes, expiry and repair on a temporary three-node cluster at two sizes, a factor of',
    'ten apart, beside Redis where it does the same work. A steady run then writes short-lived keys beside',
    'the permanent ones, and reports whether throughput, memory and disk use stay level. Needs Linux.',
    ...groupLines(SPECS, { load: 'Data', rows: 'Measurements', cluster: 'Cluster', report: 'Report' }),
    '',
    'Rows:',
    ...ROWS.map(({ name, title }) => `  ${name.padEnd(22)} ${title}`),
    `  ${STEADY.padEnd(22)} The steady run`,
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseScaleOptions(args: readonly string[]): CommandOptions<ScaleSettings> {
  const given = new GivenOptions(SPECS, args);
  const keys = given.integer('keys', 1000, 100_000_000);
  return given.withSettings({
    sizes: [Math.round(keys / SIZE_FACTOR), keys],
    valueBytes: given.valueBytes(),
    rate: given.integer('rate', 1, 100_000),
    seed: given.seed(),
    connections: given.integer('connections', 1, 1000),
    rows: rowNames(given.text('only')),
    copiesLarge: given.isSet('copy-large'),
    minutes: given.number('minutes', 0, 600),
    durationS: given.number('duration', 0.1, 60),
    waitS: given.number('wait', 1, 3600),
    withRedis: !given.isSet('no-redis'),
    kvd: given.kvd(),
    cacheMb: given.isExplicit('cache-mb') ? given.integer('cache-mb', 1, 1_000_000) : undefined,
  });
}

function rowNames(only: string | undefined): readonly string[] {
  const names = only?.split(',') ?? ROW_NAMES;
  const unknown = names.find((name) => !ROW_NAMES.includes(name));
  if (unknown === undefined) return names;
  throw definite('BAD_REQUEST', `--only: there is no row "${unknown}"; choose from ${ROW_NAMES.join(', ')}`);
}
