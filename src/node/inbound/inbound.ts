/** Accepts inbound connections from clients and peers, and builds the service that the gateways call. */

import { Histogram } from '../../base/histogram.js';
import { COLLECTION_BYTES_MAX_DEFAULT } from '../../base/limits.js';
import { ClientScheduler } from '../../gateway/client-scheduler.js';
import { ConnectionLimit } from '../../gateway/connection-limit.js';
import type { HttpHost } from '../../gateway/http/context.js';
import { InboundConnection } from '../../gateway/inbound-connection.js';
import type { NativeHost } from '../../gateway/native/requests.js';
import { Clients } from '../../gateway/redis/clients/clients.js';
import { COMMANDS } from '../../gateway/redis/commands/all.js';
import type { RedisHost } from '../../gateway/redis/host.js';
import type { Scripts } from '../../gateway/redis/scripts/scripts.js';
import { LatencyMonitor } from '../../gateway/redis/statistics/latency-monitor.js';
import { Statistics } from '../../gateway/redis/statistics/statistics.js';
import { StallGuard } from '../../gateway/stall-guard.js';
import { NO_CREDENTIALS } from '../../ports/credentials.js';
import type { Connection, ConnectionHandler } from '../../ports/network.js';
import { pause } from '../../ports/pause.js';
import { randomId } from '../../ports/random-id.js';
import { Authenticator } from '../../service/access/authenticator.js';
import { Admin } from '../../service/cluster/admin.js';
import { Backups } from '../../service/cluster/backups.js';
import { advanceClocks } from '../../service/cluster/clock-advance.js';
import { ClusterReads } from '../../service/cluster/cluster-reads.js';
import type { KeyCounts } from '../../service/cluster/key-counts.js';
import { Overviews } from '../../service/cluster/overviews.js';
import { readinessOf } from '../../service/cluster/readiness.js';
import { Repairs } from '../../service/cluster/repairs.js';
import type { ReplicaScan } from '../../service/cluster/replica-scan.js';
import { slotMap, slotViews } from '../../service/cluster/slots.js';
import type { StoreMeters } from '../../service/cluster.js';
import { Collections } from '../../service/collections.js';
import type { Executor } from '../../service/executor.js';
import type { Forwarding } from '../../service/forwarding.js';
import { Service } from '../../service/service.js';
import { Watches } from '../../service/watch/watches.js';
import type { Body } from '../../wire/body.js';
import type { Flusher } from '../../wire/outbox.js';
import type { BackgroundTasks } from '../background/background-tasks.js';
import type { NodeParts, NodePorts } from '../node-parts.js';
import type { NodeOptions } from '../options.js';
import { gaugesOf } from '../status/gauges.js';
import { statusOf } from '../status/status.js';
import { MembershipFrames } from './membership-frames.js';

/** The length of Redis's run id, in hex digits. */
const RUN_ID_DIGITS = 40;
/** The polling interval while client requests drain. */
const DRAIN_POLL_MS = 5;

export interface InboundOptions {
  readonly options: NodeOptions;
  readonly ports: NodePorts;
  readonly parts: NodeParts;
  readonly background: BackgroundTasks;
  readonly counts: KeyCounts;
  readonly scan: ReplicaScan;
  readonly executor: Executor;
  readonly forwarding: Forwarding;
  readonly scripts: Scripts;
  readonly flusher: Flusher;
  readonly address: () => string;
  /** Called with the address of a member of another cluster that lists this node as a member. */
  readonly onFormerPeer: (seed: string) => void;
  /** Returns the reply to FORM. */
  readonly onForm: () => Body;
  /** A client has requested a shutdown. */
  readonly onStopRequested: () => void;
}

export class Inbound {
  readonly #options: InboundOptions;
  readonly #connections = new Set<InboundConnection>();
  readonly #stallGuard: StallGuard;
  readonly #turns: ClientScheduler;
  readonly #startedMs: number;
  readonly #lags = new Histogram();
  readonly #repairs: Repairs;
  readonly #reads: ClusterReads;
  readonly #admin: Admin;
  readonly #overviews: Overviews;
  readonly #backups: Backups;
  readonly #watches: Watches;
  readonly #membershipFrames: MembershipFrames;
  /** The node's interface to the gateways of all protocols. */
  readonly host: NativeHost & RedisHost & HttpHost;

