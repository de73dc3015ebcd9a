/** The table of all metrics. A test checks that `cli/docs/metrics.md` matches it. */

import type { Metric } from './metric.js';
import { NODE_METRICS } from './node-metrics.js';
import { REPLICATION_METRICS } from './replication-metrics.js';
import { REQUEST_METRICS } from './request-metrics.js';
import { SERVICE_METRICS } from './service-metrics.js';
import { STORAGE_METRICS } from './storage-metrics.js';

export const METRICS: readonly Metric[] = [
  ...REQUEST_METRICS,
  ...SERVICE_METRICS,
  ...NODE_METRICS,
  ...REPLICATION_METRICS,
  ...STORAGE_METRICS,
];
