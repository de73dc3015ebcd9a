/** Collects the node status from the node's parts. */

import type { MemberStatus, NodeStatus } from '../base/node-status.ts';
import type { Feature } from '../features/feature.ts';
import {
  effectiveReadQuorum,
  effectiveReplicas,
  effectiveWriteQuorum,
  type Member,
  memberNamed,
} from '../membership/config/cluster-config.ts';
import { acceptorsOf, criticalZones } from '../membership/config/config-acceptors.ts';
import { estimateOf } from '../membership/time/cluster-time.ts';
import { absenceField } from '../monitoring/absence-state.ts';
import { clockStatus } from '../monitoring/clock-status.ts';
import { recurrenceOf } from '../monitoring/recurrence.ts';
import { securityStatus } from '../monitoring/security-status.ts';
import { hasAllQuorums } from '../service/cluster/own-reach.ts';
import type { Repairs } from '../service/cluster/repairs.ts';
import type { BackgroundTasks } from './background/background-tasks.ts';
import { backlogStatus } from './backlog-status.ts';
import type { NodeParts, RunningPorts } from './node-parts.ts';
import { isInMemory, type NodeOptions } from './options.ts';

export interface ConnectionCounts {
  readonly clients: number;
  /** The clients that have not logged in. */
  readonly anonymousClients: number;
  readonly outboxBytes: number;
}

export interface StatusInput {
  readonly parts: NodeParts;
  readonly background: BackgroundTasks;
  readonly options: NodeOptions;
  readonly ports: RunningPorts;
  readonly address: () => string;
  readonly startedMs: number;
  readonly connections: () => ConnectionCounts;
  readonly repairs: Repairs;
  readonly featureList: readonly Feature[];
  readonly conditionAges: NodeStatus['conditionAges'];
}

export function statusOf(input: StatusInput): NodeStatus {
  const { parts, background, options, ports } = input;
  const { config } = parts.state;
  const connections = input.connections();
  const sync = background.memberReturn.status() ?? background.recovery.status();
  const minorityWrites = background.minorityWrites.status();
  const doubt = background.doubtfulSlots.status();
  const usage = ports.usage();
  const disk = parts.diskWatch.report();
  const backlog = backlogStatus(parts, background.detection, options);
  const crashTimes = ports.eventHistory.events.filter(({ kind }) => kind === 'crash').map(({ at }) => at);
  const crashes = recurrenceOf(crashTimes, ports.clock.wallMs());
  const freeze = background.outageEvents.freeze();
  const cluster =
    config === undefined
      ? { waitingFor: parts.joinWaits }
      : {
          clusterId: config.clusterId,
          epoch: config.epoch,
          replicas: config.replicas,
          readQuorum: effectiveReadQuorum(config),
          writeQuorum: effectiveWriteQuorum(config),
          effectiveReplicas: effectiveReplicas(config),
          underReplicated: effectiveReplicas(config) < config.replicas,
          hasQuorums: hasAllQuorums(parts.coordinator.placement),
          ...(parts.coordinator.placement.isLoading && { isLoading: true }),
          featureLevel: background.levelUpgrade.status(config),
          acceptors: {
            names: acceptorsOf(config).map(({ name }) => name),
            criticalZones: criticalZones(config),
          },
          move: background.moving.status(),
          members: config.members.map((member, index) => memberStatus(input, member, index)),
        };
  return {
    name: options.name,
    address: input.address(),
    software: options.software,
    uptimeMs: Math.round(ports.clock.monotonicMs() - input.startedMs),
    state: stateOf(parts),
    health: background.detection.health,
    ...(options.bootstrap && { bootstrap: true }),
    conditionAges: input.conditionAges,
    ...(crashes && { crashes }),
    ...(freeze && { freeze }),
    clock: clockStatus(parts.clock, parts.hybridClock),
    security: securityStatus(
      options,
      ports.credentials,
      parts.peers.links(),
      () => connections.anonymousClients,
    ),
    ...cluster,
    storage: {
      engine: options.storage,
      fsync: options.fsync,
      state: parts.storage.isFailed ? 'failed' : 'open',
      ...(parts.storage.obstacle && { obstacle: parts.storage.obstacle }),
      cacheRecords: parts.store.cachedRecords,
      ...parts.corruptRecovery.status(),
      scrub: background.scrub.status(),
      orderedKeys: parts.orderedKeys.status(),
      pages: parts.pages.status(),
      ...parts.committer.latency.status(ports.clock.monotonicMs()),
      ...(!isInMemory(options) && ports.engine.use),
    },
    ...(disk && { disk }),
    hints: parts.hints.status(),
    antiEntropy: { ...background.antiEntropy.status(), repair: input.repairs.status() },
    ...(sync && { sync }),
    ...(doubt && { doubt }),
    ...(minorityWrites && { minorityWrites }),
    copied: background.moving.intake.pace.total,
    purged: background.moving.purged,
    tombstones: background.collector.status(),
    ...(backlog && { backlog }),
    ...featureStatus(input.featureList),
    scheduler: parts.scheduler.view(),
    work: parts.coordinator.work.status(),
    requests: { ...parts.coordinator.counters, inFlight: parts.coordinator.inFlight },
    connections: {
      clients: connections.clients,
      peers: [...parts.peers.links()].filter(({ isUp }) => isUp).length,
    },
    tls: { mode: 'off', ...ports.tlsStatus?.() },
    cpu: { userUs: usage.userUs, systemUs: usage.systemUs },
    memory: { rssBytes: usage.rssBytes, ...parts.memory.status() },
    clientMemory: parts.coordinator.memory.status(),
  };
}

