/** The table of all metrics. A test checks that `cli/docs/metrics.md` matches it. */

import type { Metric } from './metric.ts';
import { NODE_METRICS } from './node-metrics.ts';
import { REPLICATION_METRICS } from './replication-metrics.ts';
import { REQUEST_METRICS } from './request-metrics.ts';
import { SERVICE_METRICS } from './service-metrics.ts';
import { STORAGE_METRICS } from './storage-metrics.ts';

export const METRICS: readonly Metric[] = [
  ...REQUEST_METRICS,
  ...SERVICE_METRICS,
  ...NODE_METRICS,
  ...REPLICATION_METRICS,
  ...STORAGE_METRICS,
];
