/** Metrics of the work budget. */
import { numberAt } from '../status-fields.js';
import type { Metric } from './metric.js';

export const WORK_METRICS: readonly Metric[] = [
  {
    name: 'work_steps_total',
    type: 'counter',
    help: 'Steps of work that requests have taken on the event loop.',
    read: ({ status }) => numberAt(status, 'work', 'steps'),
  },
  {
    name: 'work_turn_steps_max',
    type: 'gauge',
    help: 'The most steps in one turn of the event loop since the node started.',
    read: ({ status }) => numberAt(status, 'work', 'turnStepsMax'),
  },
  {
    name: 'work_yields_total',
    type: 'counter',
    help: 'Times that a request waited for a later turn of the event loop.',
    read: ({ status }) => numberAt(status, 'work', 'yields'),
  },
  {
    name: 'work_refusals_total',
    type: 'counter',
    help: 'Runs of requests that exceeded the work limit.',
    read: ({ status }) => numberAt(status, 'work', 'refusals'),
  },
  {
    name: 'work_waiting',
    type: 'gauge',
    help: 'Requests that wait for the work budget.',
    read: ({ status }) => numberAt(status, 'work', 'waiting'),
  },
];
