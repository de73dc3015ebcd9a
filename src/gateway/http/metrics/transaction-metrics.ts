/** Metrics of transactions that write several keys. */
import type { Metric } from './metric.js';

export const TRANSACTION_METRICS: readonly Metric[] = [
  {
    name: 'transaction_commits_total',
    type: 'counter',
    help: 'Transactions with several keys that this node has coordinated and committed.',
    read: ({ monitor }) => monitor.meters.transactions().commits,
  },
  {
    name: 'transaction_aborts_total',
    type: 'counter',
    help: 'Attempts of such transactions that ended without a commit: after a conflict, a changed WATCH or a failure.',
    read: ({ monitor }) => monitor.meters.transactions().aborts,
  },
  {
    name: 'transaction_conflicts_total',
    type: 'counter',
    help: 'The aborts that another transaction or a plain write caused. The node retries these.',
    read: ({ monitor }) => monitor.meters.transactions().conflicts,
  },
  {
    name: 'transaction_intents_resolved_total',
    type: 'counter',
    help: 'Intents that this node has resolved because their coordinator did not.',
    read: ({ monitor }) => monitor.meters.transactions().resolved,
  },
  {
    name: 'transaction_intents',
    type: 'gauge',
    help: 'Keys on this replica that a transaction has locked with an intent.',
    read: ({ monitor }) => monitor.meters.transactions().intents,
  },
  {
    name: 'transaction_intents_unresolved',
    type: 'gauge',
    help: 'Intents that have stayed on this replica for more than a second.',
    read: ({ monitor }) => monitor.meters.transactions().unresolvedIntents,
  },
];
