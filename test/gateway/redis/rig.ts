/**
 * Redis sessions without a node: real sessions on connections that are arrays, over a host whose parts a test can set. Keys
 * are in a map, and a read answers at once.
 */

import { BLOCKING_COUNTERS, newCounters } from '../../../src/base/counters.ts';
import { definite } from '../../../src/base/errors.ts';
import { COLLECTION_BYTES_MAX_DEFAULT } from '../../../src/base/limits.ts';
import { FROM_REDIS } from '../../../src/base/origin.ts';
import { SeededRandom } from '../../../src/base/seeded-random.ts';
import type { ClusterReads } from '../../../src/features/listing/cluster-reads.ts';
import { Listing } from '../../../src/features/listing/listing.ts';
import { Load } from '../../../src/features/load/load.ts';
import { CommandFeed } from '../../../src/features/notify/command-feed/command-feed.ts';
import { PubSub } from '../../../src/features/notify/pubsub/pubsub.ts';
import { ConnectionLimit } from '../../../src/gateway/connection-limit.ts';
import type { Features } from '../../../src/gateway/host.ts';
import { Clients } from '../../../src/gateway/redis/clients/clients.ts';
import { RedisSession } from '../../../src/gateway/redis/connection/session.ts';
import type { RedisHost } from '../../../src/gateway/redis/host.ts';
import { PrefixScans } from '../../../src/gateway/redis/prefix-scans.ts';
import { Scripts } from '../../../src/gateway/redis/scripts/scripts.ts';
import { LatencyMonitor } from '../../../src/gateway/redis/statistics/latency-monitor.ts';
import { Statistics } from '../../../src/gateway/redis/statistics/statistics.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/membership/config/feature-level.ts';
import { installedLuaBinary } from '../../../src/os/lua-binary.ts';
import { systemCrypto } from '../../../src/os/system-crypto.ts';
import { NO_CREDENTIALS } from '../../../src/ports/credentials.ts';
import type { Log, LogLevel } from '../../../src/ports/log.ts';
import type { Connection } from '../../../src/ports/network.ts';
import { RequestMeter } from '../../../src/replication/coordinator/request-meter.ts';
import type { Coordinator } from '../../../src/replication/coordinator.ts';
import { RemoteTrees } from '../../../src/replication/pages/remote-trees.ts';
import type { Responder } from '../../../src/replication/peer.ts';
import { RoundTrips } from '../../../src/replication/round-trips.ts';
import { Stragglers } from '../../../src/replication/stragglers.ts';
import { KeyHasher } from '../../../src/ring/hash.ts';
import type { KeyRef } from '../../../src/ring/key-ref.ts';
import { MemoryBudget } from '../../../src/scheduling/memory/budget.ts';
import { WorkBudget } from '../../../src/scheduling/work-budget.ts';
import { LuaEngine } from '../../../src/scripting/lua-engine.ts';
import { Authenticator } from '../../../src/service/access/authenticator.ts';
import { DEFAULT_PRINCIPAL } from '../../../src/service/access/principal.ts';
import type { Administration } from '../../../src/service/cluster/admin.ts';
import type { KeyCount } from '../../../src/service/cluster/key-counts.ts';
import type { Monitor } from '../../../src/service/cluster/monitor.ts';
import { Collections } from '../../../src/service/execution/collections.ts';
import { Executor } from '../../../src/service/execution/executor.ts';
import type { Forwarding } from '../../../src/service/execution/forwarding.ts';
import { Service } from '../../../src/service/service.ts';
import { MISSING } from '../../../src/storage/records/record-store.ts';
import { transactionLimits } from '../../../src/transactions/limits.ts';
import { Transactions } from '../../../src/transactions/transactions.ts';
import { encodeRecord } from '../../../src/version/record.ts';
import type { Body } from '../../../src/wire/body.ts';
import { Flusher } from '../../../src/wire/outbox.ts';
import { encodeCommand } from '../../support/resp-client.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { VirtualWorker } from '../../support/virtual-worker.ts';

/** The same for all keys: the sessions of these tests have one command in flight at a time. */
const hasher = new KeyHasher(() => 1n);
const nothing = (): void => {};

class ArrayConnection implements Connection {
  readonly remote: string;
  bufferedBytes = 0;
  isEnded = false;
  isDestroyed = false;
  #received = '';

  constructor(remote: string) {
    this.remote = remote;
  }

  write(bytes: Uint8Array): boolean {
    this.#received += Buffer.from(bytes).toString('latin1');
    return true;
  }

  take(): string {
    const received = this.#received;
    this.#received = '';
    return received;
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.isEnded = true;
  }

  destroy(): void {
    this.isDestroyed = true;
  }
}

export class RigClient {
  readonly session: RedisSession;
  readonly connection: ArrayConnection;
  readonly #clock: VirtualClock;

