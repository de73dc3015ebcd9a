/** The options of `scale`. */
import type { Settings } from '../../harness/options.ts';
import { decimal, integer, mapped, toggle } from '../../harness/options.ts';
import { DATA, KVD, SEED, selection, VALUE_SIZE } from '../../harness/shared-options.ts';

const SIZE_FACTOR = 10;

export type ScaleSettings = Settings<ReturnType<typeof scaleOptions>>;

export function scaleOptions(rowNames: readonly string[]) {
  return {
    Data: {
      /** The two numbers of permanent keys. */
      sizes: mapped(
        integer('keys', 3_000_000, [1000, 100_000_000], 'the larger size; the smaller is a tenth of it'),
        (keys) => [Math.round(keys / SIZE_FACTOR), keys] as const,
      ),
      valueBytes: VALUE_SIZE,
      rate: integer('rate', 5000, [1, 100_000], 'short-lived keys written per second'),
      connections: integer('connections', 16, [1, 1000], 'of pipelined loads; lower it if nodes reply BUSY'),
      seed: SEED,
    },
    Measurements: {
      rows: selection('ROW,...', 'row', rowNames, 'measure only these rows'),
      copiesLarge: toggle('copy-large', 'run the rebuild and join rows at the larger size too'),
      minutes: decimal('minutes', 10, [0, 600], 'length of the steady run; 0 skips it'),
      durationS: decimal('duration SECONDS', 2, [0.1, 60], 'length of each timed load'),
      waitS: decimal('wait SECONDS', 45, [1, 3600], 'longest wait for a scan or for background work'),
      withRedis: mapped(toggle('no-redis', 'do not measure Redis'), (isSet) => !isSet),
    },
    Cluster: {
      kvd: KVD,
      cacheMb: integer(
        'cache-mb',
        undefined,
        [1, 1_000_000],
        "each node's record cache in MiB (kvd's default)",
      ),
      dataParent: DATA,
    },
  };
}
