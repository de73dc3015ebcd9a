/** Metrics of the memory budget. */
import { numberAt } from '../status-fields.js';
import type { Metric } from './metric.js';

function metric(name: string, field: string, type: 'counter' | 'gauge', help: string): Metric {
  return {
    name: `client_memory_${name}`,
    type,
    help,
    read: ({ status }) => numberAt(status, 'clientMemory', field),
  };
}

export const CLIENT_MEMORY_METRICS: readonly Metric[] = [
  metric('bytes', 'usedBytes', 'gauge', 'Memory held for requests, replies and events.'),
  metric('limit_bytes', 'limitBytes', 'gauge', 'The budget for that memory.'),
  metric('waits_total', 'waits', 'counter', 'Times that a request waited for memory.'),
  metric(
    'dropped_total',
    'dropped',
    'counter',
    'Waiting requests that timed out, or whose client disconnected.',
  ),
  metric('disconnects_total', 'disconnects', 'counter', 'Clients that were disconnected to free memory.'),
];