  constructor(rig: Rig, remote: string) {
    this.#clock = rig.clock;
    this.connection = new ArrayConnection(remote);
    this.session = new RedisSession(this.connection, new Flusher(rig.clock), rig.host, {
      principal: DEFAULT_PRINCIPAL,
      origin: FROM_REDIS,
      address: remote,
    });
  }

  /** Sends one command, and returns all that has come since the last, as it came. */
  async ask(...words: readonly string[]): Promise<string> {
    this.send(...words);
    await this.#clock.settle();
    return this.connection.take();
  }

  /** {@link ask} for a line of words without spaces in them. */
  line(line: string): Promise<string> {
    return this.ask(...line.split(' '));
  }

  /** The text in a bulk or verbatim string. */
  async text(line: string): Promise<string> {
    const reply = await this.line(line);
    return reply.slice(reply.indexOf('\r\n') + 2, -2).replace(/^txt:/, '');
  }

  send(...words: readonly string[]): void {
    this.session.onData(encodeCommand(words));
  }

  get isOver(): boolean {
    return this.connection.isEnded || this.connection.isDestroyed;
  }
}

export class Rig {
  readonly clock = new VirtualClock();
  readonly log: Log & { level: LogLevel } = {
    level: 'info',
    debug: nothing,
    info: nothing,
    warn: nothing,
    audit: nothing,
    error: nothing,
  };
  readonly #executor = new Executor(this.clock, hasher, this.#coordinator());
  readonly features = this.#features();
  readonly service = this.#service();
  readonly runtimeConfig = this.features.load.clients.config;
  readonly statistics = new Statistics();
  readonly clients = new Clients();
  readonly slowLog = this.features.load.clients.slowLog;
  readonly latency = new LatencyMonitor(this.runtimeConfig);
  readonly records = new Map<string, Uint8Array>();
  readonly host: RedisHost;
  status: Body = { state: 'serving' };
  address = '127.0.0.1:7400';
  storage = 'log';
  fsync = 'everysec';
  scan: ClusterReads['scan'] = () => Promise.reject(new Error('not in this test'));
  countKeys: () => Promise<Omit<KeyCount, 'within'>> = async () => ({
    keys: 3,
    expiring: 1,
    slots: () => [],
  });
  stops = 0;

  constructor() {
    this.host = this.#host();
  }

  connect(remote = '10.0.0.1:5000'): RigClient {
    return new RigClient(this, remote);
  }

  setKey(key: string, value: string): void {
    const fields = { time: 1, node: 1, tombstone: false, expiryMs: 0, value: Buffer.from(value) };
    this.records.set(key, encodeRecord(fields, 1));
  }

