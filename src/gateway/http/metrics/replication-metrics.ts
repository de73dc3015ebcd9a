/** Metrics of replica convergence: hints, anti-entropy, recovery, slot moves and tombstones. */

import { ANTI_ENTROPY_COUNTERS, COPY_COUNTERS } from '../../../base/counters.ts';
import type { NodeStatus } from '../../../base/node-status.ts';
import { TASK_NAMES } from '../../../scheduling/scheduler.ts';
import {
  counterMetrics,
  type Metric,
  type MetricSource,
  MILLISECONDS,
  type Sample,
  samplesBy,
  samplesOf,
  seconds,
} from './metric.ts';

const LAG_SECONDS = [0, 10, 60, 600, 3600] as const;

export const REPLICATION_METRICS: readonly Metric[] = [
  {
    name: 'hints',
    type: 'gauge',
    labels: ['peer'],
    help: 'Hints held for the peer, for writes that it missed.',
    read: ({ status }) => hintSamples(status, 'hints'),
  },
  {
    name: 'hints_bytes',
    type: 'gauge',
    labels: ['peer'],
    help: 'Memory used by the hints for the peer. Hints do not hold copies of the records.',
    read: ({ status }) => hintSamples(status, 'memoryBytes'),
  },
  {
    name: 'hints_replayed_total',
    type: 'counter',
    labels: ['peer'],
    help: 'Hints replayed to the peer.',
    read: (source) => hintCounters(source, 'replayed'),
  },
  {
    name: 'hints_dropped_total',
    type: 'counter',
    labels: ['peer'],
    help: 'Hints dropped for lack of space. Anti-entropy repairs the affected keys.',
    read: (source) => hintCounters(source, 'dropped'),
  },
  {
    name: 'slots',
    type: 'gauge',
    labels: ['state'],
    help: 'Slots on this node by state: in_sync, divergent, unbuilt (no Merkle tree yet), unsynced (non-voting) or moving (being taken over).',
    read: slotSamples,
  },
  {
    name: 'convergence_lag_seconds',
    type: 'gauge',
    help: 'Time since the longest-diverged slot was last equal on all replicas; 0 if no slot diverges.',
    read: ({ status }) => seconds(status.antiEntropy.divergentForMs),
  },
  {
    name: 'convergence_lag_slots',
    type: 'gauge',
    labels: ['over'],
    help: 'Slots that have diverged for longer than the number of seconds in the label.',
    read: ({ monitor }) => {
      const lagsMs = monitor.meters.slotLagsMs();
      return samplesOf(
        LAG_SECONDS,
        (over) => ({ over: String(over) }),
        (over) => lagsMs.filter((lagMs) => lagMs > over * MILLISECONDS).length,
      );
    },
  },
  ...counterMetrics(ANTI_ENTROPY_COUNTERS, ({ status }) => status.antiEntropy.totals),
  {
    name: 'anti_entropy_keys_total',
    type: 'counter',
    labels: ['direction'],
    help: 'Keys fetched or sent by anti-entropy.',
    read: ({ status }) => {
      const { keysFetched, keysSent } = status.antiEntropy.totals;
      return samplesBy('direction', { fetched: keysFetched, sent: keysSent });
    },
  },
  {
    name: 'minority_writes_file',
    type: 'gauge',
    help: '1 while minority-writes.jsonl exists, with acknowledged writes that a resync has set aside.',
    read: ({ status }) => Number(status.minorityWrites?.file !== undefined),
  },
  {
    name: 'minority_writes_total',
    type: 'counter',
    labels: ['outcome'],
    help: 'Writes with W below a majority that a resync has removed: saved to that file, or discarded without a data directory.',
    read: ({ status: { minorityWrites } }) =>
      samplesBy('outcome', { saved: minorityWrites?.saved ?? 0, discarded: minorityWrites?.discarded ?? 0 }),
  },
  {
    name: 'sync_slots_left',
    type: 'gauge',
    help: 'Slots that this node has yet to recover after losing data, or to resync after an absence.',
    read: ({ status }) => status.sync?.slotsLeft ?? 0,
  },
  {
    name: 'sync_eta_seconds',
    type: 'gauge',
    help: 'Estimated time until recovery completes. Present only during recovery.',
    read: ({ status }) => seconds(status.sync?.etaMs),
  },
  ...counterMetrics(COPY_COUNTERS, ({ status }) => status.copied),
  {
    name: 'tombstones',
    type: 'gauge',
    help: 'Tombstones awaiting garbage collection.',
    read: ({ status }) => status.tombstones.waiting,
  },
  {
    name: 'tombstones_collected_total',
    type: 'counter',
    help: 'Tombstones removed by garbage collection.',
    read: ({ status }) => status.tombstones.collected,
  },
  {
    name: 'background_work_seconds_total',
    type: 'counter',
    labels: ['task'],
    help: 'Estimated CPU time of each background task.',
    read: ({ status }) =>
      samplesOf(
        TASK_NAMES,
        (task) => ({ task }),
        (task) => seconds(status.scheduler.workMs[task]),
      ),
  },
];

type HintField = 'hints' | 'memoryBytes' | 'replayed' | 'dropped';

function hintSamples(status: NodeStatus, field: HintField): readonly Sample[] {
  return samplesOf(
    status.hints.targets,
    ({ target }) => ({ peer: target }),
    (target) => target[field],
  );
}

/** Zero for a peer that has had no hints, because `rate()` misses the increase that creates a series. */
function hintCounters({ monitor, status }: MetricSource, field: HintField): readonly Sample[] {
  const samples = hintSamples(status, field);
  const others = monitor.peers().filter(({ name }) => !samples.some(({ labels }) => labels.peer === name));
  return [...samples, ...others.map(({ name }) => ({ labels: { peer: name }, value: 0 }))];
}

function slotSamples({ monitor, status, gauges }: MetricSource): readonly Sample[] {
  const { inSync, divergent, unbuilt } = status.antiEntropy.slots;
  const [unsynced, moving] = [gauges.slotsWithoutVote, monitor.meters.incoming.count];
  return samplesBy('state', { in_sync: inSync, divergent, unbuilt, unsynced, moving });
}
