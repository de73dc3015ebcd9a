/**
 * The counters of each component, with their metrics. The component creates its counters from the table and increments
 * plain fields. Their type, their status fields and their lines in `/metrics` derive from the table.
 */

export interface MetricInfo {
  /** Without the `quoral_` prefix. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
}

/** By field name. Null for a counter without a metric of its own. */
export type CounterTable<Name extends string> = Readonly<Record<Name, MetricInfo | null>>;

export function newCounters<Name extends string>(table: CounterTable<Name>): Record<Name, number> {
  // V8 lays out a parsed object like a literal. One that is built key by key may become a hash table.
  return JSON.parse(JSON.stringify(Object.fromEntries(Object.keys(table).map((name) => [name, 0]))));
}

const counter = (name: string, help: string): MetricInfo => ({ name, type: 'counter', help });
const gauge = (name: string, help: string): MetricInfo => ({ name, type: 'gauge', help });

/** Also `eviction` in the status. */
export const EVICTION_COUNTERS = {
  evicted: counter('evicted_keys_total', 'Keys of the cache that this node has evicted from the cluster.'),
  spared: counter(
    'evictions_spared_total',
    'Keys chosen for eviction, but then found used, changed, locked or gone.',
  ),
  failed: counter('evictions_failed_total', 'Evictions that failed or had an indeterminate outcome.'),
  examined: counter('eviction_examined_keys_total', 'Keys whose last use was looked up to choose evictions.'),
};

/** The coordinator. Also `requests` in the status and in INFO. */
export const REQUEST_COUNTERS = {
  reads: null,
  writes: null,
  /** Batches of atomic operations. */
  atomics: null,
  /** Prepare and accept rounds of those batches. */
  atomicRounds: null,
  readsSettled: counter(
    'reads_settled_total',
    'Reads that needed a write-back, and so a second round trip, before responding.',
  ),
  readRepairs: counter('read_repairs_total', 'Records written to stale replicas by read repair.'),
  hedges: counter('hedges_total', 'Hedged reads: reads sent to an additional replica because one was slow.'),
  resends: counter('resends_total', 'Writes resent with a new version because of concurrent writes.'),
  carefulWrites: counter(
    'careful_writes_total',
    'Two-phase writes, which read the current version first, as when a replica is down.',
  ),
  groups: counter('groups_total', 'Groups of pipelined commands that this node has coordinated.'),
  groupsCut: counter(
    'groups_cut_total',
    'Groups that ended before their last command, which then ran again.',
  ),
  groupInquiries: counter(
    'group_inquiries_total',
    'Groups whose outcome this replica has had to ask the other replicas for.',
  ),
  /** Reads that found an expired record and replaced it by a tombstone. */
  expired: null,
  failures: null,
  damagedRecords: counter('damaged_records_total', 'Corrupt records received from peers and rejected.'),
};
export type RequestCounters = Record<keyof typeof REQUEST_COUNTERS, number>;

/** Transactions that write several keys. Also in INFO. */
export const TRANSACTION_COUNTERS = {
  commits: counter(
    'transaction_commits_total',
    'Transactions with several keys that this node has coordinated and committed.',
  ),
  attempts: counter(
    'transaction_attempts_total',
    'Runs of the commit protocol on this node. Transactions that wait together share one.',
  ),
  longRuns: counter(
    'transaction_long_runs_total',
    'Runs of scripts and transactions on the worker thread of this node.',
  ),
  forwarded: counter(
    'transaction_forwarded_total',
    'Contended transactions that this node has sent to another.',
  ),
  large: counter('transaction_large_total', 'Transactions that this node has admitted as large.'),
  splitDeletes: counter(
    'transaction_split_deletes_total',
    'DEL and UNLINK commands that ran key by key, because their transaction was refused.',
  ),
  splitSets: counter(
    'transaction_split_sets_total',
    'MSET commands that were not one transaction, because they exceeded its limits or overwrote a corrupt key.',
  ),
  aborts: counter(
    'transaction_aborts_total',
    'Times that a transaction left an attempt without a commit: after a conflict, a changed WATCH or a failure.',
  ),
  conflicts: counter(
    'transaction_conflicts_total',
    'The aborts that another transaction or a plain write caused. The node retries these.',
  ),
  resolved: counter(
    'transaction_intents_resolved_total',
    'Intents that this node has resolved because their coordinator did not.',
  ),
};
export type TransactionCounters = Record<keyof typeof TRANSACTION_COUNTERS, number>;

export const PUBSUB_COUNTERS = {
  published: counter('pubsub_published_total', "Messages that this node's clients have published."),
  events: counter('keyspace_events_total', 'Keyspace notifications that this node has published.'),
  eventsDropped: counter(
    'keyspace_events_dropped_total',
    'Notifications and reports of expired keys that this node could not send.',
  ),
  delivered: counter(
    'pubsub_delivered_total',
    "Messages passed to this node's subscribers, once per receiver.",
  ),
  forwarded: counter('pubsub_forwarded_total', 'Messages sent to peers with subscribers, once per peer.'),
  dropped: counter(
    'pubsub_dropped_total',
    'Messages not sent to such a peer, because its link was too slow or had just ended.',
  ),
  gaps: counter(
    'pubsub_gaps_total',
    'Subscribers that may have missed a message. Redis clients are disconnected, and the library calls `onGap`.',
  ),
  slowSubscribers: counter(
    'pubsub_slow_subscribers_total',
    'Subscribers that were disconnected for reading too slowly.',
  ),
};
export type PubSubCounters = Record<keyof typeof PUBSUB_COUNTERS, number>;

export const WATCH_COUNTERS = {
  watches: gauge('watches', 'Watches that clients have open on this node.'),
  events: counter('watch_events_total', 'States of keys that this node has sent to watchers.'),
  resets: counter(
    'watch_resets_total',
    'Watches that had to list their keys again, because they fell behind or the rules of their user changed.',
  ),
};
export type WatchCounters = Record<keyof typeof WATCH_COUNTERS, number>;

export const BLOCKING_COUNTERS = {
  waiters: gauge('blocking_waiters', 'Blocking commands that wait on this node.'),
  barriers: counter(
    'blocking_barriers_total',
    'Times that a request let the blocked clients of its keys be served first.',
  ),
  barrierTimeouts: counter(
    'blocking_barrier_timeouts_total',
    'Such waits that ended at their time limit. The request may have overtaken a blocked client.',
  ),
  inDoubt: counter(
    'blocking_in_doubt_total',
    'Blocking pops, and returns of their elements, whose outcome stayed unknown. Each may have caused a duplicate.',
  ),
  returned: counter(
    'blocking_returned_total',
    'Blocking pops that were put back because their client had gone.',
  ),
  dropped: counter(
    'blocking_dropped_total',
    'Such pops that could not be put back. Their elements are lost.',
  ),
};
export type BlockingCounters = Record<keyof typeof BLOCKING_COUNTERS, number>;

/** The work budget. Also `work` in the status. */
export const WORK_COUNTERS = {
  steps: counter('work_steps_total', 'Steps of work that requests have taken on the event loop.'),
  turnStepsMax: gauge(
    'work_turn_steps_max',
    'The most steps in one turn of the event loop since the node started.',
  ),
  yields: counter('work_yields_total', 'Times that a request waited for a later turn of the event loop.'),
  refusals: counter('work_refusals_total', 'Runs of requests that exceeded the work limit.'),
};

/** The memory budget. Also `clientMemory` in the status. */
export const CLIENT_MEMORY_COUNTERS = {
  peakBytes: null,
  waits: counter('client_memory_waits_total', 'Times that a request waited for memory.'),
  dropped: counter(
    'client_memory_dropped_total',
    'Waiting requests that timed out, or whose client disconnected.',
  ),
  abandoned: counter(
    'requests_abandoned_total',
    'Requests that were dropped because their client had disconnected, and they or earlier ones took long.',
  ),
  disconnects: counter('client_memory_disconnects_total', 'Clients that were disconnected to free memory.'),
  streams: counter(
    'streamed_replies_total',
    'Long replies that were sent in pieces instead of being held in memory.',
  ),
};

export const DETECTION_COUNTERS = {
  suspicions: counter('suspicions_total', 'Times that another member was suspected of having failed.'),
  refutations: counter('refutations_total', 'Failure suspicions that this node has refuted.'),
};
export type DetectionCounters = Record<keyof typeof DETECTION_COUNTERS, number>;

/** Also `antiEntropy.totals` in the status and in INFO. */
export const ANTI_ENTROPY_COUNTERS = {
  rounds: counter('anti_entropy_rounds_total', 'Anti-entropy exchanges with peers.'),
  slotsDiffering: counter(
    'anti_entropy_slots_differing_total',
    'Slots in which anti-entropy found a difference.',
  ),
  /** This and `keysSent` are the series of one labelled metric. */
  keysFetched: null,
  keysSent: null,
  bytes: counter('anti_entropy_bytes_total', 'Bytes transferred by anti-entropy.'),
  treesDoubted: null,
};

/** Rebalancing. Also `copied` in the status. */
export const COPY_COUNTERS = {
  slots: counter('copied_slots_total', 'Slots copied to this node by rebalancing.'),
  bytes: counter('copied_bytes_total', 'Bytes copied to this node by rebalancing.'),
};
