/** The options that all comparisons share. */
import type { Settings } from '../../harness/options.ts';
import { integer, mapped, oneOf, unsaved } from '../../harness/options.ts';
import { keyCount, SEED, selection, TURN_TIMES, VALUE_SIZE } from '../../harness/shared-options.ts';
import type { Load } from './result.ts';

export type ComparisonSettings = Settings<{ Load: ReturnType<typeof loadOptions> }>;

const ROUNDS = integer('rounds', 5, [1, 1000], 'measured turns per load and store');
export const PROTOCOL = oneOf('protocol NAME', 'native', ['native', 'redis'], 'native or redis');

/** @param loads the loads that `--only` chooses from. */
export function loadOptions(loads: readonly Load[]) {
  const known = [...new Set(loads.map(({ workload }) => workload))];
  const only = selection('LIST', 'workload', known, `run only these workloads: ${known.join(',')}`);
  return {
    loads: unsaved(mapped(only, (names) => loads.filter(({ workload }) => names.includes(workload)))),
    rounds: ROUNDS,
    ...TURN_TIMES,
    keys: keyCount(100_000, 2 ** 32 - 1),
    valueBytes: VALUE_SIZE,
    seed: SEED,
  };
}
