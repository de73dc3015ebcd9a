/** Runs a node on TCP, the system clock and a real storage engine. */

import { definite, messageOf } from '../base/errors.ts';
import type { NodeStatus } from '../base/node-status.ts';
import { SOFTWARE } from '../base/software.ts';
import { addressProblem, type ClusterConfig, nameProblem } from '../membership/config/cluster-config.ts';
import { lineOf } from '../monitoring/conditions/kinds.ts';
import { setupFindings } from '../monitoring/conditions/setup-findings.ts';
import { EVENTS_FILE } from '../monitoring/events/event-history.ts';
import { securityStatus } from '../monitoring/security-status.ts';
import { QuoralNode, SHUTDOWN_CAUSE } from '../node/node.ts';
import type { NodeOptions } from '../node/options.ts';
import { checkUnconvertedStore } from '../node/startup/unconverted-store.ts';
import type { ServerOptions } from '../options/table.ts';
import { bootId } from '../os/boot-id.ts';
import { COUNTER_DIRECTORY, CommitCounterFiles } from '../os/commit-counter-files.ts';
import { consoleLog } from '../os/console-log.ts';
import { ownShareOfContainer } from '../os/container-memory.ts';
import { CredentialFiles } from '../os/credential-files.ts';
import { SystemDisk } from '../os/disk-space.ts';
import { exposedAddresses } from '../os/exposure.ts';
import { SystemLineFile } from '../os/line-file.ts';
import { installedLuaBinary } from '../os/lua-binary.ts';
import { openFilesMax } from '../os/open-files.ts';
import { PositionFile } from '../os/position-file.ts';
import { processMemory } from '../os/process-memory.ts';
import { processUsage } from '../os/process-usage.ts';
import { SystemClock } from '../os/system-clock.ts';
import { systemCrypto } from '../os/system-crypto.ts';
import { systemRandom } from '../os/system-random.ts';
import { TcpNetwork, type TcpNetworkOptions } from '../os/tcp-network.ts';
import { systemTextFile } from '../os/text-file.ts';
import type { TlsFiles } from '../os/tls-files.ts';
import { WorkerThread } from '../os/worker-thread.ts';
import type { Clock } from '../ports/clock.ts';
import type { Credentials } from '../ports/credentials.ts';
import type { Log } from '../ports/log.ts';
import type { ProcessMemory } from '../ports/usage.ts';
import { MINORITY_WRITES_FILE } from '../replication/absence/minority-writes.ts';
import { loadKeyHasher } from '../ring/hash.ts';
import { adviseOnAllocator, cacheSizes, followContainer, memoryLimit } from './memory-limit.ts';
import { openEngine } from './open-engine.ts';
import { openTls } from './open-tls.ts';
import { requirePassword } from './require-password.ts';
import { type HttpSettings, httpAddressOf, serveHttp } from './serve-http.ts';
import { WORKER_FILE } from './worker-entry.ts';

/** The user's options, and what only the calling program knows about its installation. */
export type ServeOptions = ServerOptions & Pick<HttpSettings, 'consoleFolder'> & Thresholds;

/** Tests lower these. The user's options for the same limits take precedence. */
export type Thresholds = Pick<
  NodeOptions,
  'pageBytes' | 'pieceBytes' | 'transactionLimits' | 'workLimits' | 'clientMemoryBytes'
>;

export interface RunningServer {
  readonly name: string;
  readonly address: string;
  /** The cluster's configuration when the node started serving. */
  readonly config?: ClusterConfig | undefined;
  /** Resolves when the node has stopped. Rejects with `REMOVED` if it is no longer a member, or `NOT_A_MEMBER` if it is a duplicate, or with the error of a failed shutdown. */
  readonly stopped: Promise<void>;
  /** Shuts the node down gracefully. @param cause for the log, such as "it received SIGTERM". */
  stop(cause?: string): Promise<void>;
}

