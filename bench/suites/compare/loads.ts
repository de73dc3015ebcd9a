/** The loads that the comparisons run. */
import type { Load } from './result.ts';

/** The same shapes as `--matrix`. */
export const GET_SET_LOADS: readonly Load[] = [
  { name: 'get 50×1', workload: 'get', connections: 50, pipeline: 1 },
  { name: 'set 50×1', workload: 'set', connections: 50, pipeline: 1 },
  { name: 'get 16×16', workload: 'get', connections: 16, pipeline: 16 },
  { name: 'set 16×16', workload: 'set', connections: 16, pipeline: 16 },
];

export const COUNTER_LOADS: readonly Load[] = [
  { name: 'incr 50×1', workload: 'incr', connections: 50, pipeline: 1 },
  { name: 'limiter 50×1', workload: 'limiter', connections: 50, pipeline: 1 },
  { name: 'hot-incr 200×1', workload: 'hot-incr', connections: 200, pipeline: 1 },
];

export const TRANSACTION_LOADS: readonly Load[] = [
  { name: 'txn-2 50×1', workload: 'txn-2', connections: 50, pipeline: 1 },
  { name: 'txn-10 50×1', workload: 'txn-10', connections: 50, pipeline: 1 },
];
