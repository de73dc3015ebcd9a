/** Metrics of pub/sub. Each describes this node only, so their sum describes the cluster. */
import type { PubSub } from '../../../service/pubsub/pubsub.js';
import { TOPIC_KINDS } from '../../../service/pubsub/topics.js';
import { type Metric, samplesOf } from './metric.js';

export const PUBSUB_METRICS: readonly Metric[] = [
  {
    name: 'pubsub_subscriptions',
    type: 'gauge',
    labels: ['kind'],
    help: "Subscriptions of this node's clients: `channel`, `pattern` or `shard`.",
    read: ({ host }) =>
      samplesOf(
        TOPIC_KINDS,
        (kind) => ({ kind }),
        (kind) => host.service.pubsub.localCounts(kind).subscriptions,
      ),
  },
  counter('pubsub_published_total', 'published', "Messages that this node's clients have published."),
  counter(
    'pubsub_delivered_total',
    'delivered',
    "Messages passed to this node's subscribers, once per receiver.",
  ),
  counter('pubsub_forwarded_total', 'forwarded', 'Messages sent to peers with subscribers, once per peer.'),
  counter(
    'pubsub_dropped_total',
    'dropped',
    'Messages not sent to such a peer, because its link was too slow or had just ended.',
  ),
  counter(
    'pubsub_slow_subscribers_total',
    'slowSubscribers',
    'Subscribers that were disconnected for reading too slowly.',
  ),
];

function counter(name: string, field: keyof PubSub['counters'], help: string): Metric {
  return { name, type: 'counter', help, read: ({ host }) => host.service.pubsub.counters[field] };
}