export interface InspectableServer extends RunningServer {
  /** The advertised HTTP address; empty without HTTP. */
  readonly httpAddress: string;
  readonly sentinelAddress: string | undefined;
  readonly redisClusterAddress: string | undefined;
  status(): Partial<NodeStatus>;
}

/** How a node uses the process that it runs in, and what that process learns while the node starts. */
export interface ServerProcess {
  readonly clock: Clock;
  readonly log: Log;
  readonly memory: ProcessMemory;
  readonly onSocket?: TcpNetworkOptions['onSocket'];
  /** The node holds the lock of its data directory. */
  onStorageOpen?(): void;
  /**
   * The node waits for the returned promise, and addresses may be added to `options.join` until it resolves.
   * @param cancel stops the node once it has resumed, which ends its wait for a cluster.
   */
  onListening?(address: string, cancel: () => void): Promise<void>;
}

/**
 * How long a removed node keeps returning definite errors before it exits, so that clients can safely retry on other
 * nodes.
 */
const REMOVED_MS = 5000;

/**
 * Resolves when the node is serving.
 * @throws KvError `BAD_REQUEST` for an invalid or a missing option, `CONNECT_FAILED` for an address in use, `STORAGE_FAILED` for the
 *   data directory, or `JOIN_REFUSED`, `NOT_A_MEMBER` or `REMOVED` for the cluster.
 */
export async function serve(options: ServeOptions, world = ownProcess(options)): Promise<InspectableServer> {
  const problem = nameProblem(options.name) ?? addressProblem(options.listen);
  if (problem !== undefined) throw definite('BAD_REQUEST', problem);
  await requirePassword(options);
  const { clock, log } = world;
  const credentials = new CredentialFiles(options, clock, log);
  const tls = await openTls(options, options.advertise || options.listen, clock, log);
  let node: QuoralNode | undefined;
  // Start HTTP first, so that probes get responses while storage opens, which can take long.
  const http = await serveHttp(
    options,
    log,
    () => node?.host,
    () => node?.clientsReleased,
    tls?.httpAcceptor,
  ).catch((error: unknown) => {
    tls?.close();
    throw error;
  });
  const httpAddress = httpAddressOf({ ...options, http: http?.address ?? '' });
  const shutDown = async (cause: string | undefined): Promise<void> => {
    credentials.close();
    tls?.close();
    http?.beginStop();
    try {
      await node?.stop(cause);
    } finally {
      await http?.close();
    }
  };
  let stopping: Promise<void> | undefined;
  // Every caller waits for the one shutdown. A second `node.stop()` would return before the data is flushed.
  const stop = (cause?: string) => (stopping ??= shutDown(cause));
  let [ended, failed] = [(): void => {}, (_error: Error): void => {}];
  const stopped = new Promise<void>((resolve, reject) => {
    [ended, failed] = [resolve, reject];
  });
  // A caller may wait only for `stop`, which reports the same failure.
  stopped.catch(() => {});
  const stopAndEnd = (cause?: string) =>
    stop(cause).then(ended, (error: Error) => {
      failed(error);
      throw error;
    });
  try {
    await credentials.open();
    node = await makeNode(options, world, credentials, tls, httpAddress);
    const security = securityStatus(node.options, credentials);
    for (const finding of setupFindings({ security })) log.warn(lineOf(finding));
    node.onStopRequested = () =>
      void stopAndEnd(SHUTDOWN_CAUSE).catch((e) =>
        log.error('error during shutdown', { error: messageOf(e) }),
      );
    node.onStorageOpen = () => world.onStorageOpen?.();
    node.onListening = (address) => world.onListening?.(address, () => void stop().catch(() => {}));
    await node.start();
    const running = node;
    for (const finding of setupFindings({ address: node.address })) log.warn(lineOf(finding));
    const removal = () => definite(running.isDuplicate ? 'NOT_A_MEMBER' : 'REMOVED', running.removal!);
    if (node.removal !== undefined) throw removal();
    const leave = () => stop('it is no longer a member').finally(() => failed(removal()));
    node.onRemoved = () => clock.setTimer(REMOVED_MS, () => void leave().catch(() => {}));
  } catch (error) {
    await stop(`it could not start: ${messageOf(error)}`).catch((e) =>
      log.warn('error during shutdown', { error: messageOf(e) }),
    );
    throw error;
  }
  const { address, sentinelAddress, redisClusterAddress, config } = node;
  const status = node.status.bind(node);
  return {
    name: options.name,
    address,
    httpAddress,
    sentinelAddress,
    redisClusterAddress,
    config,
    stopped,
    stop: stopAndEnd,
    status,
  };
}

