/** The options that several suites take. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { VALUE_BYTES_MAX } from '../../src/base/limits.ts';
import {
  decimal,
  integer,
  mapped,
  oneOf,
  option,
  optionalText,
  toggle,
  unsaved,
  usageError,
} from './options.ts';

export const DATA = unsaved(
  mapped(
    optionalText('data DIR', 'parent of the temporary data directory (system default)'),
    (path) => path ?? tmpdir(),
  ),
);

/** The absolute path of another build's `kvd.js`. */
export const KVD = option(
  'kvd FILE',
  undefined,
  'measure another build, given its dist/cli/kvd.js',
  (path) => {
    if (path.endsWith('.js') && existsSync(path)) return resolve(path);
    throw usageError(
      `--kvd: ${path} is not an existing .js file; give the dist/cli/kvd.js of a built checkout`,
    );
  },
);

/** From 0 to 1. */
export const GET_SHARE = mapped(
  decimal('gets PERCENT', 50, [0, 100], 'percentage of gets; the rest are sets'),
  (percent) => percent / 100,
);

export const FSYNC = oneOf(
  'fsync MODE',
  'always',
  ['always', 'everysec', 'never'],
  'always, everysec or never',
);
export const VALUE_SIZE = integer('value-size BYTES', 100, [0, VALUE_BYTES_MAX], 'value size');
export const LATENCY = integer(
  'latency MS',
  150,
  [1, 300],
  'round trip of a delayed link between two servers',
);
export const SEED = integer('seed', 1, [0, Number.MAX_SAFE_INTEGER - 1], 'seed of the random operations');
export const JSON_FILE = unsaved(optionalText('json FILE', 'save the result as JSON; - for standard output'));
export const HELP = unsaved(toggle('help', 'show this help'));

export const turnTimes = (durationS: number, warmupS: number) => ({
  durationS: decimal('duration SECONDS', durationS, [0.1], 'measured time per turn'),
  warmupS: decimal('warmup SECONDS', warmupS, [0], 'unmeasured time before each turn'),
});
export const TURN_TIMES = turnTimes(2, 0.5);

/** A warm-up whose length the user has chosen is not extended by default. */
export const maxWarmup = (fallback: number) =>
  mapped(
    decimal(
      'max-warmup SECONDS',
      undefined,
      [0],
      `longest wait for a steady CPU cost per load (${fallback}; 0 with --warmup)`,
    ),
    (seconds, given) => seconds ?? (given.warmup === undefined ? fallback : 0),
  );

export const nodeCount = (fallback: number) => integer('nodes', fallback, [1, 20], 'nodes to start');
export const keyCount = (fallback: number, max = 10_000_000) =>
  integer('keys', fallback, [1, max], 'number of keys');

/** `--only`: some of the `known` names, or all by default. */
export function selection(placeholder: string, noun: string, known: readonly string[], help: string) {
  return mapped(optionalText(`only ${placeholder}`, help), (list) => {
    const names = list?.split(',') ?? known;
    const unknown = names.find((name) => !known.includes(name));
    if (unknown === undefined) return names;
    throw usageError(`--only: there is no ${noun} "${unknown}"; choose from ${known.join(', ')}`);
  });
}