function featureStatus(
  features: readonly Feature[],
): Pick<NodeStatus, 'eviction' | 'backups' | 'clientRequests'> {
  return Object.assign({}, ...features.map((feature) => feature.status?.()));
}

/**
 * The first state that applies: `storage-failed`; `joining` (not a member yet); `removed` (no longer a member);
 * `disowned` (replaced by a node with another data directory); `syncing` (recovering lost data, resyncing, or checking for a loss); `serving`.
 */
function stateOf({ storage, state, votes }: NodeParts): string {
  const { config, identity } = state;
  if (storage.isFailed) return 'storage-failed';
  if (config === undefined) return 'joining';
  const me = memberNamed(config, identity.name);
  if (me === undefined) return 'removed';
  if (me.identity !== identity.id) return 'disowned';
  return votes.isConfirmed && votes.syncingCount === 0 ? 'serving' : 'syncing';
}

/**
 * One member. `state` is the failure detector's verdict (alive, suspect or faulty), or `unreachable` if the link is not
 * live although the detector still considers the member alive. `sinceMs` is the age of the verdict.
 */
function memberStatus({ parts, background }: StatusInput, member: Member, index: number): MemberStatus {
  const link = parts.peers.get(member.name);
  const share = parts.slots?.share(index) ?? 0;
  const { name, address, weight, zone, goal, leaving } = member;
  const pending = { ...(goal && { goal }), ...(leaving && { leaving }), ...absenceField(member) };
  const known = { name, address, weight, zone, share, ...pending };
  const view = background.detection.view(name);
  if (link === undefined || view === undefined) {
    const { incarnation } = background.detection;
    const unmeasured = { rttMs: null, clockOffsetMs: null };
    return { ...known, state: 'self', incarnation, sinceMs: null, ...unmeasured };
  }
  const { rttMs, clockReading } = link;
  const outage = background.outageEvents.outageOf(link);
  const drops = background.outageEvents.dropsOf(link);
  const isKnown = rttMs >= 0;
  const offsetMs = clockReading && Math.round(estimateOf(clockReading) - parts.clock.plausibleMs());
  return {
    ...known,
    state: view.state === 'alive' && !link.isLive ? 'unreachable' : view.state,
    incarnation: view.incarnation,
    sinceMs: view.sinceMs,
    rttMs: isKnown ? rttMs : null,
    clockOffsetMs: isKnown ? (offsetMs ?? null) : null,
    problem: link.problem,
    reachable: link.isLive,
    ...(outage && { outage }),
    ...(drops && { drops }),
  };
}
