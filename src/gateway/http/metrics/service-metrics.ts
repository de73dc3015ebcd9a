/** Metrics of transactions, pub/sub, watches, and the work and memory budgets. Each describes this node only. */
import {
  BLOCKING_COUNTERS,
  CLIENT_MEMORY_COUNTERS,
  PUBSUB_COUNTERS,
  TRANSACTION_COUNTERS,
  WATCH_COUNTERS,
  WORK_COUNTERS,
} from '../../../base/counters.ts';
import { TOPIC_KINDS } from '../../../service/channels.ts';
import { counterMetrics, type Metric, samplesOf } from './metric.ts';

export const SERVICE_METRICS: readonly Metric[] = [
  ...counterMetrics(TRANSACTION_COUNTERS, ({ monitor }) => monitor.meters.transactions()),
  {
    name: 'transaction_intents',
    type: 'gauge',
    help: 'Keys on this replica that a transaction has locked with an intent.',
    read: ({ monitor }) => monitor.meters.transactions().intents,
  },
  {
    name: 'transaction_intents_unresolved',
    type: 'gauge',
    help: 'Intents that have stayed on this replica for more than a second, and on which no node works.',
    read: ({ monitor }) => monitor.meters.transactions().unresolvedIntents,
  },
  {
    name: 'pubsub_subscriptions',
    type: 'gauge',
    labels: ['kind'],
    help: "Subscriptions of this node's clients: `channel`, `pattern` or `shard`.",
    read: ({ host }) =>
      samplesOf(
        TOPIC_KINDS,
        (kind) => ({ kind }),
        (kind) => host.notify.pubsub.localCounts(kind).subscriptions,
      ),
  },
  ...counterMetrics(PUBSUB_COUNTERS, ({ host }) => host.notify.pubsub.counters),
  ...counterMetrics(WATCH_COUNTERS, ({ monitor }) => monitor.meters.watches),
  ...counterMetrics(BLOCKING_COUNTERS, ({ host }) => host.notify.blocking.counts),
  ...counterMetrics(WORK_COUNTERS, ({ status }) => status.work),
  {
    name: 'work_waiting',
    type: 'gauge',
    help: 'Requests that wait for the work budget.',
    read: ({ status }) => status.work.waiting,
  },
  {
    name: 'client_memory_bytes',
    type: 'gauge',
    help: 'Memory held for requests, replies and events.',
    read: ({ status }) => status.clientMemory.usedBytes,
  },
  {
    name: 'client_memory_limit_bytes',
    type: 'gauge',
    help: 'The budget for that memory.',
    read: ({ status }) => status.clientMemory.limitBytes,
  },
  ...counterMetrics(CLIENT_MEMORY_COUNTERS, ({ status }) => status.clientMemory),
];
