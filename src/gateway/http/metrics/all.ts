/** The table of all metrics. A test checks that `cli/docs/metrics.md` matches it. */

import { CLIENT_MEMORY_METRICS } from './client-memory-metrics.js';
import type { Metric } from './metric.js';
import { NODE_METRICS } from './node-metrics.js';
import { PUBSUB_METRICS } from './pubsub-metrics.js';
import { REPLICATION_METRICS } from './replication-metrics.js';
import { REQUEST_METRICS } from './request-metrics.js';
import { STORAGE_METRICS } from './storage-metrics.js';
import { TRANSACTION_METRICS } from './transaction-metrics.js';
import { WATCH_METRICS } from './watch-metrics.js';
import { WORK_METRICS } from './work-metrics.js';

export const METRICS: readonly Metric[] = [
  ...REQUEST_METRICS,
  ...TRANSACTION_METRICS,
  ...PUBSUB_METRICS,
  ...WATCH_METRICS,
  ...WORK_METRICS,
  ...CLIENT_MEMORY_METRICS,
  ...NODE_METRICS,
  ...REPLICATION_METRICS,
  ...STORAGE_METRICS,
];
