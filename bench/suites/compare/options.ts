/** The options that all comparisons share. */
import { definite } from '../../../src/base/errors.js';
import { type GivenOptions, type OptionSpecs, SHARED_SPECS } from '../../harness/options.js';
import type { Load } from './result.js';

export interface ComparisonSettings {
  readonly rounds: number;
  readonly keys: number;
  readonly valueBytes: number;
  readonly durationS: number;
  readonly warmupS: number;
  readonly seed: number;
}

/** @param loads those that `--only` chooses from. */
export function comparisonSpecs(loads: readonly Load[]): OptionSpecs {
  return {
    only: { group: 'load', value: 'LIST', help: `run only these workloads: ${workloadsOf(loads).join(',')}` },
    rounds: { group: 'load', value: 'N', fallback: '5', help: 'measured turns per load and store' },
    duration: { group: 'load', value: 'SECONDS', fallback: '2', help: 'measured time per turn' },
    warmup: { group: 'load', value: 'SECONDS', fallback: '0.5', help: 'unmeasured time before each turn' },
    keys: { group: 'load', value: 'N', fallback: '100000', help: 'number of keys' },
    'value-size': SHARED_SPECS.valueSize,
    seed: SHARED_SPECS.seed,
    data: { ...SHARED_SPECS.data, group: 'servers' },
    json: SHARED_SPECS.json,
    help: SHARED_SPECS.help,
  };
}

/** @throws KvError `BAD_REQUEST` naming the invalid option and its valid range. */
export function comparisonSettings(given: GivenOptions): ComparisonSettings {
  return {
    rounds: given.integer('rounds', 1, 1000),
    keys: given.integer('keys', 1, 2 ** 32 - 1),
    valueBytes: given.valueBytes(),
    durationS: given.number('duration', 0.1),
    warmupS: given.number('warmup', 0),
    seed: given.seed(),
  };
}

/** The loads that `--only` names, or all. @throws KvError `BAD_REQUEST` for an unknown name. */
export function chosenLoads(given: GivenOptions, loads: readonly Load[]): readonly Load[] {
  const known = workloadsOf(loads);
  const names = given.text('only')?.split(',') ?? known;
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return loads.filter(({ workload }) => names.includes(workload));
  throw definite('BAD_REQUEST', `--only: there is no workload "${unknown}"; choose from ${known.join(', ')}`);
}

function workloadsOf(loads: readonly Load[]): string[] {
  return [...new Set(loads.map(({ workload }) => workload))];
}
