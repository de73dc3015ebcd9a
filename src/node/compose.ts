/** Builds the parts of a node and connects them: storage, replica, coordinator, membership and peer links. */

import { ConfigExchange } from '../links/config-exchange.ts';
import { Handshake } from '../links/handshake.ts';
import type { LinkContext } from '../links/link-context.ts';
import { PeerAuth } from '../links/peer-auth.ts';
import type { PeerLink } from '../links/peer-link.ts';
import { Peers } from '../links/peers.ts';
import { statusAt } from '../links/request-once.ts';
import { SelfPeer } from '../links/self-peer.ts';
import { Agreement } from '../membership/agreement.ts';
import { Admission } from '../membership/changes/admission.ts';
import { ClusterState } from '../membership/cluster-state.ts';
import { featureLevelOf, ownSupport } from '../membership/config/feature-level.ts';
import { NO_CREDENTIALS } from '../ports/credentials.ts';
import { messageOrCrash } from '../ports/fatal-assertion.ts';
import { hasQuorumWithRoom, noMajorityRoomError } from '../replication/coordinator/room.ts';
import { Coordinator } from '../replication/coordinator.ts';
import { GroupHolder } from '../replication/groups/holder.ts';
import { Hints } from '../replication/hints/hints.ts';
import { requireCopies, requireVotes } from '../replication/moving/removal-checks.ts';
import { PageFetcher } from '../replication/pages/fetcher.ts';
import { PageLoader } from '../replication/pages/page-loader.ts';
import type { Placement } from '../replication/peer.ts';
import { CorruptRecovery } from '../replication/recovery/corrupt-recovery.ts';
import { hasIntactSources } from '../replication/recovery/intact-sources.ts';
import { WitnessedPositions } from '../replication/recovery/witnessed-positions.ts';
import { HeldVersions } from '../replication/replica/held-versions.ts';
import { Holds } from '../replication/replica/holds.ts';
import { IncompleteKeys } from '../replication/replica/incomplete-keys.ts';
import { RecentRepairs } from '../replication/replica/recent-repairs.ts';
import { recordCheck } from '../replication/replica/record-check.ts';
import { Replica } from '../replication/replica/replica.ts';
import { Votes } from '../replication/replica/votes.ts';
import { RoundTrips } from '../replication/round-trips.ts';
import { MemoryBudget } from '../scheduling/memory/budget.ts';
import { clientMemoryLimit } from '../scheduling/memory/ledger.ts';
import { Scheduler } from '../scheduling/scheduler.ts';
import { WorkBudget } from '../scheduling/work-budget.ts';
import type { BackgroundTask } from '../service/background-task.ts';
import { HintStore } from '../storage/hints/hint-store.ts';
import { Descriptors } from '../storage/space/descriptors.ts';
import { DiskWatch } from '../storage/space/disk-watch.ts';
import { MemoryMonitor } from '../storage/space/memory-monitor.ts';
import { Space } from '../storage/space/space.ts';
import { transactionLimits } from '../transactions/limits.ts';
import { Transactions } from '../transactions/transactions.ts';
import { versionNode } from '../version/version.ts';
import type { BackgroundTasks } from './background/background-tasks.ts';
import { composePageCopies } from './compose-pages.ts';
import type { NodeParts, RunningPorts } from './node-parts.ts';
import { openStorage } from './node-storage.ts';
import { isInMemory, type NodeOptions } from './options.ts';
import { EMPTY_PLACEMENT } from './placement.ts';

/** What the parts need from the node that owns them. */
export interface NodeContext {
  readonly options: NodeOptions;
  readonly ports: RunningPorts;
  /** The advertised address. With port 0 it is known only once the node listens. */
  readonly address: () => string;
  /** The background tasks, which are built from the parts; undefined until then. */
  readonly background: () => BackgroundTasks | undefined;
  /** Every task of the store and of the features; empty until they are built. */
  readonly tasks: () => readonly BackgroundTask[];
  readonly handlerOf: LinkContext<PeerLink>['handlerOf'];
  readonly offeredReach: LinkContext<PeerLink>['offeredReach'];
  readonly onLinkUp: (link: PeerLink) => void;
  readonly onConfigChange: () => void;
}