/** A process that runs nothing but this node. */
function ownProcess({ name, logLevel }: ServerOptions): ServerProcess {
  return { clock: new SystemClock(), log: consoleLog(name, logLevel), memory: processMemory() };
}

async function makeNode(
  options: ServeOptions,
  { clock, log, memory, onSocket }: ServerProcess,
  credentials: Credentials,
  tls: TlsFiles | undefined,
  httpAddress: string,
): Promise<QuoralNode> {
  const disk = options.storage === 'memory' ? undefined : new SystemDisk(options.data);
  await disk?.makeRoomToStart();
  const containerBytes = () => ownShareOfContainer(options.memoryReserve);
  const memoryLimitBytes = memoryLimit(options.maxMemory, log, containerBytes());
  adviseOnAllocator(memoryLimitBytes, log);
  const presentLimit =
    options.maxMemory === 'auto'
      ? followContainer(memoryLimitBytes, { clock, log }, containerBytes)
      : () => memoryLimitBytes;
  const network = new TcpNetwork({ nodeTls: tls, onSocket });
  const ports = { clock, random: systemRandom(), network, crypto: systemCrypto, credentials, log };
  const { engine, name: storage } = await openEngine(options, clock, log, {
    memoryLimitBytes,
    checkLevel: (store) => checkUnconvertedStore(store, options, ports),
  });
  const positionNote = disk && new PositionFile(COUNTER_DIRECTORY, options.data, options.name, log);
  positionNote?.removeOrphans();
  return new QuoralNode(
    {
      ...options,
      storage,
      ...cacheSizes(options),
      memoryLimitBytes,
      collectionBytesMax: options.maxCollectionSize,
      transactionLimits: {
        ...options.transactionLimits,
        large: {
          ...options.transactionLimits?.large,
          keysMax: options.maxTransactionKeys || undefined,
          writtenBytesMax: options.maxTransactionSize || undefined,
        },
        totalMs: options.maxTransactionTime * 1000,
      },
      workLimits: { ...options.workLimits, longSteps: options.maxScriptSteps },
      founderWaitMs: options.founderWait * 1000,
      tombstoneGraceMs: options.tombstoneGrace * 1000,
      excuseAfterMs: options.excuseAfter * 1000,
      autoRemoveAfterMs: options.autoRemoveAfter * 1000,
      software: SOFTWARE,
      isExposed: exposedAddresses(options).length > 0,
      httpAddress,
      descriptorsMax: openFilesMax(),
    },
    {
      ...ports,
      tlsStatus: tls && (() => tls.status()),
      engine,
      disk,
      minorityFile: disk && new SystemLineFile(options.data, MINORITY_WRITES_FILE),
      eventFile: disk && systemTextFile(options.data, EVENTS_FILE),
      hasher: await loadKeyHasher(),
      luaBinary: installedLuaBinary,
      worker: new WorkerThread({ file: WORKER_FILE, memory, memoryLimit: presentLimit }),
      usage: processUsage,
      memory,
      memoryLimit: presentLimit,
      bootId: bootId(),
      commitCounters: storage === 'memory' ? undefined : new CommitCounterFiles(COUNTER_DIRECTORY, log),
      positionNote,
    },
  );
}
