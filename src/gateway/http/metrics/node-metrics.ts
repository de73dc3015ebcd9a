/** Metrics of the node, its process, and its view of the other members. */

import { DETECTION_COUNTERS } from '../../../base/counters.ts';
import type { MemberStatus, NodeStatus } from '../../../base/node-status.ts';
import { brokenLinkReason } from '../../../monitoring/broken-links.ts';
import { ownFindings } from '../../../monitoring/conditions/conditions.ts';
import { KINDS } from '../../../monitoring/conditions/kinds.ts';
import {
  counterMetrics,
  type Metric,
  type MetricSource,
  type Sample,
  samplesBy,
  samplesOf,
  seconds,
} from './metric.ts';

/** The values of the status field `state`. */
const NODE_STATES = ['serving', 'syncing', 'joining', 'disowned', 'removed', 'storage-failed'] as const;
const MEMBER_STATES = ['alive', 'suspect', 'faulty', 'unreachable'] as const;
const MEMORY_PRESSURE: ReadonlyMap<unknown, number> = new Map([
  ['ok', 0],
  ['low', 1],
  ['full', 2],
]);
const MICROSECONDS = 1_000_000;

export const NODE_METRICS: readonly Metric[] = [
  {
    name: 'build_info',
    type: 'gauge',
    labels: ['version', 'node_version'],
    help: 'Always 1. The labels give the Quoral and Node.js versions.',
    read: ({ host, usage }) => {
      const version = host.software.slice(host.software.indexOf('/') + 1);
      return [{ labels: { version, node_version: usage.runtime ?? '' }, value: 1 }];
    },
  },
  {
    name: 'member_info',
    type: 'gauge',
    labels: ['name', 'zone', 'cluster_id'],
    help: 'Always 1. The labels identify this node.',
    read: ({ host, status }) => {
      const self = status.members?.find(({ state }) => state === 'self');
      const zone = self?.zone ?? '';
      return [{ labels: { name: host.name, zone, cluster_id: status.clusterId ?? '' }, value: 1 }];
    },
  },
  {
    name: 'node_state',
    type: 'gauge',
    labels: ['state'],
    help: '1 for the current state: serving, syncing, joining, disowned, removed or storage-failed.',
    read: ({ status }) =>
      samplesOf(
        NODE_STATES,
        (state) => ({ state }),
        (state) => Number(status.state === state),
      ),
  },
  {
    name: 'uptime_seconds',
    type: 'gauge',
    help: 'Time since the node started.',
    read: ({ status }) => seconds(status.uptimeMs),
  },
  {
    name: 'config_epoch',
    type: 'gauge',
    help: 'Epoch of the cluster configuration. Differs between members only while a change propagates.',
    read: ({ status }) => status.epoch,
  },
  {
    name: 'feature_level',
    type: 'gauge',
    help: 'The feature level of the cluster.',
    read: ({ status }) => status.featureLevel?.current,
  },
  {
    name: 'feature_level_supported',
    type: 'gauge',
    help: 'The highest feature level that this node supports.',
    read: ({ status }) => status.featureLevel?.supported,
  },
  {
    name: 'feature_level_held_back',
    type: 'gauge',
    labels: ['member', 'reason'],
    help: '1 for each member that keeps the feature level from rising: older-version, held or unreachable.',
    read: ({ status }) =>
      samplesOf(
        status.featureLevel?.heldBackBy ?? [],
        ({ name, reason }) => ({ member: name, reason }),
        () => 1,
      ),
  },
  {
    name: 'cluster_under_replicated',
    type: 'gauge',
    help: '1 while there are fewer nodes than the replication factor.',
    read: ({ status }) => (status.underReplicated === undefined ? undefined : Number(status.underReplicated)),
  },
  {
    name: 'move_parts_left',
    type: 'gauge',
    help: 'Parts of the key space (out of 16) that the current rebalance has yet to move; 0 if none is running.',
    read: ({ status }) => (status.move?.parts ?? 0) - (status.move?.partsMoved ?? 0),
  },
  {
    name: 'cluster_available',
    type: 'gauge',
    help: '1 while this node sees enough live replicas for the read and write quorums of every key. Absent while joining.',
    read: ({ monitor, status }) => (status.state === 'joining' ? undefined : Number(monitor.isAvailable())),
  },
  {
    name: 'peer_up',
    type: 'gauge',
    labels: ['peer'],
    help: '1 while the peer is alive and reachable from this node.',
    read: (source) => peerSamples(source, ({ state }) => Number(state === 'alive')),
  },
  {
    name: 'peer_link_broken',
    type: 'gauge',
    labels: ['peer', 'reason'],
    help: '1 for each peer that this node cannot reach. The reason is tls, secret, network or other.',
    read: ({ status }) =>
      peersIn(status).flatMap((peer) => {
        const reason = brokenLinkReason(peer);
        return reason === undefined ? [] : { labels: { peer: peer.name, reason }, value: 1 };
      }),
  },
  {
    name: 'condition',
    type: 'gauge',
    labels: ['name', 'severity', 'member'],
    help: '1 for each condition that this node sees. `member` is empty if it concerns the whole cluster.',
    read: ({ status }) =>
      ownFindings(status).map(({ name, member = status.name }) => ({
        labels: { name, severity: KINDS[name].severity, member: member ?? '' },
        value: 1,
      })),
  },
  {
    name: 'join_waiting',
    type: 'gauge',
    labels: ['address'],
    help: '1 for each address that this node waits for to form or join a cluster.',
    read: ({ status }) => status.waitingFor?.map(({ address }) => ({ labels: { address }, value: 1 })),
  },
  {
    name: 'peer_rtt_seconds',
    type: 'gauge',
    labels: ['peer'],
    help: 'Last measured round-trip time to the peer.',
    read: (source) => peerSamples(source, (peer) => seconds(peer.rttMs)),
  },
  {
    name: 'peer_clock_offset_seconds',
    type: 'gauge',
    labels: ['peer'],
    help: 'Offset of the peer clock from the local clock; positive if the peer is ahead.',
    read: (source) => peerSamples(source, (peer) => seconds(peer.clockOffsetMs)),
  },
  {
    name: 'member_state',
    type: 'gauge',
    labels: ['peer', 'state'],
    help: '1 for the state of the peer in the failure detector: alive, suspect, faulty or unreachable.',
    read: ({ status }) =>
      peersIn(status).flatMap((peer) =>
        samplesOf(
          MEMBER_STATES,
          (state) => ({ peer: peer.name, state }),
          (state) => Number(peer.state === state),
        ),
      ),
  },
  {
    name: 'local_health',
    type: 'gauge',
    help: 'Factor by which this node extends its failure detector timeouts because it is slow itself: 1 (healthy) to 8.',
    read: ({ status }) => status.health,
  },
  ...counterMetrics(DETECTION_COUNTERS, ({ monitor }) => monitor.meters.detection),
  {
    name: 'event_loop_lag_seconds',
    type: 'histogram',
    help: 'Event-loop delay, sampled twice a second.',
    read: ({ monitor }) => monitor.meters.lags,
  },
  {
    name: 'connections',
    type: 'gauge',
    labels: ['kind'],
    help: 'Open client connections on the main port, and peer links.',
    read: ({ status }) =>
      samplesBy('kind', { client: status.connections.clients, peer: status.connections.peers }),
  },
  {
    name: 'access_denied_total',
    type: 'counter',
    labels: ['reason'],
    help: 'Failed logins of clients (auth) and of nodes (peer), and requests denied for their command, key or channel.',
    read: ({ host }) => samplesBy('reason', host.service.authenticator.denials.counts),
  },
  {
    name: 'tls_certificate_expiry_time_seconds',
    type: 'gauge',
    help: 'When the TLS certificate or its authority expires, in seconds since 1970. Absent without TLS.',
    read: ({ status }) => seconds(status.tls.expiresAtMs),
  },
  {
    name: 'memory_used_bytes',
    type: 'gauge',
    help: 'Memory that counts against the limit: resident and swapped memory, without pages of files.',
    read: ({ status }) => status.memory.usedBytes,
  },
  {
    name: 'memory_limit_bytes',
    type: 'gauge',
    help: "The limit from --max-memory or the node's container; 0 without one.",
    read: ({ status }) => status.memory.limitBytes,
  },
  {
    name: 'memory_keys',
    type: 'gauge',
    help: 'Keys that count against the capacity, including tombstones and the pages of large collections.',
    read: ({ status }) => status.memory.keys,
  },
  {
    name: 'memory_capacity_keys',
    type: 'gauge',
    help: 'Keys that fit into the memory limit; 0 without a limit, or with --storage memory.',
    read: ({ status }) => status.memory.capacityKeys,
  },
  {
    name: 'memory_pressure',
    type: 'gauge',
    help: '0 with enough memory, 1 from 85 % of the capacity or near the limit, 2 while the node refuses new keys.',
    read: ({ status }) => MEMORY_PRESSURE.get(status.memory.state),
  },
  {
    name: 'process_cpu_seconds_total',
    type: 'counter',
    help: 'User and system CPU time.',
    read: ({ usage }) => (usage.userUs + usage.systemUs) / MICROSECONDS,
  },
  {
    name: 'process_resident_memory_bytes',
    type: 'gauge',
    help: 'Resident memory of the process.',
    read: ({ usage }) => usage.rssBytes,
  },
  {
    name: 'process_start_time_seconds',
    type: 'gauge',
    help: 'Start time of the process, in seconds since 1970.',
    read: ({ usage }) => seconds(usage.startedMs),
  },
];

function peersIn({ members = [] }: NodeStatus): readonly MemberStatus[] {
  return members.filter(({ state }) => state !== 'self');
}

function peerSamples(
  { status }: MetricSource,
  value: (peer: MemberStatus) => number | undefined,
): readonly Sample[] {
  return samplesOf(peersIn(status), ({ name }) => ({ peer: name }), value);
}