/** The storage engine must be open. */
export async function composeParts(node: NodeContext): Promise<NodeParts> {
  const { options, ports } = node;
  const { clock, random, engine, network, log, hasher, flusher } = ports;
  const roundTrips = new RoundTrips();
  let storeStateAgain = (): void => {};
  const stored = await openStorage(options, ports, clock, roundTrips, () => storeStateAgain());
  const { storage, committer, store, pages, cache, versions, trees, dueIndex, orderedKeys } = stored;
  const { gcWatermarks, accepted, promises, flushFences, hybridClock, history, isNew } = stored;
  const recovery = new CorruptRecovery(clock, log);
  const votes = new Votes({ storage, promises, accepted });
  const { unsynced, incoming } = votes;
  const space = new Space(options.name, clock, log);
  promises.isDiskFull = () => space.shortage === 'disk';
  const descriptors = new Descriptors(
    options.descriptorsMax ?? Infinity,
    isInMemory(options) ? undefined : engine,
  );
  const diskWatch = new DiskWatch({ disk: ports.disk, engine, storage, committer, space, descriptors, log });
  if (ports.disk !== undefined) await diskWatch.measure();
  const holds = new Holds();
  const incomplete = new IncompleteKeys();
  const replica = new Replica({
    storage,
    committer,
    store,
    pages,
    trees,
    dueIndex,
    orderedKeys,
    gcWatermarks,
    space,
    promises,
    votes,
    holds,
    unsynced,
    incoming,
    incomplete,
    accepted,
    flushFences,
    diskBacklog: options.diskBacklog,
    clock,
    recentRepairs: new RecentRepairs(clock, !isNew, options.rememberedMax),
    hasMajorityWithRoom: (key, growth) =>
      noMajorityRoomError(coordinator.placement, key, growth) === undefined,
    hasQuorumWithRoom: (slot) => hasQuorumWithRoom(coordinator.placement, slot),
    onCorrupt: (key, bound) => recovery.onFound(key, bound),
    onStored: (key) => recovery.onStored(key),
    onExpired: (key) => hints.store.onExpired(key),
    onContention: (key) => coordinator.noteContention(key),
    onAbandoned: (key) => void coordinator.rewrite(key),
  });
  const heldVersions = new HeldVersions({ committer, store, gcWatermarks, votes, holds, incomplete });
  const self = new SelfPeer(options.name, options.listen, replica, clock);
  const { hintsMax, memoryLimitBytes } = options;
  const hints = new Hints(new HintStore({ storage, hasher, space, hintsMax, memoryLimitBytes }));
  const limitBytes = options.memoryLimitBytes ?? 0;
  const placement = (): Placement => coordinator.placement;
  const fetcher = new PageFetcher({ pages, space, clock, roundTrips, placement });
  const budget = new MemoryBudget(clock, log, options.clientMemoryBytes ?? clientMemoryLimit(limitBytes));
  const peers = new Peers();
  const groupHolder = new GroupHolder({
    storage,
    store,
    gcWatermarks,
    promises,
    votes,
    holds,
    name: options.name,
    clock,
    replica,
    hints,
    placement,
    members: peers,
    roundTrips,
    onInquiry: () => coordinator.counters.groupInquiries++,
  });
  const coordinator: Coordinator = new Coordinator({
    clock,
    random,
    hybridClock,
    replica,
    heldVersions,
    groupHolder,
    flushFences,
    flusher,
    hints,
    memory: budget,
    memoryLimitBytes,
    pages: new PageLoader({
      clock,
      random,
      hasher,
      memory: budget,
      store: pages,
      fetcher,
      placement,
      pageBytes: options.pageBytes,
      plainStringBytesMax: options.plainStringBytesMax,
    }),
    self,
    versionNode: versionNode(hasher.hash32(options.name)),
    placement: EMPTY_PLACEMENT,
    work: new WorkBudget(clock, options.workLimits),
    roundTrips,
    requestsMax: options.requestsMax,
    namedRecordBytesMin: options.namedRecordBytesMin,
    twoPhaseAfterConflictsMs: options.twoPhaseAfterConflictsMs,
  });
  recovery.attach(coordinator, replica);
  const state: ClusterState = new ClusterState(stored.identity, stored.notes, log, node.onConfigChange);
  storeStateAgain = () =>
    void state
      .storeAgain()
      .catch((error) => log.warn('background task failed', { error: messageOrCrash(clock, error) }));
  storage.hasSources = () => hasIntactSources(coordinator.placement, peers.links());
  space.onChange = () => {
    coordinator.admission.cache.refresh();
    peers.announce();
  };
  const { name } = options;
  const auth = new PeerAuth({
    crypto: ports.crypto,
    credentials: ports.credentials ?? NO_CREDENTIALS,
    isOptional: options.authOptional,
    identity: () => state.identity,
  });
  const dialPorts = { clock, network, flusher, auth };
  const agreement = new Agreement({ name, state, members: peers, clock, random, log, roundTrips });
  const admission = new Admission({
    name,
    state,
    agreement,
    members: peers,
    isAlive: (member) => node.background()?.detection.view(member)?.state === 'alive',
    statusAt: (address, member) => statusAt(dialPorts, address, member),
    requireCopies: (without, shortage) => requireCopies(coordinator.placement, without, shortage),
    requireVotes: (without, shortage) => requireVotes(peers, unsynced, without, shortage),
  });
  const isSound = recordCheck(hasher, replica);
  const memory = new MemoryMonitor({
    clock,
    log,
    engine,
    memory: ports.memory,
    committer,
    pages,
    cache,
    versions,
    space,
    holdsStore: isInMemory(options),
    memoryLimit: ports.memoryLimit ?? (() => limitBytes),
    cacheBytes: options.cacheBytes,
    growthBytes: options.cacheGrowthBytes,
    growthShare: options.cacheGrowthShare,
  });
  // The index of a large store may already exceed the limit.
  memory.onTick();
  const latencies = Object.values(coordinator.meter.operations).map(({ durations }) => durations);
  const scheduler = new Scheduler(clock, () => replica.requests + heldVersions.requests, latencies);
  const parts = {
    storage,
    committer,
    store,
    pages,
    trees,
    dueIndex,
    orderedKeys,
    gcWatermarks,
    space,
    votes,
    holds,
    unsynced,
    incoming,
    incomplete,
    accepted,
    promises,
    memory,
    cache,
    versions,
    clock,
    hybridClock,
    isSound,
    diskWatch,
    descriptors,
    isNew,
    corruptRecovery: recovery,
    history,
    witnessed: new WitnessedPositions({ engine, storage, state }),
    replica,
    heldVersions,
    scheduler,
    hints,
    self,
    coordinator,
    transactions: new Transactions({
      name,
      clock,
      random,
      hasher,
      coordinator,
      records: store,
      leasing: {
        self,
        peers,
        leases: { onRequest: (request) => node.background()!.pageTasks.leases.onRequest(request) },
      },
      limits: transactionLimits(options.transactionLimits, limitBytes),
      worker: ports.worker,
      isOutOfMemory: () => memory.isAtLimit,
      peers: () => [...peers.links()],
      isSlow: () => self.replyTimes.isSlow,
      recentVersionTime: () => node.background()?.collector.horizon.recentVersionTime() ?? 0,
    }),
    state,
    peers,
    agreement,
    admission,
    joinWaits: [],
  };
  coordinator.blocked.handler = (...blocked) => parts.transactions.waitFor(...blocked);
  const handshake = new Handshake({ state, support: ownSupport(options), witnessed: parts.witnessed });
  return {
    ...parts,
    fetcher,
    ...composePageCopies({
      clock,
      storage,
      committer,
      pages,
      space,
      scheduler,
      unsynced,
      incomplete,
      replica,
      fetcher,
      placement,
      peer: (member) => peers.get(member),
    }),
    handshake,
    links: linkContext(node, parts, handshake, auth),
    statusAt: (address, member, request) => statusAt(dialPorts, address, member, request),
    slots: undefined,
  };
}