  #host(): RedisHost {
    const rig = this;
    return {
      scripts: new Scripts(
        new LuaEngine({ luaBinary: installedLuaBinary, crypto: systemCrypto }),
        this.service.work,
        { peers: () => [], stragglers: new Stragglers(this.clock, new RoundTrips()) },
      ),
      prefixScans: new PrefixScans(this.clock),
      helloServer: 'quoral',
      sentinelName: 'mymaster',
      clusterClients: {} as never,
      commonMaster: {} as never,
      clusterMap: {} as never,
      mapReaders: {} as never,
      pipelineMode: () => 'strict',
      multiKeyMode: 'independent',
      clock: this.clock,
      random: { u32: () => 0 } as unknown as RedisHost['random'],
      log: this.log,
      hasher,
      ...this.features,
      service: this.service,
      clients: this.clients,
      connectionLimit: new ConnectionLimit(this.log, () => 100),
      statistics: this.statistics,
      latency: this.latency,
      name: 'n1',
      software: 'quoral/1.2.3',
      runId: 'f'.repeat(32),
      startedMs: 0,
      get fsync() {
        return rig.fsync;
      },
      get storage() {
        return rig.storage;
      },
      cacheBytes: 1024,
      memoryLimit: () => 0,
      address: () => this.address,
      usage: () => ({ userUs: 1_500_000, systemUs: 250_000, rssBytes: 1_611_872 }),
    };
  }

  #features(): Features {
    const executor = this.#executor;
    const parts = {
      name: 'n1',
      clock: this.clock,
      log: this.log,
      executor,
      coordinator: executor.coordinator,
      transactions: {},
    } as never;
    const reads: Partial<ClusterReads> = {
      handlers: [],
      scan: (request) => this.scan(request),
      list: () => Promise.reject(definite('SYNCING', 'not in this test')),
      listRecords: () => Promise.reject(definite('SYNCING', 'not in this test')),
      scanRecords: async (request) => {
        const { entries, unreadable, cursor } = await this.scan({ ...request, values: false, r: 0 });
        const version = { time: 1, node: 0 };
        const records = [
          ...entries.map(({ key, type }) => ({
            key,
            record: { version, type, expiryMs: 0, hasFieldTtls: false },
          })),
          ...unreadable.map((key) => ({ key, record: 'unreadable' as const })),
        ];
        return { records, cursor, epoch: 1, stamps: new Map() };
      },
      recordsPerSlot: () => 0,
      divisibleRecordsIn: () => 0,
    };
    const notify = {
      tracking: { clients: 0, keys: { size: 0, items: 0 }, broadcasts: { size: 0 } },
      pubsub: new PubSub({
        run: '',
        ownWallMs: () => 0,
        roundTrips: { waitMs: (floorMs) => floorMs },
        isAlive: () => true,
        work: executor.coordinator.work,
        clock: this.clock,
        log: this.log,
        flusher: new Flusher(this.clock),
        links: () => [],
        placement: () => ({ epoch: 1, featureLevel: FEATURE_LEVEL_MAX }),
      }),
      feed: new CommandFeed({
        name: 'a',
        clock: this.clock,
        log: this.log,
        flusher: new Flusher(this.clock),
        links: () => [],
      }),
      blocking: {
        counts: newCounters(BLOCKING_COUNTERS),
        countKeys: () => ({ all: 0, needed: 0 }),
        isStopping: false,
      },
      block: () => undefined,
    };
    return {
      listing: new Listing(parts, reads as ClusterReads),
      notify: notify as never,
      eviction: { flush: async () => {} } as never,
      backup: {} as never,
      load: new Load(parts),
    };
  }

  /** It has no atomic writes. */
  #service(): Service {
    const executor = this.#executor;
    return new Service({
      deletes: { add: nothing },
      settings: { isLoaded: true, get: () => '' } as never,
      redisBehavior: {} as never,
      executor,
      collections: new Collections({
        clock: this.clock,
        bytesMax: COLLECTION_BYTES_MAX_DEFAULT,
        random: new SeededRandom(1),
        scanHandles: {} as never,
        placement: () => ({ epoch: 1, featureLevel: FEATURE_LEVEL_MAX }),
      }),
      functions: {} as never,
      forwarding: {} as Forwarding,
      transactions: new Transactions({
        name: 'n1',
        clock: this.clock,
        random: new SeededRandom(1),
        hasher,
        coordinator: executor.coordinator,
        worker: new VirtualWorker(this.clock),
        isOutOfMemory: () => false,
        records: {
          find: () => MISSING,
          isCold: false,
          findForRead: () => MISSING,
          bytes: new Uint8Array(0),
          start: 0,
          length: 0,
        },
        leasing: {} as never,
        isSlow: () => false,
        peers: () => [],
        limits: transactionLimits(),
        recentVersionTime: () => 0,
      }),
      transfers: {} as never,
      routing: {} as never,
      barriers: { isEmpty: true } as never,
      messageSink: this.features.notify.pubsub,
      listerOf: this.features.listing.listerOf,
      restoreUploadsOf: () => ({}) as never,
      memberLookup: { owners: async () => ({ slot: 0, hash: '', owners: [] }) },
      log: this.log,
      clusterEvents: {} as never,
      authenticator: new Authenticator({
        executor,
        recordSync: { follow() {} } as never,
        crypto: { ...systemCrypto, scrypt: async (password) => password },
        log: this.log,
        credentials: NO_CREDENTIALS,
        isOptional: false,
      }),
      readiness: () => [],
      replicaReadiness: () => [],
      keyCounts: {
        count: () => this.countKeys().then(withoutShares),
        countDatabases: async () => new Map([[0, await this.countKeys().then(withoutShares)]]),
      },
      recentVersionTime: () => 0,
      monitor: { status: () => this.status, meters: { transactions: () => ({}) } } as Monitor,
      administration: { requestStop: () => void this.stops++ } as Administration,
    });
  }

  #coordinator(): Coordinator {
    const none = new Uint8Array(0);
    const coordinator = {
      admission: { admits: () => true, leave() {}, onStarted() {}, cache: { isPaced: false } },
      // Below the level of the system keyspace, so there are no users to load.
      placement: { epoch: 1, featureLevel: FEATURE_LEVEL_MAX, readQuorum: 0, owners: () => [{}] },
      work: new WorkBudget(this.clock),
      memory: new MemoryBudget(this.clock, this.log, 128 * 1024 * 1024),
      pages: { remoteTrees: new RemoteTrees() },
      isFull: false,
      isOverloaded: false,
      roundTrips: new RoundTrips(),
      prefersAtomicWrite: () => false,
      meter: new RequestMeter(this.clock),
      get: (key: KeyRef, _r: number, _budgetMs: number, responder: Responder, token: number) => {
        const record = this.records.get(Buffer.from(key.key()).toString('latin1')) ?? none;
        responder.onRead(token, record, 0, record.length);
      },
      put: (...args: Parameters<Coordinator['put']>) => {
        const [key, value, , , , , , responder, token] = args;
        const name = Buffer.from(key.key()).toString('latin1');
        if (value === undefined) this.records.delete(name);
        responder.onWritten(token, 1, 1, false);
      },
    };
    return coordinator as unknown as Coordinator;
  }
}

/** The rig has no cluster port. */
function withoutShares(count: Omit<KeyCount, 'within'>): KeyCount {
  return { ...count, within: () => count };
}
