/** Accepts inbound connections from clients and peers, and passes them to the gateways. */

import { ClientScheduler } from '../../gateway/client-scheduler.ts';
import { ConnectionLimit } from '../../gateway/connection-limit.ts';
import type { Features } from '../../gateway/host.ts';
import type { HttpHost } from '../../gateway/http/context.ts';
import { InboundConnection, type RedisPort } from '../../gateway/inbound-connection.ts';
import { Clients } from '../../gateway/redis/clients/clients.ts';
import { ClusterClients } from '../../gateway/redis/clients/cluster-clients.ts';
import type { RedisHost } from '../../gateway/redis/host.ts';
import { PrefixScans } from '../../gateway/redis/prefix-scans.ts';
import type { Scripts } from '../../gateway/redis/scripts/scripts.ts';
import { LatencyMonitor } from '../../gateway/redis/statistics/latency-monitor.ts';
import { Statistics } from '../../gateway/redis/statistics/statistics.ts';
import { StallGuard } from '../../gateway/stall-guard.ts';
import { STRICT_PIPELINES_LEVEL } from '../../membership/config/feature-level.ts';
import type { Connection, ConnectionHandler } from '../../ports/network.ts';
import { pause } from '../../ports/pause.ts';
import { randomId } from '../../ports/random-id.ts';
import { ClusterMap } from '../../service/routing/cluster-map.ts';
import { CommonMaster } from '../../service/routing/common-master.ts';
import { MapReaders } from '../../service/routing/map-readers.ts';
import type { Service } from '../../service/service.ts';
import type { Flusher } from '../../wire/outbox.ts';
import type { RunningPorts } from '../node-parts.ts';
import { ClientMover } from './client-mover.ts';
import { MembershipFrames, type MembershipFramesOptions } from './membership-frames.ts';

/** The length of Redis's run id, in hex digits. */
const RUN_ID_DIGITS = 40;
/** The polling interval while client requests drain. */
const DRAIN_POLL_MS = 5;
/** How long a stopping node keeps serving while Sentinel and cluster clients move. */
const MOVE_MS = 500;

export interface InboundOptions extends MembershipFramesOptions {
  readonly ports: RunningPorts;
  readonly features: Features;
  readonly startedMs: number;
  readonly scripts: Scripts;
  readonly flusher: Flusher;
  readonly address: () => string;
}

export class Inbound {
  readonly #options: InboundOptions;
  readonly #connections = new Set<InboundConnection>();
  readonly #stallGuard: StallGuard;
  readonly #turns: ClientScheduler;
  readonly #membershipFrames: MembershipFrames;
  readonly #mover: ClientMover;
  /** The node's interface to the gateways of all protocols. */
  readonly host: RedisHost & HttpHost;

  constructor(options: InboundOptions) {
    this.#options = options;
    const { ports, parts } = options;
    this.#stallGuard = new StallGuard(ports.clock, () => parts.peers.links());
    this.#turns = new ClientScheduler(ports.clock);
    this.#membershipFrames = new MembershipFrames(options);
    this.host = this.#gatewayHost(options.service);
    parts.descriptors.connections = () => this.host.connectionLimit.open;
    this.#mover = new ClientMover(this.host, options.options.disconnectWhenCutOff);
  }

  get isConnected(): boolean {
    return this.#connections.size > 0;
  }

  get clients(): number {
    return this.#connections.size - this.#options.parts.peers.acceptedLinks();
  }

