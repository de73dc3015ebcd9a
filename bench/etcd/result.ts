/** The result of `compare etcd`, as `--json` saves it. */

import type { KillResult } from '../suites/compare/kill-timeline.js';
import type { LoadResult } from '../suites/compare/result.js';
import type { Environment } from '../suites/throughput/result.js';
import type { EtcdSettings } from './options.js';

/** Version of the JSON format. */
export const ETCD_COMPARISON_FORMAT = 1;

export const STORES = ['quoral', 'etcd'] as const;
export type Store = (typeof STORES)[number];

export interface EtcdComparison {
  readonly format: typeof ETCD_COMPARISON_FORMAT;
  readonly command: 'compare etcd';
  readonly environment: Environment;
  readonly settings: EtcdSettings;
  readonly etcdVersion: string;
  readonly loads: readonly LoadResult<'etcd'>[];
  readonly kills: Readonly<Record<Store, KillResult>>;
}
