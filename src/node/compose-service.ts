/** Builds the service that the gateways call, and the components behind it, from the node's parts. */

import { Histogram } from '../base/histogram.ts';
import { COLLECTION_BYTES_MAX_DEFAULT } from '../base/limits.ts';
import type { Feature } from '../features/feature.ts';
import { NO_REACH } from '../membership/reach.ts';
import { ConditionWatch } from '../monitoring/conditions/condition-watch.ts';
import { DeleteWatch } from '../monitoring/events/delete-watch.ts';
import type { UsageReading } from '../monitoring/traffic-history.ts';
import { NO_CREDENTIALS } from '../ports/credentials.ts';
import { Authenticator } from '../service/access/authenticator.ts';
import { Admin } from '../service/cluster/admin.ts';
import { ClusterEvents } from '../service/cluster/cluster-events.ts';
import { KeyCounts } from '../service/cluster/key-counts.ts';
import { MemberLookup } from '../service/cluster/member-lookup.ts';
import { type Meters, Monitor } from '../service/cluster/monitor.ts';
import { ownReach } from '../service/cluster/own-reach.ts';
import { readinessOf } from '../service/cluster/readiness.ts';
import { Repairs } from '../service/cluster/repairs.ts';
import { ReplicaReadiness } from '../service/cluster/replica-readiness.ts';
import { ReplicaScan } from '../service/cluster/replica-scan.ts';
import { Collections } from '../service/execution/collections.ts';
import { Executor } from '../service/execution/executor.ts';
import { Forwarding } from '../service/execution/forwarding.ts';
import { ReceiptForwarder } from '../service/execution/receipt-forwarder.ts';
import { ScanHandles } from '../service/execution/scan-handles.ts';
import { LongReads } from '../service/reads/long-reads.ts';
import { ReplyStreams } from '../service/reads/reply-streams.ts';
import { ClientRouting } from '../service/routing/client-routing.ts';
import { FunctionLibraries } from '../service/scripts/function-libraries.ts';
import { Service } from '../service/service.ts';
import { BehaviorSetting } from '../service/system/behavior-setting.ts';
import { ClusterSettings } from '../service/system/cluster-settings.ts';
import { RecordSync } from '../service/system/record-sync.ts';
import { TransferTable } from '../service/transfers/transfer-table.ts';
import type { BackgroundTasks } from './background/background-tasks.ts';
import type { NodeContext } from './compose.ts';
import { composeFeatures } from './features.ts';
import { gaugesOf } from './gauges.ts';
import type { NodeParts } from './node-parts.ts';
import { type ConnectionCounts, statusOf } from './status.ts';

export interface ServiceContext extends Pick<NodeContext, 'options' | 'ports' | 'address'> {
  readonly parts: NodeParts;
  readonly background: BackgroundTasks;
  /** The inbound connections, which are accepted only once the service exists. */
  readonly connections: () => ConnectionCounts;
  /** The source of a script in this node's cache. */
  readonly sourceOf: (sha: string) => Uint8Array | undefined;
  /** A client has requested a shutdown. */
  readonly onStopRequested: () => void;
}

export type ServiceParts = ReturnType<typeof composeService>;

