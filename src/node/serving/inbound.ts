/** The connections that others open to this node: clients of both protocols, and peers. */

import { Histogram } from '../../base/histogram.js';
import type { ClientSessionOptions } from '../../gateway/client-session.js';
import { ClientTurns } from '../../gateway/client-turns.js';
import { ConnectionLimit } from '../../gateway/connection-limit.js';
import { InboundConnection } from '../../gateway/inbound-connection.js';
import { Clients } from '../../gateway/redis/clients.js';
import { COMMANDS } from '../../gateway/redis/commands/all.js';
import type { RedisHost } from '../../gateway/redis/host.js';
import { LatencyMonitor } from '../../gateway/redis/latency-monitor.js';
import { RuntimeConfig } from '../../gateway/redis/runtime-config.js';
import { SlowLog } from '../../gateway/redis/slow-log.js';
import { Statistics } from '../../gateway/redis/statistics.js';
import { Standstill } from '../../gateway/standstill.js';
import type { StoreMeters } from '../../gateway/store-host.js';
import type { Connection, ConnectionHandler } from '../../ports/network.js';
import type { Body } from '../../wire/body.js';
import type { Flusher } from '../../wire/outbox.js';
import type { NodeParts, NodePorts } from '../node-parts.js';
import type { NodeOptions } from '../options.js';
import { randomId } from '../random-id.js';
import type { AllUpkeep } from '../upkeep/all-upkeep.js';
import type { AtomicRequests } from './atomic-requests.js';
import { ClientRequests } from './client-requests.js';
import { ClusterReads } from './cluster-reads.js';
import { gaugesOf } from './gauges.js';
import type { KeyCounts } from './key-counts.js';
import { Operating } from './operating.js';
import { readinessOf } from './readiness.js';
import { Repairs } from './repairs.js';
import type { ReplicaScan } from './replica-scan.js';
import { slotViews } from './slots.js';
import { statusOf } from './status.js';

/** Hex digits, as Redis has them. */
const RUN_ID_DIGITS = 40;
/** Between two looks at whether clients have all their answers. */
const LOOK_MS = 5;

export interface InboundOptions {
  readonly options: NodeOptions;
  readonly ports: NodePorts;
  readonly parts: NodeParts;
  readonly upkeep: AllUpkeep;
  readonly counts: KeyCounts;
  readonly scan: ReplicaScan;
  readonly atomic: AtomicRequests;
  readonly flusher: Flusher;
  readonly address: () => string;
  /** A member of another cluster takes this node for one of its own; this is the address of that member. */
  readonly onCalledHome: (seed: string) => void;
  /** A client wants the node to end. */
  readonly onStopRequested: () => void;
}

export class Inbound {
  readonly #options: InboundOptions;
  readonly #connections = new Set<InboundConnection>();
  readonly #limit: ConnectionLimit;
  readonly #standstill: Standstill;
  readonly #turns: ClientTurns;
  readonly #startedMs: number;
  readonly #lags = new Histogram();
  readonly #runtimeConfig = new RuntimeConfig();
  readonly #slowLog = new SlowLog(this.#runtimeConfig);
  readonly #repairs: Repairs;
  readonly #reads: ClusterReads;
  readonly #operating: Operating;
  readonly #session: ClientSessionOptions;
  readonly #redis: RedisHost;

