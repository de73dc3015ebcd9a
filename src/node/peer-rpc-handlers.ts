/** The dispatch table of peer RPCs, collected from the components that serve them. */

import type { Eviction } from '../features/eviction/cache/eviction.ts';
import type { Flushes } from '../features/eviction/flush/flushes.ts';
import type { ClusterReads } from '../features/listing/cluster-reads.ts';
import type { ReplicaSpace } from '../features/listing/space/replica-space.ts';
import type { ClusterLoad } from '../features/load/cluster-load.ts';
import type { Blocking } from '../features/notify/blocking/blocking.ts';
import type { RedisHost } from '../gateway/redis/host.ts';
import type { PeerLink } from '../links/peer-link.ts';
import { clockAdvanceHandler } from '../service/cluster/clock-advance.ts';
import type { ClusterEvents } from '../service/cluster/cluster-events.ts';
import type { KeyCounts } from '../service/cluster/key-counts.ts';
import type { ReplicaScan } from '../service/cluster/replica-scan.ts';
import type { Forwarding } from '../service/execution/forwarding.ts';
import type { ScanHandles } from '../service/execution/scan-handles.ts';
import { pagePrefetchHandler } from '../service/reads/prefetch.ts';
import type { SharedScripts } from '../service/scripts/shared-scripts.ts';
import type { RecordSync } from '../service/system/record-sync.ts';
import type { RpcHandler } from '../wire/peer-rpc.ts';
import type { BackgroundTasks } from './background/background-tasks.ts';
import type { NodeParts } from './node-parts.ts';

export interface PeerRpcTargets
  extends Pick<
      NodeParts,
      | 'admission'
      | 'agreement'
      | 'backupViews'
      | 'clock'
      | 'coordinator'
      | 'hybridClock'
      | 'replica'
      | 'transactions'
      | 'witnessed'
    >,
    BackgroundTasks {
  readonly blocking: Blocking;
  readonly clusterEvents: ClusterEvents;
  readonly clusterLoad: ClusterLoad;
  readonly counts: KeyCounts;
  readonly reads: ClusterReads;
  readonly recordSync: RecordSync;
  readonly redis: RedisHost;
  readonly scan: ReplicaScan;
  readonly scanHandles: ScanHandles;
  readonly replicaSpace: ReplicaSpace;
  readonly eviction: Eviction;
  readonly flushes: Flushes;
  readonly forwarding: Forwarding;
  readonly scripts: SharedScripts;
}

export type PeerRpcHandlers = ReadonlyMap<number, RpcHandler<PeerLink>>;

export function peerRpcHandlers(targets: PeerRpcTargets): PeerRpcHandlers {
  const components: readonly { readonly handlers: readonly RpcHandler<PeerLink>[] }[] = [
    targets.admission,
    targets.agreement,
    targets.antiEntropyHandlers,
    targets.backupViews,
    targets.blocking,
    targets.clusterEvents,
    targets.clusterLoad,
    targets.collector,
    targets.coordinator.groups.holder,
    targets.counts,
    targets.detection.detector,
    targets.lagDetection,
    targets.expiryReports,
    targets.eviction.deletes.earlyExpiry,
    targets.eviction.recency,
    targets.feed,
    targets.flushes,
    targets.forwarding,
    targets.hintReceiver,
    targets.levelUpgrade,
    targets.moving,
    targets.outageEvents,
    targets.pageTasks.leases,
    targets.pageTasks.server,
    targets.pubsub,
    targets.reads,
    targets.recordSync,
    targets.recovery,
    targets.redis.clusterClients,
    targets.redis.commonMaster,
    targets.scan,
    targets.scanHandles,
    targets.replicaSpace,
    targets.scripts,
    targets.transactions,
    targets.watchLinks.notifier,
    targets.witnessed,
  ];
  const handlers = [
    ...components.flatMap((component) => component.handlers),
    clockAdvanceHandler(targets),
    pagePrefetchHandler(targets),
  ];
  return new Map(handlers.map((handler) => [handler.rpc.type, handler]));
}
