/** What keeps replicas equal: hints, anti-entropy, syncing, tombstones. */
import type { Body } from '../../../wire/body.js';
import { listAt, numberAt } from '../status-fields.js';
import { type Metric, type MetricSource, MILLISECONDS, type Sample, samplesOf, seconds } from './metric.js';

const LAG_SECONDS = [0, 10, 60, 600, 3600] as const;

export const REPLICATION_METRICS: readonly Metric[] = [
  {
    name: 'hints',
    type: 'gauge',
    labels: ['peer'],
    help: 'Writes that a node has missed and that are kept for it here.',
    read: ({ status }) => ofTargets(status, 'hints'),
  },
  {
    name: 'hints_bytes',
    type: 'gauge',
    labels: ['peer'],
    help: 'Memory that they take; the records themselves are not kept twice.',
    read: ({ status }) => ofTargets(status, 'memoryBytes'),
  },
  {
    name: 'hints_memory_bytes',
    type: 'gauge',
    labels: ['peer'],
    help: 'The same as quoral_hints_bytes.',
    read: ({ status }) => ofTargets(status, 'memoryBytes'),
  },
  {
    name: 'hints_replayed_total',
    type: 'counter',
    labels: ['peer'],
    help: 'Hints that have been sent.',
    read: ({ status }) => ofTargets(status, 'replayed'),
  },
  {
    name: 'hints_dropped_total',
    type: 'counter',
    labels: ['peer'],
    help: 'Hints that there was no room for; anti-entropy brings what they stood for.',
    read: ({ status }) => ofTargets(status, 'dropped'),
  },
  {
    name: 'slots',
    type: 'gauge',
    labels: ['state'],
    help: 'Slots that this node keeps, by how they compare with the other replicas; unsynced ones have no vote. Moving ones it is taking over.',
    read: slotSamples,
  },
  {
    name: 'convergence_lag_seconds',
    type: 'gauge',
    help: 'How long ago the slot that has differed for longest was the same everywhere; 0 when none differs.',
    read: ({ status }) => seconds(numberAt(status, 'antiEntropy', 'divergentForMs')),
  },
  {
    name: 'convergence_lag_slots',
    type: 'gauge',
    labels: ['over'],
    help: 'How many slots have differed for more than so many seconds.',
    read: ({ monitor }) => {
      const lagsMs = monitor.meters.slotLagsMs();
      return samplesOf(
        LAG_SECONDS,
        (over) => ({ over: String(over) }),
        (over) => lagsMs.filter((lagMs) => lagMs > over * MILLISECONDS).length,
      );
    },
  },
  {
    name: 'anti_entropy_rounds_total',
    type: 'counter',
    help: 'Comparisons with another node.',
    read: ({ status }) => numberAt(status, 'antiEntropy', 'totals', 'rounds'),
  },
  {
    name: 'anti_entropy_slots_differing_total',
    type: 'counter',
    help: 'Slots in which they found a difference.',
    read: ({ status }) => numberAt(status, 'antiEntropy', 'totals', 'slotsDiffering'),
  },
  {
    name: 'anti_entropy_keys_total',
    type: 'counter',
    labels: ['direction'],
    help: 'Keys that were moved because of it.',
    read: ({ status }) =>
      samplesOf(
        [
          ['fetched', 'keysFetched'],
          ['sent', 'keysSent'],
        ] as const,
        ([direction]) => ({ direction }),
        ([, name]) => numberAt(status, 'antiEntropy', 'totals', name),
      ),
  },
  {
    name: 'anti_entropy_bytes_total',
    type: 'counter',
    help: 'Bytes that comparisons have moved.',
    read: ({ status }) => numberAt(status, 'antiEntropy', 'totals', 'bytes'),
  },
  {
    name: 'sync_slots_left',
    type: 'gauge',
    help: 'Slots that a node which has lost data has not got back yet.',
    read: ({ status }) => numberAt(status, 'sync', 'slotsLeft') ?? 0,
  },
  {
    name: 'sync_eta_seconds',
    type: 'gauge',
    help: 'How long the rest will take, while there is any.',
    read: ({ status }) => seconds(numberAt(status, 'sync', 'etaMs')),
  },
  {
    name: 'copied_slots_total',
    type: 'counter',
    help: 'Slots that a node has copied in order to own them.',
    read: ({ status }) => numberAt(status, 'copied', 'slots'),
  },
  {
    name: 'copied_bytes_total',
    type: 'counter',
    help: 'Bytes that this has moved.',
    read: ({ status }) => numberAt(status, 'copied', 'bytes'),
  },
  {
    name: 'tombstones',
    type: 'gauge',
    help: 'Deleted keys that are still remembered.',
    read: ({ status }) => numberAt(status, 'tombstones', 'waiting'),
  },
  {
    name: 'tombstones_collected_total',
    type: 'counter',
    help: 'Deleted keys that are forgotten.',
    read: ({ status }) => numberAt(status, 'tombstones', 'collected'),
  },
];

function ofTargets(status: Body, field: string): readonly Sample[] {
  const targets = listAt(status.hints as Body | undefined, 'targets');
  return samplesOf(
    targets,
    ({ target }) => ({ peer: String(target) }),
    (target) => numberAt(target, field),
  );
}

function slotSamples({ monitor, status, gauges }: MetricSource): readonly Sample[] {
  const counts = [
    ['in_sync', numberAt(status, 'antiEntropy', 'slots', 'inSync')],
    ['divergent', numberAt(status, 'antiEntropy', 'slots', 'divergent')],
    ['unbuilt', numberAt(status, 'antiEntropy', 'slots', 'unbuilt')],
    ['unsynced', gauges.slotsWithoutVote],
    ['moving', monitor.meters.slotsComing],
  ] as const;
  return samplesOf(
    counts,
    ([state]) => ({ state }),
    ([, count]) => count,
  );
}
