/** The result of `compare redis`, as `--json` saves it. */
import type { ComparisonSettings } from '../suites/compare/options.js';
import type { LoadResult } from '../suites/compare/result.js';
import type { Environment } from '../suites/throughput/result.js';

/** Version of the JSON format. */
export const REDIS_COMPARISON_FORMAT = 1;

export interface RedisComparison {
  readonly format: typeof REDIS_COMPARISON_FORMAT;
  readonly command: 'compare redis';
  readonly environment: Environment;
  readonly settings: ComparisonSettings;
  readonly redisVersion: string;
  readonly loads: readonly LoadResult<'redis'>[];
}
