/** Builds the service that the gateways call, and the components behind it, from the node's parts. */

import { Histogram } from '../base/histogram.ts';
import { COLLECTION_BYTES_MAX_DEFAULT } from '../base/limits.ts';
import { Backups } from '../features/backup/take/backups.ts';
import { Eviction } from '../features/eviction/cache/eviction.ts';
import { Flushes } from '../features/eviction/flush/flushes.ts';
import { ClusterReads } from '../features/listing/cluster-reads.ts';
import { ClusterSpace } from '../features/listing/space/cluster-space.ts';
import { ReplicaSpace } from '../features/listing/space/replica-space.ts';
import { ClientLoad } from '../features/load/client-load.ts';
import { ClusterLoad } from '../features/load/cluster-load.ts';
import { Blocking } from '../features/notify/blocking/blocking.ts';
import { eventSinkOf } from '../features/notify/events/event-sink.ts';
import { NOTIFY_SETTING } from '../features/notify/events/flags.ts';
import { Tracking } from '../features/notify/tracking/tracking.ts';
import { Watches } from '../features/notify/watch/watches.ts';
import { NO_REACH } from '../membership/reach.ts';
import { ConditionWatch } from '../monitoring/conditions/condition-watch.ts';
import type { UsageReading } from '../monitoring/traffic-history.ts';
import { NO_CREDENTIALS } from '../ports/credentials.ts';
import { Authenticator } from '../service/access/authenticator.ts';
import { Admin } from '../service/cluster/admin.ts';
import { advanceClocks } from '../service/cluster/clock-advance.ts';
import { ClusterEvents } from '../service/cluster/cluster-events.ts';
import { KeyCounts } from '../service/cluster/key-counts.ts';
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
import { gaugesOf } from './gauges.ts';
import type { NodeParts } from './node-parts.ts';
import { type ConnectionCounts, statusOf } from './status.ts';

export interface ServiceContext extends Pick<NodeContext, 'options' | 'ports' | 'address'> {
  readonly parts: NodeParts;
  readonly background: BackgroundTasks;
  /** The inbound connections, which are accepted only once the service exists. */
  readonly connections: () => ConnectionCounts;
  /** A client has requested a shutdown. */
  readonly onStopRequested: () => void;
}

export type ServiceParts = ReturnType<typeof composeService>;