  constructor(options: InboundOptions) {
    this.#options = options;
    const { ports, parts } = options;
    this.#standstill = new Standstill(ports.clock, () => parts.peers.links());
    this.#turns = new ClientTurns(ports.clock);
    this.#limit = new ConnectionLimit(ports.log, options.options.clientsMax);
    this.#startedMs = ports.clock.monotonicMs();
    this.#repairs = new Repairs(parts, options.upkeep.antiEntropy, options.options.name, ports.clock);
    this.#reads = new ClusterReads(parts, ports, options.scan, options.options.httpAddress ?? '');
    this.#operating = new Operating({
      name: options.options.name,
      log: ports.log,
      hasher: ports.hasher,
      storedBytes: () => ports.engine.use?.liveBytes,
      parts,
      reads: this.#reads,
      repairs: this.#repairs,
      status: () => this.#status(),
      ownMove: () => options.upkeep.moving.status(),
    });
    this.#session = this.#sessionOptions();
    this.#redis = this.#redisHost();
  }

  get isConnected(): boolean {
    return this.#connections.size > 0;
  }

  /** For protocols that have a port of their own. */
  get host(): RedisHost {
    return this.#redis;
  }

  /** Bytes that wait to leave on all of them. */
  get outboxBytes(): number {
    let bytes = 0;
    for (const connection of this.#connections) bytes += connection.outboxBytes;
    return bytes;
  }

  accept(connection: Connection): ConnectionHandler {
    const inbound = new InboundConnection(connection, {
      flusher: this.#options.flusher,
      session: this.#session,
      redis: this.#redis,
      limit: this.#limit,
      standstill: this.#standstill,
      turns: this.#turns,
      onEnded: (ended) => this.#connections.delete(ended),
    });
    this.#connections.add(inbound);
    return inbound;
  }

  /** @param ownLagMs by how much the node's tick was late. */
  onTick(nowMs: number, ownLagMs: number): void {
    this.#lags.record(Math.max(0, ownLagMs));
    this.#standstill.onTick(nowMs);
  }

  lookForStuck(): void {
    for (const connection of this.#connections) connection.lookForStuck();
  }

  /** Clients can begin nothing more. Resolves when all that they had begun is answered, or after `patienceMs`. */
  async finishClients(patienceMs: number): Promise<void> {
    const { clock } = this.#options.ports;
    const giveUpMs = clock.monotonicMs() + patienceMs;
    for (const connection of this.#connections) connection.finish();
    while ([...this.#connections].some(({ isBusy }) => isBusy) && clock.monotonicMs() < giveUpMs)
      await new Promise<void>((resolve) => void clock.setTimer(LOOK_MS, resolve));
  }

  /** Ends all of them after what waits has left. */
  end(): void {
    for (const connection of this.#connections) connection.end();
  }

  destroy(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  #status(): Body {
    const { parts, upkeep, options, ports, address } = this.#options;
    return statusOf({
      parts,
      upkeep,
      options,
      ports,
      address: address(),
      uptimeMs: ports.clock.monotonicMs() - this.#startedMs,
      clients: this.#connections.size - parts.peers.acceptedLinks(),
      repair: this.#repairs.status(),
    });
  }

  #meters(): StoreMeters {
    const { parts, upkeep, counts } = this.#options;
    const { store, committer, incoming } = parts;
    const { detection, antiEntropy } = upkeep;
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
    };
  }

  #sessionOptions(): ClientSessionOptions {
    const { options, ports, parts, atomic, onCalledHome } = this.#options;
    const requests = new ClientRequests({
      options,
      parts,
      atomic,
      reads: this.#reads,
      operating: this.#operating,
      status: () => this.#status(),
      onCalledHome,
    });
    return {
      clock: ports.clock,
      hasher: ports.hasher,
      coordinator: parts.coordinator,
      slowLog: this.#slowLog,
      onOtherFrame: (session, frame) => requests.onFrame(session, frame),
    };
  }

  #redisHost(): RedisHost {
    const { options, ports, parts, counts, atomic, address, onStopRequested } = this.#options;
    const { clock, random, log, hasher, usage } = ports;
    const { name, software, fsync, storage, cacheBytes } = options;
    let runId: string | undefined;
    return {
      commands: COMMANDS,
      clock,
      random,
      log,
      hasher,
      usage,
      coordinator: parts.coordinator,
      handover: atomic.handover,
      clients: new Clients(),
      connectionLimit: this.#limit,
      statistics: new Statistics(),
      runtimeConfig: this.#runtimeConfig,
      slowLog: this.#slowLog,
      latency: new LatencyMonitor(this.#runtimeConfig),
      name,
      software,
      fsync,
      storage,
      cacheBytes,
      get runId() {
        runId ??= (randomId(random) + randomId(random)).slice(0, RUN_ID_DIGITS);
        return runId;
      },
      startedMs: this.#startedMs,
      address,
      status: () => this.#status(),
      statuses: () => this.#operating.statuses(),
      peers: () => [...parts.peers.links()],
      meters: this.#meters(),
      gauges: () => gaugesOf(parts, this.outboxBytes),
      readiness: () => readinessOf(parts),
      ring: () => this.#operating.ring(),
      moves: () => this.#operating.moves(),
      slots: () => slotViews(parts, this.#options.upkeep.antiEntropy),
      repair: (slot) => this.#operating.repair(slot),
      changeCluster: (change) => this.#operating.change(change),
      logLevel: (level) => this.#operating.logLevel(level),
      owners: (key) => this.#reads.owners(key),
      scan: (request) => this.#reads.scan(request),
      countKeys: () => counts.count(),
      requestStop: onStopRequested,
    };
  }
}
