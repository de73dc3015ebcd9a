/** Metrics of the watches that this node serves. */
import type { Metric } from './metric.js';

export const WATCH_METRICS: readonly Metric[] = [
  {
    name: 'watches',
    type: 'gauge',
    help: 'Watches that clients have open on this node.',
    read: ({ monitor }) => monitor.meters.watches.watches,
  },
  {
    name: 'watch_events_total',
    type: 'counter',
    help: 'States of keys that this node has sent to watchers.',
    read: ({ monitor }) => monitor.meters.watches.events,
  },
  {
    name: 'watch_resets_total',
    type: 'counter',
    help: 'Watches that had to list their keys again, because they fell behind or the rules of their user changed.',
    read: ({ monitor }) => monitor.meters.watches.resets,
  },
];