export function composeService(context: ServiceContext) {
  const { options, ports, parts, background, address, connections, onStopRequested } = context;
  const { clock, hasher, random, crypto, log, credentials = NO_CREDENTIALS } = ports;
  const { pages, fetcher, coordinator, transactions, self, peers } = parts;
  const { leases } = background.pageTasks;
  const { name } = options;
  const placement = () => coordinator.placement;
  const startedMs = clock.monotonicMs();
  const counts = new KeyCounts(parts, hasher);
  const replicaScan: ReplicaScan = new ReplicaScan(parts, () => features.backup.views);
  const leasing = { clock, random, pages, fetcher, coordinator, self, peers, leases };
  const streams = new ReplyStreams(leasing, options.pieceBytes);
  const longReads = new LongReads(clock, coordinator, transactions.longQueue, streams);
  const executor = new Executor(clock, hasher, coordinator, log, streams, longReads);
  const forwarding = new Forwarding(executor, new ReceiptForwarder(executor, random, transactions.inquiries));
  const recordSync = new RecordSync({
    links: () => peers.links(),
    isStored: (key) => parts.store.readRemains(executor.keyRef(key).hashHi, key, 0, key.length) !== undefined,
  });
  const settings = new ClusterSettings(executor, recordSync, parts.storage);
  const repairs = new Repairs(parts, background, name, clock);
  const memberLookup = new MemberLookup(parts, hasher, options.httpAddress ?? '');
  const transfers = new TransferTable(leasing);
  const links = () => peers.links();
  const memberCount = () => parts.state.config?.members.length ?? 1;
  const deletes = new DeleteWatch({ name, clock, log, history: ports.eventHistory, memberCount });
  const clusterEvents = new ClusterEvents({
    name,
    work: coordinator.work,
    peers: links,
    history: ports.eventHistory,
    deletes,
  });
  const isOptional = options.authOptional;
  const authenticator = new Authenticator({ executor, recordSync, crypto, log, credentials, isOptional });
  const functions = new FunctionLibraries(executor, recordSync);
  const redisBehavior = new BehaviorSetting(parts);
  const bytesMax = options.collectionBytesMax ?? COLLECTION_BYTES_MAX_DEFAULT;
  const scanHandles = new ScanHandles({ name, random, links });
  const collections = new Collections({ bytesMax, clock, random, placement, scanHandles });
  const features = composeFeatures(options, ports, parts, {
    executor,
    collections,
    authenticator,
    functions,
    settings,
    redisBehavior,
    scanHandles,
    replicaScan,
    memberLookup,
    isAlive: (member) => background.detection.view(member)?.state === 'alive',
    sourceOf: context.sourceOf,
  });
  const featureList: readonly Feature[] = Object.values({ ...features });
  const conditions = new ConditionWatch(clock, log, () => monitor.status());
  const monitor: Monitor = new Monitor({
    name,
    clock,
    parts,
    memberLookup,
    totals: features.load.clients.totals,
    usage: () => usageOf(context),
    address,
    run: parts.history.run,
    antiEntropy: background.antiEntropy,
    status: () =>
      statusOf({
        parts,
        background,
        options,
        ports,
        address,
        connections,
        startedMs,
        repairs,
        featureList,
        conditionAges: conditions.ages(),
      }),
    ownMove: () => background.moving.status(),
    gauges: () => gaugesOf(parts, connections().outboxBytes),
    meters: metersOf(context, counts, features.notify.watches.counts),
  });
  const storedBytes = () => ports.engine.use?.liveBytes;
  const routing = routingOf(context);
  const replicaReadiness = new ReplicaReadiness({
    parts,
    isCutOff: () => routing.isCutOff,
    verdictOn: (member) => background.detection.view(member),
  });
  const service = new Service({
    executor,
    forwarding,
    log,
    transactions,
    transfers,
    monitor,
    authenticator,
    collections,
    administration: new Admin({ name, log, hasher, storedBytes, parts, repairs, onStopRequested }),
    memberLookup,
    functions,
    keyCounts: counts,
    clusterEvents,
    deletes,
    settings,
    redisBehavior,
    barriers: features.notify.blocking.barriers,
    messageSink: features.notify.pubsub,
    listerOf: features.listing.listerOf,
    restoreUploadsOf: (access) => features.backup.restoresOf(access),
    routing,
    readiness: () => readinessOf(parts, credentials.passwords.length > 0),
    replicaReadiness: () => replicaReadiness.checks(),
    recentVersionTime: () => background.collector.horizon.recentVersionTime(),
  });
  const onTick = (nowMs: number, ownLagMs: number): void => {
    monitor.meters.lags.record(Math.max(0, ownLagMs));
    transfers.onTick(nowMs);
    streams.onTick(nowMs);
    monitor.overviews.onTick();
    service.authenticator.onTick();
    recordSync.onTick(nowMs);
    replicaReadiness.onTick(nowMs);
    conditions.onTick(nowMs);
    deletes.onTick(nowMs);
  };
  const components = [
    clusterEvents,
    counts,
    forwarding,
    recordSync,
    replicaScan,
    scanHandles,
    ...featureList,
  ];
  return {
    service,
    features,
    featureList,
    monitor,
    handlers: components.flatMap(({ handlers }): Feature['handlers'] => handlers),
    startedMs,
    deletes,
    onTick,
  };
}

function routingOf({ options, ports, parts, address }: ServiceContext): ClientRouting {
  const { state, peers } = parts;
  return new ClientRouting({
    roundTrips: parts.coordinator.roundTrips,
    clock: ports.clock,
    self: () => ({
      name: options.name,
      address: address(),
      zone: state.me?.zone ?? options.zone,
      reach: ownReach(parts),
      isLeaving: state.me === undefined || state.me.leaving !== undefined,
    }),
    peers: () =>
      (state.config?.members ?? []).flatMap(({ name, zone, leaving }) => {
        const link = peers.get(name);
        if (link === undefined) return [];
        const reach = link.isLive ? link.offeredReach : NO_REACH;
        return { name, address: link.address, zone, reach, isLeaving: leaving !== undefined };
      }),
  });
}

function usageOf({ parts, ports }: ServiceContext): UsageReading {
  const { userUs, systemUs, rssBytes } = ports.usage();
  const { usedBytes, limitBytes } = parts.memory.status();
  return {
    monotonicMs: ports.clock.monotonicMs(),
    cpuUs: userUs + systemUs,
    usedBytes: limitBytes > 0 ? usedBytes : rssBytes,
    limitBytes,
  };
}

function metersOf(
  { parts, background }: ServiceContext,
  counts: KeyCounts,
  watches: Meters['watches'],
): Meters {
  const { store, committer, incoming, transactions } = parts;
  const { detection, antiEntropy, sweeper } = background;
  return {
    store,
    committer,
    incoming,
    detection: detection.counters,
    watches,
    lags: new Histogram(),
    slotLagsMs: () => antiEntropy.lagsMs(),
    keysEstimate: () => counts.estimate(antiEntropy.ownSlots()),
    transactions: () => ({ ...transactions.counters, ...sweeper.counts() }),
  };
}