export function composeService(context: ServiceContext) {
  const { options, ports, parts, background, onStopRequested } = context;
  const { clock, hasher, random, crypto, log, credentials = NO_CREDENTIALS } = ports;
  const { coordinator, transactions } = parts;
  const { name } = options;
  const placement = () => coordinator.placement;
  const startedMs = clock.monotonicMs();
  const counts = new KeyCounts(parts, hasher);
  const scan = new ReplicaScan(parts);
  const replicaSpace = new ReplicaSpace(parts, ports, options.surveyLimits);
  const leasing = { ...parts, random, leases: background.pageTasks.leases };
  const streams = new ReplyStreams(leasing, options.pieceBytes);
  const longReads = new LongReads(clock, coordinator, transactions.longQueue, streams);
  const executor = new Executor(clock, hasher, coordinator, log, streams, longReads);
  const forwarding = new Forwarding(executor, new ReceiptForwarder(executor, random, transactions.inquiries));
  const recordSync = new RecordSync({
    links: () => parts.peers.links(),
    isStored: (key) => parts.store.readRemains(executor.keyRef(key).hashHi, key, 0, key.length) !== undefined,
  });
  const settings = new ClusterSettings(executor, recordSync);
  settings.observe(NOTIFY_SETTING, (flags) => {
    coordinator.events = eventSinkOf(flags, background.pubsub);
    parts.replica.reportLapsesTo(
      coordinator.events?.enabled.includes('expired') ? background.expiryReports : undefined,
    );
  });
  const repairs = new Repairs(parts, background, name, clock);
  const reads = new ClusterReads(parts, ports, scan, options.httpAddress ?? '');
  const backups = new Backups(parts, ports, reads);
  const flushes = new Flushes(parts, ports, reads, () => tracking.onFlushed());
  const { tombstoneGraceMs: graceMs, memoryLimitBytes = 0 } = options;
  const eviction = new Eviction({ ...ports, ...parts, settings, graceMs, memoryLimitBytes });
  const transfers = new TransferTable(leasing);
  const { subscriptions } = background.watchLinks;
  const watches = new Watches({
    clock,
    transactions,
    subscriptions,
    reads,
    placement,
    work: coordinator.work,
    pages: coordinator.pages,
    limits: options.watchLimits,
  });
  const load = new ClientLoad(name, clock);
  const gathering = { name, work: coordinator.work, peers: () => parts.peers.links() };
  const clusterLoad = new ClusterLoad({
    ...gathering,
    clock,
    history: load.history,
    waits: transactions.waitGraph,
  });
  const clusterEvents = new ClusterEvents({ ...gathering, history: ports.eventHistory });
  const conditions = new ConditionWatch(clock, log, () => monitor.status());
  const monitor: Monitor = new Monitor({
    name,
    clock,
    parts,
    reads,
    totals: load.totals,
    usage: () => usageOf(context),
    address: context.address,
    run: parts.history.run,
    antiEntropy: background.antiEntropy,
    status: () =>
      statusOf({ ...context, startedMs, repairs, eviction, load, conditionAges: conditions.ages() }),
    ownMove: () => background.moving.status(),
    gauges: () => gaugesOf(parts, context.connections().outboxBytes),
    meters: metersOf(context, counts, watches),
  });
  const storedBytes = () => ports.engine.use?.liveBytes;
  const isOptional = options.authOptional;
  const bytesMax = options.collectionBytesMax ?? COLLECTION_BYTES_MAX_DEFAULT;
  const scanHandles = new ScanHandles({ name, random, links: () => parts.peers.links() });
  const collections = new Collections({ bytesMax, clock, random, placement, scanHandles });
  const { memory } = coordinator;
  const isFlushing = () => coordinator.flushFences.isFlushing;
  const tracking = new Tracking({ clock, memory, transactions, subscriptions, placement, isFlushing });
  const blocking = new Blocking({
    clock,
    hybridClock: parts.hybridClock,
    flushFences: coordinator.flushFences,
    log,
    memory,
    transactions,
    subscriptions,
    collections,
    placement,
    hasher,
    roundTrips: coordinator.roundTrips,
    peers: background.watchLinks.peers,
    links: () => parts.peers.links(),
  });
  transactions.waiters = blocking.barriers;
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
    backups,
    flushes,
    transfers,
    tracking,
    watches,
    monitor,
    authenticator: new Authenticator({ executor, recordSync, crypto, log, credentials, isOptional }),
    collections,
    blocking,
    administration: new Admin({ name, log, hasher, storedBytes, parts, repairs, onStopRequested }),
    clusterReads: reads,
    space: new ClusterSpace(parts, replicaSpace),
    functions: new FunctionLibraries(executor, recordSync),
    keyCounts: counts,
    scanHandles,
    load,
    clusterLoad,
    clusterEvents,
    pubsub: background.pubsub,
    feed: background.feed,
    settings,
    redisBehavior: new BehaviorSetting(parts),
    routing,
    readiness: () => readinessOf(parts, credentials.passwords.length > 0),
    replicaReadiness: () => replicaReadiness.checks(),
    advanceClocks: (time) => advanceClocks(parts, time),
    recentVersionTime: () => background.collector.horizon.recentVersionTime(),
  });
  const onTick = (nowMs: number, ownLagMs: number): void => {
    monitor.meters.lags.record(Math.max(0, ownLagMs));
    load.onTick(nowMs);
    backups.onTick(nowMs);
    eviction.onTick(nowMs);
    transfers.onTick(nowMs);
    streams.onTick(nowMs);
    monitor.overviews.onTick();
    watches.onTick();
    tracking.onTick(nowMs);
    blocking.onTick(nowMs);
    service.authenticator.onTick();
    recordSync.onTick(nowMs);
    replicaReadiness.onTick(nowMs);
    conditions.onTick(nowMs);
  };
  return {
    service,
    clusterLoad,
    clusterEvents,
    monitor,
    watches,
    blocking,
    counts,
    eviction,
    scan,
    reads,
    flushes,
    forwarding,
    recordSync,
    replicaSpace,
    scanHandles,
    startedMs,
    onTick,
    onLinkUp(): void {
      // Otherwise the peer's writes and expiries would have no events until the next tick.
      if (coordinator.events !== undefined) void settings.announce();
    },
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

function metersOf({ parts, background }: ServiceContext, counts: KeyCounts, watches: Watches): Meters {
  const { store, committer, incoming, transactions } = parts;
  const { detection, antiEntropy, sweeper } = background;
  return {
    store,
    committer,
    incoming,
    detection: detection.counters,
    watches: watches.counts,
    lags: new Histogram(),
    slotLagsMs: () => antiEntropy.lagsMs(),
    keysEstimate: () => counts.estimate(antiEntropy.ownSlots()),
    transactions: () => ({ ...transactions.counters, ...sweeper.counts() }),
  };
}
