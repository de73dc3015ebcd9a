/** The command line of `npm run bench -- collections`. */
import { definite } from '../../../src/base/errors.js';
import {
  type CommandOptions,
  GivenOptions,
  groupLines,
  type OptionSpecs,
  SHARED_SPECS,
} from '../../harness/options.js';
import type { Fsync } from '../../servers/cluster.js';

/** A sorted set of this many elements is just within the default size limit of a collection. */
const ELEMENTS_MAX = 150_000;

export interface CollectionsSettings {
  readonly fsync: Fsync;
  /** Elements per collection. */
  readonly sizes: readonly number[];
  /** Commands per pipeline. */
  readonly depth: number;
  readonly durationS: number;
  readonly warmupS: number;
  /** The initial size of the value that APPEND extends. */
  readonly appendBytes: number;
  readonly seed: number;
}

const SPECS: OptionSpecs = {
  fsync: SHARED_SPECS.fsync,
  data: SHARED_SPECS.data,
  sizes: { group: 'load', value: 'N,N', fallback: '10,1000,100000', help: 'elements per collection' },
  pipeline: { group: 'load', value: 'N', fallback: '100', help: 'commands per pipeline or transaction' },
  duration: { group: 'load', value: 'SECONDS', fallback: '0.7', help: 'measured time per figure' },
  warmup: { group: 'load', value: 'SECONDS', fallback: '0.2', help: 'unmeasured time before each figure' },
  'append-size': { group: 'load', value: 'BYTES', fallback: '1000000', help: 'size of the value for APPEND' },
  seed: SHARED_SPECS.seed,
  json: SHARED_SPECS.json,
  help: SHARED_SPECS.help,
};

export function collectionsHelp(): string {
  const lines = [
    'Usage: npm run bench -- collections [options]',
    '',
    'Measures a write and a point read on a hash, a set, a sorted set and a list of each size, one at a time',
    'and pipelined, and then APPENDs to a large string. One Redis connection drives three nodes.',
    ...groupLines(SPECS, { cluster: 'Cluster', load: 'Load', report: 'Report' }),
  ];
  return `${lines.join('\n')}\n`;
}

/** @throws KvError `BAD_REQUEST` saying which option is wrong, and what it may be. */
export function parseCollectionsOptions(args: readonly string[]): CommandOptions<CollectionsSettings> {
  const given = new GivenOptions(SPECS, args);
  return given.withSettings({
    fsync: given.fsync(),
    sizes: sizesOf(given.text('sizes')!),
    depth: given.integer('pipeline', 2, 10_000),
    durationS: given.number('duration', 0.01),
    warmupS: given.number('warmup', 0),
    appendBytes: given.integer('append-size', 1, 8_000_000),
    seed: given.seed(),
  });
}

function sizesOf(text: string): number[] {
  const sizes = text.split(',').map(Number);
  if (sizes.every((size) => Number.isInteger(size) && size >= 1 && size <= ELEMENTS_MAX)) return sizes;
  throw definite('BAD_REQUEST', `--sizes must be integers from 1 to ${ELEMENTS_MAX}, not "${text}"`);
}