  get anonymousClients(): number {
    return [...this.#connections].filter(({ isAnonymousClient }) => isAnonymousClient).length;
  }

  /** The bytes queued for sending, over all inbound connections. */
  get outboxBytes(): number {
    let bytes = 0;
    for (const connection of this.#connections) bytes += connection.outboxBytes;
    return bytes;
  }

  /** @param port undefined for the main port. */
  accept(connection: Connection, port?: RedisPort): ConnectionHandler {
    const inbound = new InboundConnection(connection, {
      flusher: this.#options.flusher,
      host: this.host,
      onOtherFrame: (session, frame) => this.#membershipFrames.onFrame(session, frame),
      stallGuard: this.#stallGuard,
      scheduler: this.#turns,
      port,
      onEnded: (ended) => this.#connections.delete(ended),
    });
    this.#connections.add(inbound);
    return inbound;
  }

  /** Defined while clients must wait; resolves when their requests may run. */
  get clientsReleased(): Promise<void> | undefined {
    const guard = this.#stallGuard;
    return guard.mustWait ? new Promise((resolve) => guard.wait(resolve)) : undefined;
  }

  onTick(nowMs: number): void {
    this.#stallGuard.onTick(nowMs);
    this.routeClients();
  }

  /** Moves the clients that should no longer use this node, or the node that it has named. */
  routeClients(): void {
    const { service } = this.#options;
    service.routing.update();
    this.#mover.update();
    if (!service.routing.isCutOff) return;
    for (const connection of this.#connections) connection.onCutOff();
  }

  lookForStuck(): void {
    for (const connection of this.#connections) connection.checkStuck();
  }

  /** Tells peers, Sentinel clients and cluster clients to use another node. Resolves when the clients that listen have left, or have had time to. */
  async moveClients(): Promise<void> {
    const { service, parts } = this.#options;
    service.routing.stop();
    parts.peers.announce();
    this.#mover.update();
    if (service.routing.target !== undefined) await this.#waitWhile(() => this.#mover.hasListeners, MOVE_MS);
  }

  /** Stops accepting client requests. Resolves when those in flight have completed, or after `timeoutMs`. */
  async finishClients(timeoutMs: number): Promise<void> {
    for (const connection of this.#connections) connection.finish();
    await this.#waitWhile(() => [...this.#connections].some(({ isBusy }) => isBusy), timeoutMs);
  }

  async #waitWhile(condition: () => boolean, timeoutMs: number): Promise<void> {
    const { clock } = this.#options.ports;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (condition() && clock.monotonicMs() < deadlineMs) await pause(clock, DRAIN_POLL_MS);
  }

  /** Closes all connections after flushing their queued output. */
  end(): void {
    for (const connection of this.#connections) connection.end();
  }

  destroy(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  #gatewayHost(service: Service): RedisHost & HttpHost {
    const { options, ports, parts, features, address } = this.#options;
    const { clock, random, log, hasher, usage } = ports;
    const { name, software, fsync, storage, cacheBytes } = options;
    let runId: string | undefined;
    const clients = new Clients(options.redisClientList === 'cluster' ? parts.history.run : undefined);
    service.authenticator.onRevoked = (principal) => clients.closeAllOf(principal);
    service.authenticator.onRulesChanged = () => clients.checkSubscriptions();
    const { routing } = service;
    const commonMaster = new CommonMaster({ clock, routing, peer: (peer) => parts.peers.get(peer) });
    const clusterMap = new ClusterMap(routing, commonMaster);
    const mapReaders = new MapReaders({
      clock,
      cluster: clusterMap,
      peers: () =>
        [...parts.peers.links()].filter(({ name, isLive }) => isLive && commonMaster.clusterStateOf(name)),
    });
    commonMaster.onClusterState = () => clusterMap.refresh();
    return {
      ...features,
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
      memoryLimit: () => parts.memory.limitBytes,
      startedMs: this.#options.startedMs,
      connectionLimit: new ConnectionLimit(log, () => options.clientsMax ?? parts.descriptors.connectionsMax),
      hasPublicMetrics: options.publicMetrics,
      scripts: this.#options.scripts,
      prefixScans: new PrefixScans(clock),
      helloServer: options.redisHelloServer,
      sentinelName: options.sentinelName,
      commonMaster,
      clusterMap,
      mapReaders,
      pipelineMode: () => {
        if (options.redisPipeline !== 'auto') return options.redisPipeline;
        return parts.coordinator.placement.featureLevel >= STRICT_PIPELINES_LEVEL ? 'strict' : 'fenced';
      },
      multiKeyMode: options.redisMultikey,
      clients,
      clusterClients: new ClusterClients({ clock, clients, address, peers: () => parts.peers.links() }),
      statistics: new Statistics(),
      latency: new LatencyMonitor(features.load.clients.config),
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