  constructor(options: InboundOptions) {
    this.#options = options;
    const { ports, parts } = options;
    this.#stallGuard = new StallGuard(ports.clock, () => parts.peers.links());
    this.#turns = new ClientScheduler(ports.clock);
    this.#startedMs = ports.clock.monotonicMs();
    this.#repairs = new Repairs(parts, options.background.antiEntropy, options.options.name, ports.clock);
    this.#reads = new ClusterReads(parts, ports, options.scan, options.options.httpAddress ?? '');
    this.#backups = new Backups(parts, ports, this.#reads);
    this.#watches = new Watches({
      clock: ports.clock,
      transactions: parts.transactions,
      subscriptions: options.background.watchLinks.subscriptions,
      scan: (prefixes, cursor) => this.#reads.scanVersions(prefixes, cursor),
      placement: () => parts.coordinator.placement,
      work: parts.coordinator.work,
      limits: options.options.watchLimits,
    });
    this.#admin = new Admin({
      name: options.options.name,
      address: options.address,
      run: () => parts.history.run,
      log: ports.log,
      hasher: ports.hasher,
      storedBytes: () => ports.engine.use?.liveBytes,
      parts,
      reads: this.#reads,
      repairs: this.#repairs,
      status: () => this.status(),
      ownMove: () => options.background.moving.status(),
    });
    this.#overviews = new Overviews({
      name: options.options.name,
      clock: ports.clock,
      parts,
      reads: this.#reads,
      status: () => this.status(),
    });
    const service = this.#service();
    this.#membershipFrames = new MembershipFrames({ ...options, service });
    this.host = this.#gatewayHost(service);
  }

  get isConnected(): boolean {
    return this.#connections.size > 0;
  }

  /** The bytes queued for sending, over all inbound connections. */
  get outboxBytes(): number {
    let bytes = 0;
    for (const connection of this.#connections) bytes += connection.outboxBytes;
    return bytes;
  }

  accept(connection: Connection): ConnectionHandler {
    const inbound = new InboundConnection(connection, {
      flusher: this.#options.flusher,
      host: this.host,
      onOtherFrame: (session, frame) => this.#membershipFrames.onFrame(session, frame),
      stallGuard: this.#stallGuard,
      scheduler: this.#turns,
      onEnded: (ended) => this.#connections.delete(ended),
    });
    this.#connections.add(inbound);
    return inbound;
  }

  /** @param ownLagMs how late the node's tick fired. */
  onTick(nowMs: number, ownLagMs: number): void {
    this.#lags.record(Math.max(0, ownLagMs));
    this.#stallGuard.onTick(nowMs);
    this.#backups.onTick(nowMs);
    this.#overviews.onTick();
    this.#watches.onTick();
    this.host.service.authenticator.onTick();
  }

  lookForStuck(): void {
    for (const connection of this.#connections) connection.checkStuck();
  }

  /** Stops accepting client requests. Resolves when those in flight have completed, or after `timeoutMs`. */
  async finishClients(timeoutMs: number): Promise<void> {
    const { clock } = this.#options.ports;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    this.#watches.close();
    for (const connection of this.#connections) connection.finish();
    while ([...this.#connections].some(({ isBusy }) => isBusy) && clock.monotonicMs() < deadlineMs)
      await pause(clock, DRAIN_POLL_MS);
  }

  /** Closes all connections after flushing their queued output. */
  end(): void {
    for (const connection of this.#connections) connection.end();
  }

  destroy(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  status(): Body {
    const { parts, background, options, ports, address } = this.#options;
    return statusOf({
      parts,
      background,
      options,
      ports,
      address: address(),
      uptimeMs: ports.clock.monotonicMs() - this.#startedMs,
      clients: this.#connections.size - parts.peers.acceptedLinks(),
      countAnonymous: () =>
        [...this.#connections].filter(({ isAnonymousClient }) => isAnonymousClient).length,
      repair: this.#repairs.status(),
    });
  }

  #meters(): StoreMeters {
    const { parts, background, counts } = this.#options;
    const { store, committer, incoming } = parts;
    const { detection, antiEntropy } = background;
    return {
      commits: committer.commitTimes,
      syncs: committer.syncTimes,
      lags: this.#lags,
      get lookUps() {
        return store.lookUps;
      },
      get misses() {
        return store.misses;
      },
      get suspicions() {
        return detection.suspicions;
      },
      get refutations() {
        return detection.refutations;
      },
      get slotsComing() {
        return incoming.count;
      },
      slotLagsMs: () => antiEntropy.lagsMs(),
      keysEstimate: () => counts.estimate(antiEntropy.ownSlots()),
      watches: this.#watches.counts,
      transactions: () => ({ ...parts.transactions.counters, ...background.sweeper.counts() }),
    };
  }

  #service(): Service {
    const { options, parts, counts, background, executor, forwarding, onStopRequested } = this.#options;
    const { coordinator } = parts;
    const { crypto, log, credentials = NO_CREDENTIALS } = this.#options.ports;
    return new Service({
      executor,
      forwarding,
      log,
      authenticator: new Authenticator({
        executor,
        crypto,
        log,
        credentials,
        isOptional: options.authOptional,
      }),
      collections: new Collections({
        bytesMax: options.collectionBytesMax ?? COLLECTION_BYTES_MAX_DEFAULT,
        random: this.#options.ports.random,
        placement: () => coordinator.placement,
      }),
      transactions: parts.transactions,
      backups: this.#backups,
      watches: this.#watches,
      hotKeys: coordinator.hotKeys,
      pubsub: background.pubsub,
      readiness: () => readinessOf(parts),
      keyspace: {
        scan: (request) => this.#reads.scan(request),
        advanceClocks: (time) => advanceClocks(parts, time),
        countKeys: (database) => counts.count(database),
        countDatabases: () => counts.countDatabases(),
        owners: (key) => this.#reads.owners(key),
        recentVersionTime: () => background.collector.horizon.recentVersionTime(),
      },
      monitor: {
        status: () => this.status(),
        statuses: () => this.#admin.statuses(),
        extendedStatus: (request) => this.#overviews.extendedStatus(request),
        overview: () => this.#overviews.overview(),
        links: () => this.#overviews.links(),
        ring: () => this.#admin.ring(),
        moves: () => this.#admin.moves(),
        slots: () => slotViews(parts, background.antiEntropy),
        slotMap: () => slotMap(parts, background.antiEntropy),
        placement: () => coordinator.placement,
        peers: () => [...parts.peers.links()],
        gauges: () => gaugesOf(parts, this.outboxBytes),
        meters: this.#meters(),
        requests: coordinator.meter,
      },
      administration: {
        repair: (slot) => this.#admin.repair(slot),
        changeCluster: (change) => this.#admin.change(change),
        logLevel: (level) => this.#admin.logLevel(level),
        requestStop: onStopRequested,
      },
    });
  }

  #gatewayHost(service: Service): NativeHost & RedisHost & HttpHost {
    const { options, ports, parts, address } = this.#options;
    const { clock, random, log, hasher, usage } = ports;
    const { name, software, fsync, storage, cacheBytes } = options;
    let runId: string | undefined;
    const clients = new Clients();
    service.authenticator.onRevoked = (principal) => clients.closeAllOf(principal);
    service.authenticator.onRulesChanged = () => clients.checkSubscriptions();
    return {
      service,
      clock,
      random,
      log,
      hasher,
      usage,
      address,
      name,
      software,
      fsync,
      storage,
      cacheBytes,
      memoryLimitBytes: options.memoryLimitBytes ?? 0,
      startedMs: this.#startedMs,
      connectionLimit: new ConnectionLimit(log, options.clientsMax),
      parseLegacyId: parts.legacy.parseId,
      hasPublicMetrics: options.publicMetrics,
      commands: COMMANDS,
      scripts: this.#options.scripts,
      pipelineMode: options.redisPipeline,
      multiKeyMode: options.redisMultikey,
      clients,
      statistics: new Statistics(),
      latency: new LatencyMonitor(service.runtimeConfig),
      get runId() {
        runId ??= (randomId(random) + randomId(random)).slice(0, RUN_ID_DIGITS);
        return runId;
      },
      get redis() {
        return this;
      },
    };
  }
}