function linkContext(
  node: NodeContext,
  parts: Pick<
    NodeParts,
    'hybridClock' | 'coordinator' | 'replica' | 'heldVersions' | 'hints' | 'state' | 'admission'
  >,
  handshake: Handshake,
  auth: PeerAuth,
): LinkContext<PeerLink> {
  const { options, ports } = node;
  const { clock, random, network, log, hasher, flusher } = ports;
  const { hybridClock, coordinator, replica, heldVersions, hints, state, admission } = parts;
  const configs = new ConfigExchange({ state, admission, log, ports: { clock, network, flusher, auth } });
  return {
    name: options.name,
    clock,
    random,
    network,
    log,
    flusher,
    auth,
    hybridClock,
    hasher,
    coordinator,
    replica,
    heldVersions,
    hints,
    epoch: () => state.epoch,
    featureLevel: () => featureLevelOf(state.config),
    hasAddressChanged: () => (state.me?.address ?? node.address()) !== node.address(),
    hello: (member) => ({ ...handshake.hello(options, node.address(), member), time: hybridClock.current() }),
    welcomeProblem: (member, body) => handshake.welcomeProblem(member, body),
    onHandshake: (member, body) => node.background()?.rollbackDetection.onHandshake(member.name, body),
    onLinkUp: (link) => {
      for (const task of node.tasks()) task.onLinkUp?.(link);
      node.onLinkUp(link);
    },
    onLinkDown: (link) => {
      for (const task of node.tasks()) task.onLinkDown?.(link);
    },
    onDialFailed: (link) => {
      for (const task of node.tasks()) task.onDialFailed?.(link);
    },
    onPeerEpoch: (link, epoch) => configs.onPeerEpoch(link, epoch),
    onOwnersMismatch: (link) => configs.onOwnersMismatch(link),
    onNotAMember: (link) => configs.onNotAMember(link),
    onNewerConfig: (address, name) => configs.onNewerConfig(address, name),
    handlerOf: node.handlerOf,
    offeredReach: node.offeredReach,
  };
}
